//! A small client of the Kubernetes-shaped API.

mod error;
mod item;
mod servers;
mod sign_in;
mod warnings;
mod watch;

use std::collections::BTreeMap;
use std::fmt::Display;
use std::time::Duration;

use ipledger_core::api::{IPAddress, Key, Kind, Object, Resource, ResourceSpec};
use ipledger_core::store::{Preconditions, Revision};
use reqwest::header::CONTENT_TYPE;
use reqwest::{ClientBuilder, Method, RequestBuilder, Response, Url};
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

pub(crate) use error::{ClientError, Status};
pub(crate) use item::{Item, Line};
pub(crate) use sign_in::Meant as MeantServer;
pub(crate) use watch::WatchItem;

use crate::api::OWN_MANAGER;
use crate::connections::HTTPS_WANTED;
use crate::events::OF_LEDGER;
use crate::http::{self, innermost};
use servers::Servers;
use warnings::Warnings;

/// Objects asked for in one page of a list.
const PAGE: usize = 500;
/// A request that is not a watch is answered within this time, or not at all.
const ANSWER: Duration = Duration::from_secs(60);

/// Talks to one server.
#[derive(Clone, Debug)]
pub(crate) struct Client {
    http: reqwest::Client,
    base: Url,
    servers: Servers,
    warnings: Warnings,
}

/// Which objects of a kind are meant.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Scope {
    /// Only this namespace; `None` means all.
    pub(crate) namespace: Option<String>,
    /// Only objects with these labels, in the form of `kubectl -l`.
    pub(crate) labels: Option<String>,
    /// Only the object of this name.
    pub(crate) name: Option<String>,
    /// Only addresses whose claimRef names this claim, whatever its uid.
    pub(crate) claim: Option<Key>,
    /// Only addresses of this class.
    pub(crate) class: Option<String>,
}

/// A list at one revision.
#[derive(Clone, Debug, PartialEq)]
pub(crate) struct Listing<T = Object> {
    /// In key order.
    pub(crate) items: Vec<T>,
    /// Where a watch goes on.
    pub(crate) version: String,
}

impl Client {
    /// A client of the server at this URL, which does not say who asks; nothing is sent yet.
    ///
    /// # Errors
    /// `BadServer` if it is no URL of a web server.
    pub(crate) fn new(server: &str) -> Result<Client, ClientError> {
        Client::build(server, http::builder())
    }

    fn build(server: &str, http: ClientBuilder) -> Result<Client, ClientError> {
        let bad = |reason: String| ClientError::BadServer {
            server: server.to_owned(),
            reason,
        };
        let base = Url::parse(server).map_err(|e| bad(e.to_string()))?;
        if !["http", "https"].contains(&base.scheme()) || base.host_str().is_none() {
            return Err(bad("only http:// and https:// URLs are known".to_owned()));
        }
        let servers = Servers::default();
        let http = http::build(http.dns_resolver(servers.clone()), base.as_str());
        let http = http.map_err(|e| bad(innermost(&e)))?;
        Ok(Client {
            http,
            base,
            servers,
            warnings: Warnings::default(),
        })
    }

    /// The server's URL, as it is shown.
    pub(crate) fn server(&self) -> String {
        self.base.as_str().trim_end_matches('/').to_owned()
    }

    /// What the server has warned of since this was last asked, each once.
    pub(crate) fn take_warnings(&self) -> Vec<String> {
        self.warnings.take()
    }

    /// Reads one object.
    pub(crate) async fn get(&self, key: &Key) -> Result<Object, ClientError> {
        self.get_as(key).await
    }

    /// Reads one object in either form.
    pub(crate) async fn get_as<T: Item>(&self, key: &Key) -> Result<T, ClientError> {
        let request = T::ask(self.request(Method::GET, self.object_url(key)));
        T::one(key.kind, self.answer(request).await?).map_err(|e| self.protocol(e))
    }

    /// Reads one object; `None` if it does not exist.
    pub(crate) async fn find(&self, key: &Key) -> Result<Option<Object>, ClientError> {
        match self.get(key).await {
            Ok(object) => Ok(Some(object)),
            Err(e) if e.code() == 404 => Ok(None),
            Err(e) => Err(e),
        }
    }

    /// Reads one object as its kind; `None` if it does not exist.
    pub(crate) async fn find_as<S: ResourceSpec>(
        &self,
        key: &Key,
    ) -> Result<Option<Resource<S>>, ClientError> {
        let object = self.find(key).await?;
        object.map(|object| self.typed(&object)).transpose()
    }

    /// All objects of a kind, in all namespaces.
    pub(crate) async fn all<S: ResourceSpec>(
        &self,
    ) -> Result<BTreeMap<Key, Resource<S>>, ClientError> {
        let all = self.list_typed(&Scope::default()).await?.into_iter();
        Ok(all.map(|object| (object.key(), object)).collect())
    }

    /// The objects of a kind in a scope, in typed form and in the order of the server.
    pub(crate) async fn list_typed<S: ResourceSpec>(
        &self,
        scope: &Scope,
    ) -> Result<Vec<Resource<S>>, ClientError> {
        let items = self.list(S::KIND, scope).await?.items;
        items.into_iter().map(|one| self.typed(&one)).collect()
    }

    /// All addresses of a class; those that cannot be read are left out.
    pub(crate) async fn addresses_of_class(
        &self,
        class: &str,
    ) -> Result<Vec<IPAddress>, ClientError> {
        let scope = Scope {
            class: Some(class.to_owned()),
            ..Scope::default()
        };
        let listing = self.list(Kind::IPAddress, &scope).await?;
        let read = listing.items.iter().map(IPAddress::from_object);
        Ok(read.filter_map(Result::ok).collect())
    }

    /// All addresses whose claimRef names this claim, whatever its uid, in the order of their IPs.
    pub(crate) async fn addresses_of(&self, claim: &Key) -> Result<Vec<IPAddress>, ClientError> {
        let scope = Scope {
            claim: Some(claim.clone()),
            ..Scope::default()
        };
        let mut addresses = self.list_typed(&scope).await?;
        addresses.sort_by_key(IPAddress::ip);
        Ok(addresses)
    }

    /// Creates an object of a kind that is known here.
    pub(crate) async fn create_as<S: ResourceSpec>(
        &self,
        resource: &Resource<S>,
    ) -> Result<Resource<S>, ClientError> {
        let object = resource.to_object().map_err(|e| self.protocol(e))?;
        self.typed(&self.create(&object).await?)
    }

    /// Replaces an object that is still as it was read (all but its status).
    pub(crate) async fn replace_as<S: ResourceSpec>(
        &self,
        resource: &Resource<S>,
    ) -> Result<Resource<S>, ClientError> {
        let object = resource.to_object().map_err(|e| self.protocol(e))?;
        self.typed(&self.replace(&object).await?)
    }

    /// Creates an object. A field that the server does not know is an error.
    pub(crate) async fn create(&self, object: &Object) -> Result<Object, ClientError> {
        let url = self.kind_url(object.kind, Some(&object.metadata.namespace));
        self.write(self.request(Method::POST, url), object).await
    }

    /// Replaces an object that is still at its resourceVersion (all but its status).
    pub(crate) async fn replace(&self, object: &Object) -> Result<Object, ClientError> {
        let request = self.request(Method::PUT, self.object_url(&object.key()));
        self.write(request, object).await
    }

    /// Server-side apply: sets the fields of `object`, whoever has set them before, and removes those that the last
    /// apply of this program had and this one lacks.
    pub(crate) async fn apply(
        &self,
        object: &Object,
        dry_run: bool,
    ) -> Result<Object, ClientError> {
        let mut request = self
            .request(Method::PATCH, self.object_url(&object.key()))
            .header(CONTENT_TYPE, "application/apply-patch+yaml")
            .query(&[("fieldManager", OWN_MANAGER), ("force", "true")]);
        if dry_run {
            request = request.query(&[("dryRun", "All")]);
        }
        self.write(request, object).await
    }

    async fn write(&self, request: RequestBuilder, object: &Object) -> Result<Object, ClientError> {
        let request = request.query(&[("fieldValidation", "Strict")]);
        self.read(self.answer(request.json(object)).await?)
    }

    /// Deletes an object, unless it is another one than the preconditions say. Returns it if it still waits for its
    /// finalizers.
    pub(crate) async fn delete(
        &self,
        key: &Key,
        only: &Preconditions,
    ) -> Result<Option<Object>, ClientError> {
        let mut request = self.request(Method::DELETE, self.object_url(key));
        if *only != Preconditions::default() {
            request = request.json(&json!({"apiVersion": "v1", "kind": "DeleteOptions",
                "preconditions": {"uid": only.uid, "resourceVersion": only.revision}}));
        }
        let value = self.answer(request).await?;
        if value["kind"] == "Status" {
            return Ok(None);
        }
        let object = self.read(value)?;
        let waits = object.metadata.is_deleting() && !object.metadata.finalizers.is_empty();
        Ok(waits.then_some(object))
    }

    /// Has `/ipam/v1/` do something.
    pub(crate) async fn ipam<T: DeserializeOwned>(
        &self,
        what: &str,
        body: &impl Serialize,
    ) -> Result<T, ClientError> {
        let request = self.to(Method::POST, &["ipam", "v1", what]);
        self.ask(request.json(body)).await
    }

    /// Reads a report of `/ipam/v1/`.
    pub(crate) async fn report<T: DeserializeOwned>(
        &self,
        what: &str,
        query: &[(&str, String)],
    ) -> Result<T, ClientError> {
        let request = self.to(Method::GET, &["ipam", "v1", what]);
        self.ask(request.query(query)).await
    }

    /// What became of an object lately, if the server tells the caller: when, of which type, and why.
    pub(crate) async fn events_of(&self, object: &Object) -> Vec<Value> {
        let namespace = Some(&*object.metadata.namespace).filter(|n| !n.is_empty());
        let url = self.kind_url(Kind::Event, namespace.or(Some(OF_LEDGER)));
        let selector = format!("involvedObject.uid={}", object.metadata.uid);
        let request = self.request(Method::GET, url);
        let list = self.answer(request.query(&[("fieldSelector", selector)]));
        let list = list.await.unwrap_or_default();
        let mut events = list["items"].as_array().cloned().unwrap_or_default();
        // Their times have whole seconds only.
        events
            .sort_by_key(|event| Revision::deserialize(&event["metadata"]["resourceVersion"]).ok());
        events
    }

    /// A request for something that is no object.
    pub(crate) fn to(&self, method: Method, path: &[&str]) -> RequestBuilder {
        self.request(method, below(self.base.clone(), path))
    }

    /// Sends such a request, and reads the answer.
    pub(crate) async fn ask<T: DeserializeOwned>(
        &self,
        request: RequestBuilder,
    ) -> Result<T, ClientError> {
        serde_json::from_value(self.answer(request).await?).map_err(|e| self.protocol(e))
    }

    /// Lists objects, page by page, all at one revision.
    pub(crate) async fn list(&self, kind: Kind, scope: &Scope) -> Result<Listing, ClientError> {
        self.list_as(kind, scope).await
    }

    /// The same in either form.
    pub(crate) async fn list_as<T: Item>(
        &self,
        kind: Kind,
        scope: &Scope,
    ) -> Result<Listing<T>, ClientError> {
        let url = self.kind_url(kind, scope.namespace.as_deref());
        let (mut items, mut next) = (Vec::new(), None);
        loop {
            let request = self
                .request(Method::GET, url.clone())
                .query(&[("limit", PAGE)])
                .query(&scope.query())
                .query(next.as_slice());
            let page = self.answer(T::ask(request)).await?;
            let text = |field| page["metadata"][field].as_str().unwrap_or_default();
            let [token, version] = ["continue", "resourceVersion"].map(|f| text(f).to_owned());
            items.extend(T::many(kind, page).map_err(|e| self.protocol(e))?);
            if token.is_empty() {
                items.retain(|item| scope.has_name_of(item.object()));
                return Ok(Listing { items, version });
            }
            next = Some(("continue", token));
        }
    }

    fn request(&self, method: Method, url: Url) -> RequestBuilder {
        self.http.request(method, url).timeout(ANSWER)
    }

    /// The URL of a kind, in one namespace if there is one.
    fn kind_url(&self, kind: Kind, namespace: Option<&str>) -> Url {
        let base = kind.api_path();
        let mut path = Vec::from_iter(base.split('/').filter(|segment| !segment.is_empty()));
        if let Some(namespace) = namespace.filter(|n| kind.namespaced() && !n.is_empty()) {
            path.extend(["namespaces", namespace]);
        }
        path.push(kind.plural());
        below(self.base.clone(), &path)
    }

    fn object_url(&self, key: &Key) -> Url {
        below(self.kind_url(key.kind, Some(&key.namespace)), &[&key.name])
    }

    /// Sends a request and reads the answer.
    async fn answer(&self, request: RequestBuilder) -> Result<Value, ClientError> {
        let (response, write) = self.send(request).await?;
        let body = response.bytes().await.map_err(|e| self.failed(&e, write))?;
        serde_json::from_slice(&body).map_err(|e| self.protocol(e))
    }

    /// Sends a request; an answer that is not a success is an error. Tells, too, whether the
    /// request may have changed something.
    async fn send(&self, request: RequestBuilder) -> Result<(Response, bool), ClientError> {
        let request = request.build().map_err(|e| self.failed(&e, false))?;
        let write = *request.method() != Method::GET;
        let failed = |e| self.failed(&e, write);
        let response = self
            .servers
            .execute(&self.http, request)
            .await
            .map_err(failed)?;
        let code = response.status().as_u16();
        self.warnings.add(response.headers());
        if response.status().is_success() {
            return Ok((response, write));
        }
        let text = response.text().await.map_err(failed)?;
        let Ok(status) = serde_json::from_str(&text) else {
            if text.starts_with(HTTPS_WANTED) {
                return Err(self.stranger("wants to know who asks"));
            }
            let start: String = text.trim().chars().take(200).collect();
            // Kubernetes throttles in plain text.
            if code == 429 {
                let message = format!("the server is busy; try again later (HTTP 429 {start})");
                return Err(ClientError::refusal(code, "TooManyRequests", message));
            }
            return Err(self.protocol(format!("HTTP {code} {start}")));
        };
        Err(ClientError::Status(Status { code, ..status }))
    }

    /// The typed form of an object.
    pub(crate) fn typed<S: ResourceSpec>(
        &self,
        object: &Object,
    ) -> Result<Resource<S>, ClientError> {
        Resource::from_object(object).map_err(|e| self.protocol(e))
    }

    fn read(&self, value: Value) -> Result<Object, ClientError> {
        Object::from_value(value).map_err(|e| self.protocol(e))
    }

    /// The server is there, and the two do not know each other.
    fn stranger(&self, reason: &str) -> ClientError {
        ClientError::Stranger {
            server: self.server(),
            reason: format!(
                "{reason}; ask its owner for a file to sign in with (`ipledger user create`), and give it with --kubeconfig. If \
                 you have one, the server may have been given another folder or name (`serve --access`, `--host`)"
            ),
        }
    }

    fn protocol(&self, reason: impl Display) -> ClientError {
        ClientError::Protocol {
            server: self.server(),
            reason: reason.to_string(),
        }
    }

    fn failed(&self, error: &reqwest::Error, write: bool) -> ClientError {
        let (server, reason) = (self.server(), innermost(error));
        if reason.contains("certificate") {
            let reason = format!("has a certificate that does not fit ({reason})");
            return self.stranger(&reason);
        }
        if error.is_connect() {
            ClientError::Unreachable { server, reason }
        } else {
            ClientError::Broken {
                server,
                reason,
                write,
            }
        }
    }
}

/// The URL with further segments.
fn below(mut url: Url, path: &[&str]) -> Url {
    if let Ok(mut segments) = url.path_segments_mut() {
        segments.pop_if_empty().extend(path);
    }
    url
}

impl Scope {
    /// One object.
    pub(crate) fn of(key: &Key) -> Scope {
        Scope {
            namespace: Some(key.namespace.clone()),
            name: Some(key.name.clone()),
            ..Scope::default()
        }
    }

    /// A server may not know field selectors; a name is cheap to look for here.
    fn has_name_of(&self, object: &Object) -> bool {
        let name = self.name.as_ref();
        name.is_none_or(|name| *name == object.metadata.name)
    }

    fn query(&self) -> Vec<(&'static str, String)> {
        let mut query = Vec::new();
        if let Some(labels) = &self.labels {
            query.push(("labelSelector", labels.clone()));
        }
        let mut fields = Vec::new();
        if let Some(name) = &self.name {
            fields.push(format!("metadata.name={name}"));
        }
        if let Some(claim) = &self.claim {
            fields.push(format!("spec.claimRef.namespace={}", claim.namespace));
            fields.push(format!("spec.claimRef.name={}", claim.name));
        }
        if let Some(class) = &self.class {
            fields.push(format!("spec.className={class}"));
        }
        if !fields.is_empty() {
            query.push(("fieldSelector", fields.join(",")));
        }
        query
    }
}
