//! Addresses of a REST IPAM with `available-ips`: Nautobot or NetBox.

mod dialect;

use std::path::PathBuf;

use async_trait::async_trait;
use ipledger_core::api::IPAddressClass;
use ipledger_core::net::Family;
use ipledger_drivers::kit::Driver;
use ipledger_drivers::provider::{
    Failure, NAUTOBOT, NETBOX, Order, Provider, ProviderError, Reservation,
};
use reqwest::header::{ACCEPT, AUTHORIZATION, HeaderValue};
use reqwest::{Client, Method, RequestBuilder, StatusCode, Url};
use serde::Deserialize;
use serde::de::DeserializeOwned;
use serde_json::{Value, json};

use super::{client, failure_of, nothing_done, send, unreadable};
pub(crate) use dialect::Dialect;
use dialect::Source;

/// Objects asked for at once. The IPAM may give fewer.
const PAGE: usize = 250;
/// A list that goes on beyond this is taken for one that never ends.
const LIST_MAX: usize = 200_000;
/// So many ids fit into the 4 KiB that servers allow a request line.
const IDS: usize = 50;

/// One installation of an IPAM.
#[derive(Debug)]
pub(crate) struct Ipam {
    dialect: Dialect,
    client: Client,
    base: String,
    token_file: PathBuf,
}

#[derive(Deserialize)]
struct Page {
    count: usize,
    results: Vec<Value>,
}

struct Answer {
    what: String,
    status: StatusCode,
    text: String,
}

impl Answer {
    fn expect_status(self, status: StatusCode) -> Result<Answer, ProviderError> {
        if self.status == status {
            return Ok(self);
        }
        if self.status.is_success() {
            return Err(unreadable(&self.what, format!("status {}", self.status)));
        }
        let failure = failure_of(self.status);
        let advice = match failure {
            Failure::Denied => "check the driver's token and its permissions",
            _ if failure.is_transient() => "it is tried again",
            _ if self.is_json() => &self.text,
            _ => "check the driver's --url",
        };
        Err(failure.because(format!(
            "{} failed with status {}: {advice}",
            self.what, self.status
        )))
    }

    fn is_json(&self) -> bool {
        self.read::<Value>().is_ok()
    }

    fn read<T: DeserializeOwned>(&self) -> Result<T, ProviderError> {
        serde_json::from_str(&self.text).map_err(|e| unreadable(&self.what, e))
    }
}

impl Ipam {
    /// # Errors
    /// The token cannot be read, or there are no CA certificates.
    pub(crate) fn new(dialect: Dialect, url: &Url, token_file: PathBuf) -> Result<Ipam, String> {
        let base = url.as_str().trim_end_matches('/');
        let base = base
            .strip_suffix("/api")
            .filter(|_| url.path() != "/")
            .unwrap_or(base)
            .to_owned();
        let ipam = Ipam {
            dialect,
            client: client(url)?,
            base,
            token_file,
        };
        ipam.authorization()?;
        Ok(ipam)
    }

    /// The file is read for each request, so that a token can be replaced without a restart.
    fn authorization(&self) -> Result<HeaderValue, String> {
        let file = self.token_file.display();
        let text = std::fs::read_to_string(&self.token_file);
        let text = text.map_err(|e| format!("the token file {file} cannot be read: {e}"))?;
        let token = text.trim();
        let scheme = if token.starts_with("nbt_") {
            "Bearer"
        } else {
            "Token"
        };
        let header = HeaderValue::from_str(&format!("{scheme} {token}")).ok();
        let header = header.filter(|_| token.split_whitespace().count() == 1);
        let mut header = header.ok_or_else(|| {
            format!("the token file {file} must hold an API token and nothing else")
        })?;
        header.set_sensitive(true);
        Ok(header)
    }

    async fn ask(
        &self,
        method: Method,
        path: &str,
        complete: impl FnOnce(RequestBuilder) -> RequestBuilder,
    ) -> Result<Answer, ProviderError> {
        let what = format!("{method} /api/ipam/{path}/ at {:?}", self.dialect);
        let token = self
            .authorization()
            .map_err(|e| Failure::Denied.because(e))?;
        let request = self
            .client
            .request(method, format!("{}/api/ipam/{path}/", self.base));
        let request = request
            .header(AUTHORIZATION, token)
            .header(ACCEPT, "application/json");
        let (status, text) = send(&what, complete(request)).await?;
        Ok(Answer { what, status, text })
    }

    /// All pages, by offset: behind a proxy the link to the next one often names another host.
    async fn list(&self, path: &str, filter: &[(&str, &str)]) -> Result<Vec<Value>, ProviderError> {
        let mut all = Vec::new();
        loop {
            let window = [("limit", PAGE), ("offset", all.len())];
            let answer = self
                .ask(Method::GET, path, |r| r.query(filter).query(&window))
                .await?;
            let answer = answer.expect_status(StatusCode::OK)?;
            let page: Page = answer.read()?;
            if page.count > LIST_MAX {
                return Err(unreadable(&answer.what, "the list is too long"));
            }
            let is_last = page.results.is_empty();
            all.extend(page.results);
            if is_last || all.len() >= page.count {
                return Ok(all);
            }
        }
    }

    async fn addresses(
        &self,
        mut filter: Vec<(&str, &str)>,
    ) -> Result<Vec<Reservation>, ProviderError> {
        if self.dialect == Dialect::Nautobot {
            // Without it the interfaces of an address are left out.
            filter.push(("exclude_m2m", "false"));
        }
        self.list("ip-addresses", &filter)
            .await?
            .iter()
            .map(reservation)
            .collect()
    }

    async fn prefix_id(&self, prefix: &str, source: &Source) -> Result<String, ProviderError> {
        let (key, value) = &source.within;
        let mut found = self
            .list("prefixes", &[("prefix", prefix), (key, value)])
            .await?;
        found.retain(|one| one["prefix"] == prefix);
        let only = found.first().filter(|_| found.len() == 1);
        only.and_then(|one| dialect::id(&one["id"])).ok_or_else(|| {
            Failure::Refused.because(format!(
                "{:?} shows {} prefixes {prefix} with {key}={value}, and one is needed; mend that there, or edit the class",
                self.dialect,
                found.len()
            ))
        })
    }

    fn path_of(&self, id: &str) -> Result<String, ProviderError> {
        let path = self.dialect.is_id(id).then(|| format!("ip-addresses/{id}"));
        path.ok_or_else(|| self.no_address(id))
    }

    fn no_address(&self, id: &str) -> ProviderError {
        Failure::NotFound.because(format!("{:?} has no address {id}", self.dialect))
    }
}

fn reservation(address: &Value) -> Result<Reservation, ProviderError> {
    dialect::reservation(address)
        .ok_or_else(|| unreadable("a request for addresses", "one lacks its id or its IP"))
}

#[async_trait]
impl Provider for Ipam {
    fn driver(&self) -> Driver {
        match self.dialect {
            Dialect::Nautobot => NAUTOBOT,
            Dialect::NetBox => NETBOX,
        }
    }

    fn families(&self, class: &IPAddressClass) -> Result<Vec<Family>, String> {
        let prefixes = self.dialect.source(class)?.prefixes;
        Ok(prefixes.iter().map(|prefix| prefix.family()).collect())
    }

    async fn allocate(&self, order: &Order<'_>) -> Result<Reservation, ProviderError> {
        let source = self
            .dialect
            .source(order.class)
            .map_err(|e| Failure::Refused.because(e))?;
        let body = json!([{"status": source.status, "description": dialect::description(order)}]);
        for prefix in source
            .prefixes
            .iter()
            .filter(|prefix| prefix.family() == order.family)
        {
            let id = self
                .prefix_id(&prefix.route(), &source)
                .await
                .map_err(nothing_done)?;
            let path = format!("prefixes/{id}/available-ips");
            let answer = self.ask(Method::POST, &path, |r| r.json(&body)).await?;
            if answer.status != self.dialect.full() {
                let [made] = answer
                    .expect_status(StatusCode::CREATED)?
                    .read::<[Value; 1]>()?;
                return reservation(&made);
            }
        }
        Err(Failure::Quota.because(format!(
            "every {} prefix of class {} is full in {:?}; free addresses there, or add a prefix to the class",
            order.family, order.class.metadata.name, self.dialect
        )))
    }

    async fn find(
        &self,
        cluster: &str,
        claim_uid: Option<&str>,
    ) -> Result<Vec<Reservation>, ProviderError> {
        self.addresses(vec![(
            "description__isw",
            &dialect::mark(cluster, claim_uid),
        )])
        .await
    }

    async fn describe(&self, ids: &[String]) -> Result<Vec<Reservation>, ProviderError> {
        let possible = ids.iter().filter(|id| self.dialect.is_id(id));
        let filter: Vec<_> = possible.map(|id| ("id", id.as_str())).collect();
        let mut all = Vec::new();
        for some in filter.chunks(IDS) {
            all.extend(self.addresses(some.to_vec()).await?);
        }
        Ok(all)
    }

    async fn release(&self, id: &str) -> Result<(), ProviderError> {
        let answer = self.ask(Method::DELETE, &self.path_of(id)?, |r| r).await?;
        if answer.status == StatusCode::NOT_FOUND && answer.is_json() {
            return Err(self.no_address(id));
        }
        answer.expect_status(StatusCode::NO_CONTENT).map(drop)
    }

    async fn disown(&self, id: &str) -> Result<(), ProviderError> {
        let found = self.list("ip-addresses", &[("id", id)]).await?;
        let text = found
            .first()
            .and_then(|address| address["description"].as_str());
        let Some(marked) = text.filter(|text| dialect::owner(text).is_some()) else {
            return Ok(());
        };
        // People may have written behind the mark.
        let body = json!({"description": marked.split_once(' ').map_or("", |(_, rest)| rest)});
        let answer = self
            .ask(Method::PATCH, &self.path_of(id)?, |r| r.json(&body))
            .await?;
        answer.expect_status(StatusCode::OK).map(drop)
    }
}
