//! The providers that the provider driver can call, and how a call that fails on its way is classified.

#[cfg(feature = "aws")]
pub(crate) mod ec2;
pub(crate) mod ipam;

use std::time::Duration;

use ipledger_drivers::provider::{Failure, ProviderError};
use reqwest::{Client, RequestBuilder, StatusCode, Url, redirect};

use crate::http::innermost;

/// A call that takes longer has an unknown outcome.
const TIMEOUT: Duration = Duration::from_secs(20);
/// Room for tens of thousands of addresses.
const ANSWER_BYTES: usize = 64 << 20;

/// Reads the URL of a provider.
pub(crate) fn url(text: &str) -> Result<Url, String> {
    let is_plain = |url: &Url| {
        ["http", "https"].contains(&url.scheme())
            && !url.authority().contains('@')
            && url.query().or(url.fragment()).is_none()
    };
    let url = Url::parse(text).ok().filter(is_plain);
    url.ok_or_else(|| {
        "write a URL such as https://host.example.com, without credentials or a query".to_owned()
    })
}

fn client(url: &Url) -> Result<Client, String> {
    let mut builder = crate::http::outward()
        .timeout(TIMEOUT)
        // A redirect turns a POST into a GET.
        .redirect(redirect::Policy::none())
        // A kept connection that the other side has closed makes an outcome unknown. And Nautobot sends a body with its
        // status 204, which would be read as the next answer.
        .pool_max_idle_per_host(0);
    if url.scheme() == "http" {
        builder = builder.tls_certs_only([]);
    }
    builder.build().map_err(|e| {
        format!(
            "no client for {url}: {}; name a file of CA certificates in SSL_CERT_FILE",
            innermost(&e)
        )
    })
}

/// Sends a request once. `what` names the provider and the call.
async fn send(what: &str, request: RequestBuilder) -> Result<(StatusCode, String), ProviderError> {
    let broken = |error: reqwest::Error| {
        let failure = match error.is_connect() || error.is_builder() {
            true => Failure::Unavailable,
            false => Failure::Unknown,
        };
        failure.because(format!("{what} got no answer: {}", innermost(&error)))
    };
    let mut answer = request.send().await.map_err(broken)?;
    let mut body = Vec::new();
    while let Some(chunk) = answer.chunk().await.map_err(broken)? {
        body.extend_from_slice(&chunk);
        if body.len() > ANSWER_BYTES {
            return Err(unreadable(what, "it is too long"));
        }
    }
    Ok((answer.status(), String::from_utf8_lossy(&body).into_owned()))
}

fn unreadable(what: &str, problem: impl std::fmt::Display) -> ProviderError {
    Failure::Unknown.because(format!(
        "{what} got an answer that cannot be read; check the URL of the provider: {problem}"
    ))
}

/// What the status of an answer means, where its body says nothing more.
fn failure_of(status: StatusCode) -> Failure {
    match status.as_u16() {
        401 | 403 => Failure::Denied,
        429 => Failure::Throttled,
        408 | 500.. => Failure::Unknown,
        _ => Failure::Refused,
    }
}

/// The error of a read that comes before a change: the change was certainly not made.
fn nothing_done(mut error: ProviderError) -> ProviderError {
    if error.failure == Failure::Unknown {
        error.failure = Failure::Unavailable;
    }
    error
}
