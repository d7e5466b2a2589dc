//! Which server is asked, and what the command signs in with.

use std::net::{IpAddr, SocketAddr};
use std::path::{Path, PathBuf};

use base64::Engine;
use reqwest::{Certificate, ClientBuilder, Identity, Url, header};
use serde::Deserialize;

use super::{Client, ClientError};
use crate::access::known_server;
use crate::http;

/// Where a server is looked for if nobody says where.
const DEFAULT_SERVER: &str = "http://127.0.0.1:7440";

/// Which server a command means.
pub(crate) struct Meant {
    /// Without it, the server is not told who asks.
    pub(crate) kubeconfig: Option<PathBuf>,
    pub(crate) context: Option<String>,
    /// The URL, instead of that of the kubeconfig or the usual one.
    pub(crate) server: Option<String>,
}

impl Meant {
    /// Finds the kubeconfig if none is named: for a server of the same user it is known.
    pub(crate) fn or_known(self) -> Meant {
        if self.kubeconfig.is_some() {
            return self;
        }
        let server = self.server.as_deref();
        let address = server.map(|url| address(url).unwrap_or_default());
        // Plain HTTP is spoken by others on that port.
        let is_plain = server.is_some_and(|url| url.starts_with("http://"));
        let is_exact =
            |listens: &SocketAddr| address.as_deref().map(local) == Some(listens.to_string());
        let known = known_server(address.as_deref());
        let Some((listens, file)) = known.filter(|(at, _)| !is_plain || is_exact(at)) else {
            return self;
        };
        // Several servers may share a file, and this one may have another name for others.
        let given = self.server.filter(|url| url.starts_with("https://"));
        Meant {
            kubeconfig: Some(file),
            context: None,
            server: given.or_else(|| Some(format!("https://{listens}"))),
        }
    }

    /// The namespace that the kubeconfig names.
    pub(crate) fn namespace(&self) -> Option<String> {
        // A file that cannot be read is told of when it is needed.
        let config = Kubeconfig::read(self.kubeconfig.as_ref()?).ok()?;
        let context = config.context(self.context.as_deref()).ok()?;
        context.namespace.clone().filter(|n| !n.is_empty())
    }

    /// A client of the server.
    ///
    /// # Errors
    /// `BadServer` if the URL is none, `BadKubeconfig` if the file cannot be used.
    pub(crate) fn client(&self) -> Result<Client, ClientError> {
        let server = self.server.as_deref();
        match &self.kubeconfig {
            Some(file) => Client::signed_in(file, self.context.as_deref(), server),
            None => Client::new(server.unwrap_or(DEFAULT_SERVER)),
        }
    }
}

/// The address of a server on this machine, as it is noted.
fn local(address: &str) -> String {
    address.replace("localhost", "127.0.0.1")
}

/// Whether what is sent there stays on this machine.
fn is_on_this_machine(url: &str) -> bool {
    let url = Url::parse(url).ok();
    let host = url.as_ref().and_then(Url::host_str).unwrap_or_default();
    host == "localhost"
        || host
            .trim_matches(['[', ']'])
            .parse()
            .is_ok_and(|ip: IpAddr| ip.is_loopback())
}

/// `HOST:PORT` of a URL.
fn address(url: &str) -> Option<String> {
    let url = Url::parse(url).ok()?;
    let (host, port) = (url.host_str()?, url.port_or_known_default()?);
    Some(format!("{host}:{port}"))
}

impl Client {
    /// A client as a kubeconfig says, perhaps of the server at another URL.
    ///
    /// # Errors
    /// `BadServer` if the file cannot be used.
    pub(crate) fn signed_in(
        file: &Path,
        context: Option<&str>,
        server: Option<&str>,
    ) -> Result<Client, ClientError> {
        let bad = |reason: String| ClientError::BadKubeconfig {
            file: file.display().to_string(),
            reason,
        };
        let config = Kubeconfig::read(file).map_err(bad)?;
        let folder = file.parent().unwrap_or(Path::new("."));
        let (url, http) = config.builder(folder, context).map_err(bad)?;
        let url = server.unwrap_or(&url);
        if url.starts_with("http://") && !is_on_this_machine(url) {
            return Err(bad(format!(
                "what is in it is not sent to {url}, where others could read it; write https://"
            )));
        }
        Client::build(url, http)
    }
}

/// What of a kubeconfig is used.
#[derive(Deserialize)]
#[serde(rename_all = "kebab-case")]
struct Kubeconfig {
    #[serde(default)]
    current_context: String,
    #[serde(default)]
    contexts: Vec<Named<Context>>,
    #[serde(default)]
    clusters: Vec<Named<Cluster>>,
    #[serde(default)]
    users: Vec<Named<User>>,
}

#[derive(Deserialize)]
struct Named<T> {
    name: String,
    #[serde(alias = "context", alias = "cluster", alias = "user")]
    value: T,
}

#[derive(Deserialize)]
struct Context {
    cluster: String,
    #[serde(default)]
    user: String,
    namespace: Option<String>,
}

#[derive(Deserialize)]
#[serde(rename_all = "kebab-case")]
struct Cluster {
    server: String,
    certificate_authority: Option<PathBuf>,
    certificate_authority_data: Option<String>,
    #[serde(default)]
    insecure_skip_tls_verify: bool,
}

#[derive(Default, Deserialize)]
#[serde(rename_all = "kebab-case")]
struct User {
    token: Option<String>,
    #[serde(rename = "tokenFile")]
    token_file: Option<PathBuf>,
    client_certificate: Option<PathBuf>,
    client_certificate_data: Option<String>,
    client_key: Option<PathBuf>,
    client_key_data: Option<String>,
    exec: Option<serde_json::Value>,
    auth_provider: Option<serde_json::Value>,
}

fn find<'a, T>(what: &str, all: &'a [Named<T>], name: &str) -> Result<&'a T, String> {
    let found = all.iter().find(|one| one.name == name);
    found
        .map(|one| &one.value)
        .ok_or_else(|| format!("it has no {what} {name:?}"))
}

/// What stands in the file itself, or in another one.
fn data(
    folder: &Path,
    data: &Option<String>,
    file: &Option<PathBuf>,
) -> Result<Option<Vec<u8>>, String> {
    let decode = |data| base64::engine::general_purpose::STANDARD.decode(data);
    let bytes = match (data, file.as_ref().map(|file| folder.join(file))) {
        (Some(data), _) => decode(data).map_err(|e| format!("data that is not base64: {e}")),
        (_, Some(file)) => std::fs::read(&file).map_err(|e| format!("{}: {e}", file.display())),
        (None, None) => return Ok(None),
    };
    bytes.map(Some)
}

impl Kubeconfig {
    fn read(file: &Path) -> Result<Kubeconfig, String> {
        let text = std::fs::read_to_string(file).map_err(|e| e.to_string())?;
        serde_saphyr::from_str(&text).map_err(|e| e.without_snippet().to_string())
    }

    /// The context of this name, or the current one.
    fn context(&self, name: Option<&str>) -> Result<&Context, String> {
        let name = name.unwrap_or(&self.current_context);
        find("context", &self.contexts, name)
    }

    /// The URL of the server, and how it is asked.
    fn builder(
        &self,
        folder: &Path,
        context: Option<&str>,
    ) -> Result<(String, ClientBuilder), String> {
        let context = self.context(context)?;
        let cluster = find("cluster", &self.clusters, &context.cluster)?;
        let nobody = User::default();
        let user = match context.user.as_str() {
            "" => &nobody,
            name => find("user", &self.users, name)?,
        };
        if user.exec.is_some() || user.auth_provider.is_some() {
            return Err("it signs in by running a program, which is not done here; run `kubectl proxy`, and ask that with \
                        --server http://127.0.0.1:8001"
                .to_owned());
        }
        let mut client =
            http::builder().tls_danger_accept_invalid_certs(cluster.insecure_skip_tls_verify);
        let authority = data(
            folder,
            &cluster.certificate_authority_data,
            &cluster.certificate_authority,
        )?;
        if let Some(authority) = authority {
            let authority = Certificate::from_pem_bundle(&authority);
            client = client.tls_certs_only(authority.map_err(|e| http::innermost(&e))?);
        }

        let certificate = data(
            folder,
            &user.client_certificate_data,
            &user.client_certificate,
        )?;
        let key = data(folder, &user.client_key_data, &user.client_key)?;
        if let (Some(certificate), Some(key)) = (certificate, key) {
            let identity = Identity::from_pem(&[certificate, key].concat());
            client = client.identity(identity.map_err(|e| http::innermost(&e))?);
        }
        let token = match &user.token_file {
            Some(file) => {
                Some(std::fs::read_to_string(folder.join(file)).map_err(|e| e.to_string())?)
            }
            None => user.token.clone(),
        };
        if let Some(token) = token {
            let value = format!("Bearer {}", token.trim());
            let mut value = header::HeaderValue::from_str(&value).map_err(|e| e.to_string())?;
            value.set_sensitive(true);
            client = client.default_headers([(header::AUTHORIZATION, value)].into_iter().collect());
        }
        Ok((cluster.server.clone(), client))
    }
}
