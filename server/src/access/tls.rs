//! Certificates. The authority of a ledger signs the certificate of each of its servers, which is made anew at each start and
//! is never on a disk, and those of users who want one.

use std::net::SocketAddr;
use std::sync::Arc;

use rcgen::{
    BasicConstraints, Certificate, CertificateParams, DnType, ExtendedKeyUsagePurpose, IsCa,
    Issuer, KeyPair, KeyUsagePurpose,
};
use rustls::pki_types::{CertificateDer, PrivateKeyDer, PrivatePkcs8KeyDer, pem::PemObject};
use rustls::server::WebPkiClientVerifier;
use rustls::{RootCertStore, ServerConfig};
use tokio_rustls::TlsAcceptor;

use super::{AccessError, Folder, folder};
use crate::ledger::host_name;

/// Makes the certificate of an authority and its key, in PEM form.
pub(super) fn new_authority() -> Result<(String, String), AccessError> {
    let key = KeyPair::generate().map_err(failed)?;
    let certificate = authority().self_signed(&key).map_err(failed)?;
    Ok((certificate.pem(), key.serialize_pem()))
}

fn authority() -> CertificateParams {
    let mut params = named("ipledger");
    params.is_ca = IsCa::Ca(BasicConstraints::Constrained(0));
    params.key_usages = vec![KeyUsagePurpose::KeyCertSign, KeyUsagePurpose::CrlSign];
    params
}

fn named(name: &str) -> CertificateParams {
    let mut params = CertificateParams::default();
    params.distinguished_name = rcgen::DistinguishedName::new();
    params.distinguished_name.push(DnType::CommonName, name);
    params
}

fn failed(error: impl std::fmt::Display) -> AccessError {
    AccessError::Certificate(error.to_string())
}

/// What speaks TLS for a server that listens there and is also reached under these names.
pub(super) fn acceptor(
    folder: &Folder,
    listen: SocketAddr,
    hosts: &[String],
) -> Result<TlsAcceptor, AccessError> {
    let mut names = ["localhost", "127.0.0.1", "::1"]
        .map(str::to_owned)
        .to_vec();
    names.push(host_name());
    names.extend(folder::reachable(listen));
    names.extend(hosts.iter().cloned());
    names.sort_unstable();
    names.dedup();
    let mut params = CertificateParams::new(names).map_err(failed)?;
    params.distinguished_name = named("ipledger server").distinguished_name;
    params.extended_key_usages = vec![ExtendedKeyUsagePurpose::ServerAuth];
    // Strict verifiers, such as Python since 3.13, refuse a certificate without it.
    params.use_authority_key_identifier_extension = true;
    let (certificate, key) = sign(folder, &params)?;

    let provider = Arc::new(rustls::crypto::ring::default_provider());
    let mut roots = RootCertStore::empty();
    let root = CertificateDer::from_pem_slice(folder.authority().as_bytes()).map_err(failed)?;
    roots.add(root).map_err(failed)?;
    let clients =
        WebPkiClientVerifier::builder_with_provider(Arc::new(roots), Arc::clone(&provider));
    let clients = clients.allow_unauthenticated().build().map_err(failed)?;
    let key = PrivateKeyDer::from(PrivatePkcs8KeyDer::from(key.serialize_der()));
    let mut config = ServerConfig::builder_with_provider(provider)
        .with_safe_default_protocol_versions()
        .map_err(failed)?
        .with_client_cert_verifier(clients)
        .with_single_cert(vec![certificate.der().clone()], key)
        .map_err(failed)?;
    config.alpn_protocols = vec![b"http/1.1".to_vec()];
    Ok(TlsAcceptor::from(Arc::new(config)))
}

/// Makes a certificate for a user. How long it counts says the user's record.
pub(super) fn of_client(
    folder: &Folder,
    user: &str,
) -> Result<(Certificate, KeyPair), AccessError> {
    let mut params = named(user);
    params.extended_key_usages = vec![ExtendedKeyUsagePurpose::ClientAuth];
    sign(folder, &params)
}

fn sign(
    folder: &Folder,
    params: &CertificateParams,
) -> Result<(Certificate, KeyPair), AccessError> {
    let authority = Issuer::new(authority(), folder.authority_key()?);
    let key = KeyPair::generate().map_err(failed)?;
    let certificate = params.signed_by(&key, &authority).map_err(failed)?;
    Ok((certificate, key))
}
