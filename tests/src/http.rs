//! A few lines of HTTP/1.1 over a socket: a peer of the server that shares no code with it.

use std::io::{Read, Write};
use std::net::TcpStream;
use std::sync::Arc;
use std::time::{Duration, Instant};

use rustls::pki_types::pem::PemObject;
use rustls::pki_types::{CertificateDer, ServerName};
use rustls::{ClientConfig, ClientConnection, RootCertStore, StreamOwned};
use serde_json::Value;

use crate::program::PATIENCE;

/// A user of a server that wants to know who asks.
#[derive(Clone)]
pub struct User {
    address: String,
    token: String,
    tls: Arc<ClientConfig>,
}

impl User {
    /// Who has this token at the server of this IP and port, whose certificate this authority has signed.
    ///
    /// # Panics
    /// The certificate cannot be read.
    #[must_use]
    pub fn new(address: String, token: &str, authority: &str) -> User {
        let mut roots = RootCertStore::empty();
        let authority = CertificateDer::from_pem_slice(authority.as_bytes());
        roots.add(authority.expect("PEM")).expect("a certificate");
        let provider = Arc::new(rustls::crypto::ring::default_provider());
        let tls = ClientConfig::builder_with_provider(provider)
            .with_safe_default_protocol_versions()
            .expect("versions of TLS")
            .with_root_certificates(roots)
            .with_no_client_auth();
        User {
            address,
            token: token.to_owned(),
            tls: Arc::new(tls),
        }
    }

    /// As [`ask`], but retries on 429, as Kubernetes clients do. An API server answers 429 while it rebuilds the cache
    /// of a kind, which it does after each start and each change of a definition.
    ///
    /// # Errors
    /// As [`ask`].
    pub fn ask(
        &self,
        method: &str,
        path: &str,
        body: Option<&Value>,
    ) -> Result<(u16, Value), String> {
        let end = Instant::now() + PATIENCE;
        loop {
            match self.ask_once(method, path, body) {
                Ok((429, _)) if Instant::now() < end => {
                    std::thread::sleep(Duration::from_millis(100))
                }
                answer => return answer,
            }
        }
    }

    fn ask_once(
        &self,
        method: &str,
        path: &str,
        body: Option<&Value>,
    ) -> Result<(u16, Value), String> {
        let socket = connect(&self.address)?;
        let host = self.address.split(':').next().unwrap_or_default();
        let name = ServerName::try_from(host.to_owned()).map_err(|e| e.to_string())?;
        let tls = ClientConnection::new(Arc::clone(&self.tls), name).map_err(|e| e.to_string())?;
        let token = format!(
            "User-Agent: test\r\nAuthorization: Bearer {}\r\n",
            self.token
        );
        let stream = StreamOwned::new(tls, socket);
        let answer = exchange(stream, &self.address, &token, method, path, body);
        answer.map(read)
    }
}

/// One request with a JSON body; answers status code and JSON body.
///
/// # Errors
/// The connection broke, or the answer is no HTTP.
pub fn ask(
    address: &str,
    method: &str,
    path: &str,
    body: Option<&Value>,
) -> Result<(u16, Value), String> {
    exchange(connect(address)?, address, "", method, path, body).map(read)
}

/// The text of a page.
///
/// # Errors
/// As [`ask`].
pub fn text(address: &str, path: &str) -> Result<String, String> {
    Ok(exchange(connect(address)?, address, "", "GET", path, None)?.1)
}

fn read((code, text): (u16, String)) -> (u16, Value) {
    let value = serde_json::from_str(&text);
    (code, value.unwrap_or(Value::String(text)))
}

fn connect(address: &str) -> Result<TcpStream, String> {
    let fail = |e: std::io::Error| e.to_string();
    let socket = TcpStream::connect(address).map_err(fail)?;
    let patience = Some(Duration::from_secs(60));
    socket.set_read_timeout(patience).map_err(fail)?;
    // The end of a handshake and the request are two small writes: the second would wait for 40 ms.
    socket.set_nodelay(true).map_err(fail)?;
    Ok(socket)
}

fn exchange(
    socket: impl Read + Write,
    address: &str,
    headers: &str,
    method: &str,
    path: &str,
    body: Option<&Value>,
) -> Result<(u16, String), String> {
    let kind = match (method, body) {
        ("PATCH", Some(Value::Array(_))) => "application/json-patch+json",
        ("PATCH", _) => "application/merge-patch+json",
        _ => "application/json",
    };
    let body = body.map(Value::to_string).unwrap_or_default();
    let headers = format!("{headers}Content-Type: {kind}\r\n");
    send(socket, address, &headers, method, path, &body)
}

pub(crate) fn send(
    mut socket: impl Read + Write,
    address: &str,
    headers: &str,
    method: &str,
    path: &str,
    body: &str,
) -> Result<(u16, String), String> {
    let fail = |e: std::io::Error| e.to_string();
    let request = format!(
        "{method} {path} HTTP/1.1\r\nHost: {address}\r\nConnection: close\r\n{headers}\
         Content-Length: {}\r\n\r\n{body}",
        body.len()
    );
    socket.write_all(request.as_bytes()).map_err(fail)?;
    socket.flush().map_err(fail)?;
    let mut answer = Vec::new();
    socket.read_to_end(&mut answer).map_err(fail)?;
    let answer = String::from_utf8_lossy(&answer).into_owned();
    let (head, rest) = answer
        .split_once("\r\n\r\n")
        .ok_or("the answer has no head")?;
    let code = head
        .split(' ')
        .nth(1)
        .and_then(|c| c.parse().ok())
        .ok_or("no status code")?;
    let chunked = head
        .to_ascii_lowercase()
        .contains("transfer-encoding: chunked");
    Ok((
        code,
        if chunked {
            unchunk(rest)
        } else {
            rest.to_owned()
        },
    ))
}

fn unchunk(mut rest: &str) -> String {
    let mut text = String::new();
    while let Some((size, tail)) = rest.split_once("\r\n") {
        let size = usize::from_str_radix(size.trim(), 16).unwrap_or(0);
        let (Some(chunk), true) = (tail.get(..size), size > 0) else {
            break;
        };
        text.push_str(chunk);
        rest = tail.get(size + 2..).unwrap_or("");
    }
    text
}
