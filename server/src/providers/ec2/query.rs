//! EC2's Query API: a signed form is sent, and XML comes back.

use std::time::{Duration, SystemTime};

use aws_config::{BehaviorVersion, Region};
use aws_credential_types::Credentials;
use aws_credential_types::provider::error::CredentialsError;
use aws_credential_types::provider::{ProvideCredentials, SharedCredentialsProvider};
use aws_sigv4::http_request::{SignableBody, SignableRequest, SigningSettings, sign};
use aws_sigv4::sign::v4::SigningParams;
use aws_smithy_http_client::tls::{self, rustls_provider::CryptoMode};
use ipledger_drivers::provider::{Failure, ProviderError};
use parking_lot::Mutex;
use reqwest::{Client, RequestBuilder, StatusCode, Url};
use serde::Deserialize;
use serde::de::DeserializeOwned;

use crate::http::innermost;
use crate::providers::{TIMEOUT, client, failure_of, send, unreadable, url};

const VERSION: &str = "2016-11-15";
const FORM: (&str, &str) = ("content-type", "application/x-www-form-urlencoded");
/// Credentials are renewed so long before they expire.
const RENEWAL: Duration = Duration::from_secs(300);

/// The parameters of an action.
pub(super) type Form = Vec<(String, String)>;

/// EC2 in one region.
#[derive(Debug)]
pub(super) struct Endpoint {
    client: Client,
    url: Url,
    region: String,
    source: SharedCredentialsProvider,
    credentials: Mutex<Option<Credentials>>,
}

impl Endpoint {
    /// What is not given is taken from where AWS's own tools take it.
    pub(super) async fn new(
        region: Option<String>,
        endpoint: Option<Url>,
    ) -> Result<Endpoint, String> {
        let https = aws_smithy_http_client::Builder::new()
            .tls_provider(tls::Provider::Rustls(CryptoMode::Ring))
            .build_https();
        let mut loader = aws_config::defaults(BehaviorVersion::latest()).http_client(https);
        if let Some(region) = region {
            loader = loader.region(Region::new(region));
        }
        let config = loader.load().await;
        let is_a_name = |name: &String| {
            !name.is_empty() && name.bytes().all(|b| b.is_ascii_alphanumeric() || b == b'-')
        };
        let region = config.region().map(Region::to_string).filter(is_a_name);
        let region = region.ok_or(
            "which region of AWS? write one such as eu-central-1 in --region or AWS_REGION",
        )?;
        let suffix = if region.starts_with("cn-") { ".cn" } else { "" };
        let usual = format!("https://ec2.{region}.amazonaws.com{suffix}");
        let configured = || {
            url(config.endpoint_url().unwrap_or(&usual))
                .map_err(|e| format!("AWS_ENDPOINT_URL: {e}"))
        };
        let url = endpoint.map_or_else(configured, Ok)?;
        Ok(Endpoint {
            client: client(&url)?,
            url,
            region,
            source: config
                .credentials_provider()
                .ok_or("AWS has no source of credentials")?,
            credentials: Mutex::default(),
        })
    }

    pub(super) async fn call<T: DeserializeOwned>(
        &self,
        action: &str,
        form: Form,
    ) -> Result<T, ProviderError> {
        let what = format!("ec2:{action}");
        let body = form_urlencoded::Serializer::new(String::new())
            .extend_pairs([("Action", action), ("Version", VERSION)])
            .extend_pairs(form)
            .finish();
        let request = self.signed(body, self.credentials().await?);
        let request = request.map_err(|e| {
            Failure::Denied.because(format!(
                "{what} cannot be signed: {e}; check the driver's credentials"
            ))
        })?;
        let (status, text) = send(&what, request).await?;
        if !status.is_success() {
            let error = refusal(&what, status, &text);
            if error.failure == Failure::Denied {
                *self.credentials.lock() = None;
            }
            return Err(error);
        }
        // The page of some gateway is no proof that anything was done.
        if !text.contains(&format!("<{action}Response")) {
            return Err(unreadable(&what, "it is not from EC2"));
        }
        quick_xml::de::from_str(&text).map_err(|e| unreadable(&what, e))
    }

    async fn credentials(&self) -> Result<Credentials, ProviderError> {
        let lasting = |time: Duration| {
            let lasts = |kept: &Credentials| {
                kept.expiry()
                    .is_none_or(|end| SystemTime::now() + time < end)
            };
            self.credentials.lock().clone().filter(lasts)
        };
        if let Some(kept) = lasting(RENEWAL) {
            return Ok(kept);
        }
        let answer = tokio::time::timeout(TIMEOUT, self.source.provide_credentials()).await;
        let error =
            match answer.unwrap_or_else(|_| Err(CredentialsError::provider_timed_out(TIMEOUT))) {
                Ok(fresh) => return Ok(self.credentials.lock().insert(fresh).clone()),
                Err(error) => error,
            };
        tracing::warn!("no new credentials for AWS: {}", innermost(&error));
        if let Some(kept) = lasting(TIMEOUT) {
            return Ok(kept);
        }
        // A source that has given credentials before is not missing, whatever the error says.
        if self.credentials.lock().is_some()
            || matches!(error, CredentialsError::ProviderTimedOut(_))
        {
            return Err(Failure::Unavailable.because(
                "the source of ipledger's credentials for AWS gives none at the moment; it is asked again",
            ));
        }
        Err(Failure::Denied.because(
            "ipledger has no credentials for AWS; give it an IAM role, or set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY",
        ))
    }

    fn signed(
        &self,
        body: String,
        credentials: Credentials,
    ) -> Result<RequestBuilder, Box<dyn std::error::Error + Send + Sync>> {
        // The signer panics on a token that cannot be a header, such as one with the newline of its file.
        reqwest::header::HeaderValue::from_str(credentials.session_token().unwrap_or_default())?;
        let identity = credentials.into();
        let parameters = SigningParams::builder()
            .identity(&identity)
            .region(&self.region)
            .name("ec2")
            .time(SystemTime::now())
            .settings(SigningSettings::default())
            .build()?;
        let signable = SignableRequest::new(
            "POST",
            self.url.as_str(),
            [FORM].into_iter(),
            SignableBody::Bytes(body.as_bytes()),
        )?;
        let (signature, _) = sign(signable, &parameters.into())?.into_parts();
        let request = self.client.post(self.url.clone()).body(body);
        let headers = signature.headers().chain([FORM]);
        Ok(headers.fold(request, |request, (name, value)| {
            request.header(name, value)
        }))
    }
}

#[derive(Deserialize)]
#[serde(rename_all = "PascalCase")]
struct Refusal {
    errors: Errors,
}

#[derive(Deserialize)]
#[serde(rename_all = "PascalCase")]
struct Errors {
    error: Vec<Cause>,
}

#[derive(Deserialize)]
#[serde(rename_all = "PascalCase")]
struct Cause {
    code: String,
    #[serde(default)]
    message: String,
}

fn refusal(what: &str, status: StatusCode, text: &str) -> ProviderError {
    let read = quick_xml::de::from_str::<Refusal>(text).ok();
    let Some(Cause { code, message }) = read.and_then(|read| read.errors.error.into_iter().next())
    else {
        return failure_of(status).because(format!("{what} failed with status {status}"));
    };
    let failure = match code.as_str() {
        "RequestLimitExceeded" | "Throttling" | "ThrottlingException" => Failure::Throttled,
        "AddressLimitExceeded" | "InsufficientAddressCapacity" => Failure::Quota,
        "UnauthorizedOperation"
        | "AuthFailure"
        | "RequestExpired"
        | "OptInRequired"
        | "Blocked" => Failure::Denied,
        "InvalidAllocationID.NotFound" | "InvalidAssociationID.NotFound" => Failure::NotFound,
        "InvalidIPAddress.InUse" | "Resource.AlreadyAssociated" => Failure::InUse,
        _ => failure_of(status),
    };
    let advice = match failure {
        Failure::Quota => {
            "release elastic IPs that are idle, or have the quota of the account raised"
        }
        Failure::Throttled | Failure::Unknown => "it is tried again",
        Failure::Denied => {
            // It names the account and the role, which tenants are not to read.
            tracing::warn!("{what}: {message}");
            "check the credentials of ipledger, and that their IAM policy allows this action"
        }
        _ => &message,
    };
    failure.because(format!("{what} failed with {code}: {advice}"))
}

#[cfg(test)]
mod tests {
    use aws_credential_types::credential_fn::provide_credentials_fn;

    use super::*;

    #[tokio::test(start_paused = true)]
    async fn an_outage_of_their_source_is_not_taken_for_missing_credentials() {
        // Whether the source hangs, for how many seconds the last credentials are valid, and what comes of it.
        for (hangs, left, expected) in [
            (false, Some(200), None),
            (true, Some(200), None),
            (false, Some(0), Some(Failure::Unavailable)),
            (true, None, Some(Failure::Unavailable)),
            (false, None, Some(Failure::Denied)),
        ] {
            let source = provide_credentials_fn(move || async move {
                if hangs {
                    std::future::pending::<()>().await;
                }
                Err(CredentialsError::not_loaded("no answer from the instance"))
            });
            let end = left.map(|left| SystemTime::now() + Duration::from_secs(left));
            let kept = end.map(|end| Credentials::new("id", "secret", None, Some(end), "test"));
            let url = url("http://127.0.0.1").unwrap();
            let endpoint = Endpoint {
                client: client(&url).unwrap(),
                url,
                region: String::new(),
                source: SharedCredentialsProvider::new(source),
                credentials: Mutex::new(kept),
            };
            let failure = endpoint.credentials().await.err().map(|e| e.failure);
            assert_eq!(failure, expected, "{hangs} {left:?}");
        }
    }
}
