//! Bearer tokens of an OpenID issuer that the operator names.

use std::sync::Arc;
use std::time::{Duration, Instant};

use jsonwebtoken::crypto::{CryptoProvider, JwtVerifier, KeyUtils};
use jsonwebtoken::errors::ErrorKind;
use jsonwebtoken::jwk::JwkSet;
use jsonwebtoken::signature::{self, Verifier};
use jsonwebtoken::{Algorithm, DecodingKey, DecodingKeyKind, Validation};
use parking_lot::Mutex;
use reqwest::Url;
use ring::signature::{self as checks, RsaPublicKeyComponents, UnparsedPublicKey};
use serde::Deserialize;
use serde::de::DeserializeOwned;
use serde_json::{Map, Value};

use super::AccessError;
use crate::http::{builder, innermost};

/// Whose tokens count, and for whom they must be made.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct OidcOptions {
    /// The issuer, as it stands in its tokens.
    pub issuer: String,
    /// The client ID that the issuer has given to this ledger.
    pub audience: String,
    /// The claim of a token by which a user is known, such as `sub` or `email`.
    pub claim: String,
}

/// New keys are asked for no more often.
const KEYS_EVERY: Duration = Duration::from_secs(30);
/// Known keys are asked for again after this time, because the issuer may have withdrawn one.
const KEYS_LAST: Duration = Duration::from_secs(300);
/// The issuer answers within this time, or not at all.
const ANSWER: Duration = Duration::from_secs(10);
/// Signatures with a public key. A shared secret would be one that every program knows.
const ALGORITHMS: [Algorithm; 8] = [
    Algorithm::RS256,
    Algorithm::RS384,
    Algorithm::RS512,
    Algorithm::PS256,
    Algorithm::PS384,
    Algorithm::PS512,
    Algorithm::ES256,
    Algorithm::ES384,
];

/// An issuer, and its keys as they were read last.
pub(crate) struct Issuer {
    options: OidcOptions,
    http: reqwest::Client,
    keys: Arc<Mutex<Keys>>,
}

#[derive(Clone, Default)]
struct Keys {
    set: Arc<JwkSet>,
    asked: Option<Instant>,
}

#[derive(Deserialize)]
struct Discovery {
    issuer: String,
    jwks_uri: String,
}

impl Issuer {
    /// Nothing is asked yet.
    ///
    /// # Errors
    /// The issuer is no HTTPS URL (one on this machine may be a plain one).
    pub(super) fn new(options: &OidcOptions) -> Result<Issuer, AccessError> {
        let fail = |reason: String| AccessError::Issuer {
            issuer: options.issuer.clone(),
            reason,
        };
        let url = Url::parse(&options.issuer).map_err(|e| fail(e.to_string()))?;
        let is_local = matches!(url.host_str(), Some("127.0.0.1" | "[::1]" | "localhost"));
        if url.scheme() != "https" && !(is_local && url.scheme() == "http") {
            return Err(fail("write an https:// URL".to_owned()));
        }
        // The first one counts, and all are the same.
        let _ = PROVIDER.install_default();
        let http = builder().timeout(ANSWER).build();
        Ok(Issuer {
            http: http.map_err(|e| fail(innermost(&e)))?,
            options: options.clone(),
            keys: Arc::default(),
        })
    }

    /// Whom a token names.
    ///
    /// # Errors
    /// It does not count, and why.
    pub(crate) async fn subject(&self, token: &str) -> Result<String, String> {
        let header = jsonwebtoken::decode_header(token).map_err(|e| e.to_string())?;
        if !ALGORITHMS.contains(&header.alg) {
            return Err(format!("it is signed with {:?}", header.alg));
        }
        let id = header.kid.unwrap_or_default();
        let key = self.key(&id).await?;
        let mut validation = Validation::new(header.alg);
        validation.set_issuer(&[&self.options.issuer]);
        validation.set_audience(&[&self.options.audience]);
        validation.set_required_spec_claims(&["exp", "iss", "aud"]);
        validation.validate_nbf = true;
        let claims = jsonwebtoken::decode::<Map<String, Value>>(token, &key, &validation);
        let claims = claims.map_err(|e| e.to_string())?.claims;
        // Some issuers write it as a text.
        let is_unverified = claims
            .get("email_verified")
            .is_some_and(|said| *said != true && *said != "true");
        if self.options.claim == "email" && is_unverified {
            return Err("its issuer has not verified the email address".to_owned());
        }
        let subject = claims.get(&self.options.claim).and_then(Value::as_str);
        // An empty subject is that of all users who do not sign in with the issuer.
        let subject = subject.filter(|subject| !subject.is_empty());
        let missing = || format!("it has no claim {}", self.options.claim);
        subject.map(str::to_owned).ok_or_else(missing)
    }

    /// The key of this ID. An issuer may have new ones at any time.
    async fn key(&self, id: &str) -> Result<DecodingKey, String> {
        let find = |set: &JwkSet| {
            let only = set
                .keys
                .first()
                .filter(|_| id.is_empty() && set.keys.len() == 1);
            set.find(id).or(only).map(DecodingKey::from_jwk)
        };
        let Keys { mut set, asked } = self.known();
        let is_known = find(&set).is_some();
        let pause = if is_known { KEYS_LAST } else { KEYS_EVERY };
        if asked.is_none_or(|asked| asked.elapsed() >= pause) {
            // Who comes meanwhile does not ask as well.
            keep(&self.keys, Arc::clone(&set));
            match self.renew().await {
                Ok(new) => set = new,
                Err(error) if is_known => {
                    tracing::warn!(error, "the known keys of the issuer stay")
                }
                Err(error) => return Err(error),
            }
        }
        find(&set)
            .ok_or_else(|| format!("its issuer has no key {id:?}"))?
            .map_err(|e| e.to_string())
    }

    async fn renew(&self) -> Result<Arc<JwkSet>, String> {
        let (http, issuer, keys) = (
            self.http.clone(),
            self.options.issuer.clone(),
            Arc::clone(&self.keys),
        );
        // The answer is for everybody, also if this client does not wait for it.
        let asked = tokio::spawn(async move {
            let set = Arc::new(ask(&http, &issuer).await?);
            keep(&keys, Arc::clone(&set));
            Ok::<_, String>(set)
        });
        asked.await.map_err(|e| e.to_string())?
    }

    fn known(&self) -> Keys {
        self.keys.lock().clone()
    }
}

fn keep(keys: &Mutex<Keys>, set: Arc<JwkSet>) {
    let asked = Some(Instant::now());
    *keys.lock() = Keys { set, asked };
}

/// The keys that an issuer signs with now.
async fn ask(http: &reqwest::Client, issuer: &str) -> Result<JwkSet, String> {
    let page = issuer.trim_end_matches('/');
    let page = format!("{page}/.well-known/openid-configuration");
    let discovery: Discovery = read(http, &page).await?;
    if discovery.issuer != issuer {
        return Err(format!("{issuer} calls itself {}", discovery.issuer));
    }
    read(http, &discovery.jwks_uri).await
}

async fn read<T: DeserializeOwned>(http: &reqwest::Client, url: &str) -> Result<T, String> {
    let answer = async { http.get(url).send().await?.error_for_status()?.json().await };
    answer.await.map_err(|e: reqwest::Error| {
        let reason = innermost(&e);
        tracing::warn!(url, reason, "the keys of the OpenID issuer cannot be read");
        format!("its issuer does not answer: {reason}")
    })
}

/// The library brings no cryptography of its own.
static PROVIDER: CryptoProvider = CryptoProvider {
    signer_factory: |_, _| Err(ErrorKind::InvalidAlgorithm.into()),
    verifier_factory: |algorithm, key| Ok(Box::new(Signature(*algorithm, key.clone()))),
    key_utils: KeyUtils::new_unimplemented(),
};

/// A signature of this kind, to be checked with this key.
struct Signature(Algorithm, DecodingKey);

impl Verifier<Vec<u8>> for Signature {
    fn verify(&self, message: &[u8], signature: &Vec<u8>) -> Result<(), signature::Error> {
        let Signature(algorithm, key) = self;
        let checked = match (key.kind(), algorithm) {
            (DecodingKeyKind::RsaModulusExponent { n, e }, algorithm) => {
                let parameters = match algorithm {
                    Algorithm::RS256 => &checks::RSA_PKCS1_2048_8192_SHA256,
                    Algorithm::RS384 => &checks::RSA_PKCS1_2048_8192_SHA384,
                    Algorithm::RS512 => &checks::RSA_PKCS1_2048_8192_SHA512,
                    Algorithm::PS256 => &checks::RSA_PSS_2048_8192_SHA256,
                    Algorithm::PS384 => &checks::RSA_PSS_2048_8192_SHA384,
                    Algorithm::PS512 => &checks::RSA_PSS_2048_8192_SHA512,
                    _ => return Err(signature::Error::new()),
                };
                RsaPublicKeyComponents { n, e }.verify(parameters, message, signature)
            }
            (DecodingKeyKind::SecretOrDer(key), Algorithm::ES256) => {
                UnparsedPublicKey::new(&checks::ECDSA_P256_SHA256_FIXED, key)
                    .verify(message, signature)
            }
            (DecodingKeyKind::SecretOrDer(key), Algorithm::ES384) => {
                UnparsedPublicKey::new(&checks::ECDSA_P384_SHA384_FIXED, key)
                    .verify(message, signature)
            }
            _ => return Err(signature::Error::new()),
        };
        checked.map_err(|_| signature::Error::new())
    }
}

impl JwtVerifier for Signature {
    fn algorithm(&self) -> Algorithm {
        self.0
    }
}

/// Whether a token is one of an issuer; ours have no dots.
pub(crate) fn is_issued(token: &str) -> bool {
    token.split('.').count() == 3
}

/// For how long a token of an issuer still counts. Its signature is not checked here.
pub(crate) fn time_left(token: &str) -> Option<Duration> {
    let claims = jsonwebtoken::dangerous::insecure_decode::<Value>(token)
        .ok()?
        .claims;
    let end = claims["exp"].as_f64()? as u64;
    Some(Duration::from_secs(
        end.saturating_sub(jsonwebtoken::get_current_timestamp()),
    ))
}

#[cfg(test)]
mod tests {
    use axum::routing::get;
    use axum::{Json, Router};
    use base64::Engine;
    use base64::engine::general_purpose::URL_SAFE_NO_PAD;
    use jsonwebtoken::get_current_timestamp;
    use ring::rand::SystemRandom;
    use ring::signature::{ECDSA_P256_SHA256_FIXED_SIGNING as SIGNING, EcdsaKeyPair, KeyPair};
    use serde_json::json;

    use super::*;

    fn encode(value: impl AsRef<[u8]>) -> String {
        URL_SAFE_NO_PAD.encode(value)
    }

    fn key() -> EcdsaKeyPair {
        let random = SystemRandom::new();
        let document = EcdsaKeyPair::generate_pkcs8(&SIGNING, &random).unwrap();
        EcdsaKeyPair::from_pkcs8(&SIGNING, document.as_ref(), &random).unwrap()
    }

    fn token(key: &EcdsaKeyPair, header: &Value, claims: &Value) -> String {
        let message = format!(
            "{}.{}",
            encode(header.to_string()),
            encode(claims.to_string())
        );
        let signature = key.sign(&SystemRandom::new(), message.as_bytes()).unwrap();
        format!("{message}.{}", encode(signature))
    }

    /// An issuer with this key; its URL.
    async fn serve(key: &EcdsaKeyPair) -> String {
        let (x, y) = key.public_key().as_ref()[1..].split_at(32);
        let keys = json!({"keys": [{"kty": "EC", "crv": "P-256", "kid": "a", "alg": "ES256",
            "x": encode(x), "y": encode(y)}]});
        let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
        let url = format!("http://{}", listener.local_addr().unwrap());
        let discovery = json!({"issuer": url, "jwks_uri": format!("{url}/keys")});
        let routes = Router::new()
            .route(
                "/.well-known/openid-configuration",
                get(async move || Json(discovery)),
            )
            .route("/keys", get(async move || Json(keys)));
        tokio::spawn(async { axum::serve(listener, routes).await });
        url
    }

    #[tokio::test]
    async fn only_what_the_issuer_has_signed_for_this_ledger_and_now_counts() {
        let own = key();
        let url = serve(&own).await;
        let issuer = Issuer::new(&OidcOptions {
            issuer: url.clone(),
            audience: "ledger".to_owned(),
            claim: "email".to_owned(),
        });
        let issuer = issuer.unwrap();
        let header = json!({"alg": "ES256", "kid": "a"});
        let now = get_current_timestamp();
        let right =
            json!({"iss": url, "aud": "ledger", "exp": now + 600, "email": "ann@example.org"});
        let told = issuer.subject(&token(&own, &header, &right)).await;
        assert_eq!(told.as_deref(), Ok("ann@example.org"));

        let with = |field: &str, value: Value| {
            let mut claims = right.clone();
            claims[field] = value;
            claims
        };
        let mut wrong = vec![
            token(&key(), &header, &right),
            token(&own, &json!({"alg": "ES256", "kid": "b"}), &right),
            token(&own, &json!({"alg": "HS256", "kid": "a"}), &right),
            token(&own, &json!({"alg": "none"}), &right),
            "a.b.c".to_owned(),
        ];
        for (field, value) in [
            ("iss", json!("https://other.example")),
            ("aud", json!("another")),
            ("exp", json!(now - 600)),
            ("exp", json!("never")),
            ("exp", Value::Null),
            ("nbf", json!(now + 600)),
            ("email", json!(7)),
            ("email", json!("")),
            ("email_verified", json!("false")),
            ("email_verified", json!(false)),
        ] {
            wrong.push(token(&own, &header, &with(field, value)));
        }
        for token in wrong {
            let told = issuer.subject(&token).await;
            assert!(told.is_err(), "{told:?}: {token}");
        }

        // A key that was known, and that the issuer does not list any more.
        let mut earlier = JwkSet::clone(&issuer.known().set);
        earlier.keys[0].common.key_id = Some("withdrawn".to_owned());
        keep(&issuer.keys, Arc::new(earlier));
        assert!(issuer.key("withdrawn").await.is_ok());
        issuer.keys.lock().asked = Instant::now().checked_sub(KEYS_LAST);
        assert!(issuer.key("withdrawn").await.is_err());
    }

    #[test]
    fn an_issuer_that_others_could_play_is_refused() {
        for url in ["http://issuer.example", "issuer", "ftp://127.0.0.1"] {
            let options = OidcOptions {
                issuer: url.to_owned(),
                audience: String::new(),
                claim: String::new(),
            };
            assert!(Issuer::new(&options).is_err(), "{url}");
        }
    }
}
