//! The folder beside a ledger that lets its owner in, and the note by which the owner's commands find it.

use std::fs;
use std::io::Write;
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr};
use std::os::unix::fs::{DirBuilderExt, MetadataExt, OpenOptionsExt, symlink};
use std::path::{Path, PathBuf};

use rcgen::KeyPair;
use rustls::pki_types::CertificateDer;
use rustls::pki_types::pem::PemObject;
use uuid::Uuid;

use super::{AccessError, credential, tls};
use crate::ledger::host_name;

/// The user that a folder stands for.
pub(super) const OWNER: &str = "owner";

const AUTHORITY: &str = "ca.crt";
const AUTHORITY_KEY: &str = "ca.key";
const TOKEN: &str = "token";
const KUBECONFIG: &str = "kubeconfig";

/// What is in the folder of a ledger. Only its owner can read it.
#[derive(Debug)]
pub(crate) struct Folder {
    path: PathBuf,
    authority: String,
    token: String,
    /// Whether the authority was made just now, so that nobody else trusts it yet.
    pub(super) is_new: bool,
    /// Whether the token was made just now in an old folder, so that the one before ends.
    pub(super) token_is_new: bool,
}

impl Folder {
    /// Reads the folder, or makes it. Whoever makes it at the same time makes the same one.
    pub(crate) fn open(path: &Path) -> Result<Folder, AccessError> {
        let is_new = !path.exists();
        if is_new {
            Folder::make(path)?;
        }
        let (authority, token) = (path.join(AUTHORITY), path.join(TOKEN));
        // Whoever has lost the token, or wants the old one to end, removes its file.
        let token_is_new = !is_new && authority.exists() && !token.exists();
        if token_is_new {
            write(&token, &credential::token()?)?;
        }
        for secret in [&path.join(AUTHORITY_KEY), &token] {
            let mode = fs::metadata(secret)
                .map_err(|e| AccessError::file(secret, e))?
                .mode();
            if mode & 0o007 != 0 {
                let folder = path.display();
                let reason = format!("everybody can read it; run: chmod -R go= {folder}");
                return Err(AccessError::file(secret, reason));
            }
        }
        let found = Folder {
            authority: read(&authority)?,
            token: read(&token)?.trim().to_owned(),
            path: path.to_owned(),
            is_new,
            token_is_new,
        };
        let wrong = |file: &Path, what: &str| {
            let advice = "restore it from a backup, or remove it to get a new one";
            AccessError::file(file, format!("it is no {what}; {advice}"))
        };
        if !credential::is_token(&found.token) {
            return Err(wrong(&token, "token of ipledger"));
        }
        if CertificateDer::from_pem_slice(found.authority.as_bytes()).is_err() {
            return Err(wrong(&authority, "certificate in PEM form"));
        }
        Ok(found)
    }

    /// The folder appears as a whole, under its name.
    fn make(path: &Path) -> Result<(), AccessError> {
        let (authority, key) = tls::new_authority()?;
        let new = PathBuf::from(format!("{}.{}", path.display(), Uuid::new_v4()));
        let mut folder = fs::DirBuilder::new();
        folder.recursive(true).mode(0o700);
        folder
            .create(&new)
            .map_err(|e| AccessError::file(&new, e))?;
        write(&new.join(AUTHORITY), &authority)?;
        write(&new.join(AUTHORITY_KEY), &key)?;
        write(&new.join(TOKEN), &credential::token()?)?;
        let moved = fs::rename(&new, path);
        if moved.is_err() {
            // Somebody else was quicker.
            let _ = fs::remove_dir_all(&new);
        }
        match moved {
            Err(e) if !path.join(AUTHORITY).exists() => Err(AccessError::file(path, e)),
            _ => Ok(()),
        }
    }

    /// Where the folder is.
    pub(crate) fn path(&self) -> &Path {
        &self.path
    }

    /// The certificate of the authority, in PEM form.
    pub(crate) fn authority(&self) -> &str {
        &self.authority
    }

    /// The token of the owner.
    pub(super) fn token(&self) -> &str {
        &self.token
    }

    pub(super) fn authority_key(&self) -> Result<KeyPair, AccessError> {
        let path = self.path.join(AUTHORITY_KEY);
        KeyPair::from_pem(&read(&path)?).map_err(|e| {
            let reason =
                format!("it is no private key in PEM form ({e}); restore it from a backup");
            AccessError::file(&path, reason)
        })
    }

    /// What the owner's commands sign in with.
    pub(crate) fn kubeconfig(&self) -> PathBuf {
        self.path.join(KUBECONFIG)
    }

    /// Writes what the owner's commands sign in with, and a note of it for those that are given nothing.
    pub(super) fn write_kubeconfig(&self, listen: SocketAddr) -> Result<(), AccessError> {
        let server = url(&near(listen).to_string(), listen.port());
        let secret = Secret::Token(self.token.clone());
        let text = kubeconfig(&server, &self.authority, OWNER, None, &secret);
        write(&self.kubeconfig(), &text)?;
        note(listen, Some(&self.kubeconfig()));
        Ok(())
    }
}

/// What a user signs in with.
pub(crate) enum Secret {
    /// A token.
    Token(String),
    /// A certificate and its key, in PEM form.
    Certificate(String, String),
    /// A file beside the kubeconfig, with a token.
    File(&'static str),
}

/// A kubeconfig for one user of one server, as JSON, which is YAML as well.
pub(crate) fn kubeconfig(
    server: &str,
    authority: &str,
    user: &str,
    namespace: Option<&str>,
    secret: &Secret,
) -> String {
    let secret = match secret {
        Secret::Token(token) => serde_json::json!({"token": token}),
        Secret::File(name) => serde_json::json!({"tokenFile": name}),
        Secret::Certificate(certificate, key) => serde_json::json!({
            "client-certificate-data": base64(certificate), "client-key-data": base64(key),
        }),
    };
    let config = serde_json::json!({
        "apiVersion": "v1", "kind": "Config", "current-context": "ipledger",
        "clusters": [{"name": "ipledger", "cluster":
            {"server": server, "certificate-authority-data": base64(authority)}}],
        "users": [{"name": user, "user": secret}],
        "contexts": [{"name": "ipledger", "context":
            {"cluster": "ipledger", "user": user, "namespace": namespace.unwrap_or("default")}}],
    });
    format!("{config:#}\n")
}

fn base64(text: &str) -> String {
    use base64::Engine;
    base64::engine::general_purpose::STANDARD.encode(text)
}

/// The address by which programs on the same machine reach a server that listens there.
fn near(listen: SocketAddr) -> IpAddr {
    match listen.ip() {
        ip if !ip.is_unspecified() => ip,
        IpAddr::V4(_) => Ipv4Addr::LOCALHOST.into(),
        IpAddr::V6(_) => Ipv6Addr::LOCALHOST.into(),
    }
}

/// How others reach a server that listens there, if nobody says it: the first one is told to them.
pub(super) fn reachable(listen: SocketAddr) -> Vec<String> {
    if !listen.ip().is_unspecified() {
        return vec![listen.ip().to_string()];
    }
    let all = if_addrs::get_if_addrs().unwrap_or_default();
    let mut all: Vec<IpAddr> = all.iter().map(if_addrs::Interface::ip).collect();
    all.retain(|ip| !ip.is_loopback() && !is_link_local(*ip));
    // IPv4 first, which everybody can write.
    all.sort();
    let all = all.iter().map(IpAddr::to_string);
    all.chain([host_name()]).collect()
}

/// Whether an address means something only together with an interface.
fn is_link_local(ip: IpAddr) -> bool {
    match ip {
        IpAddr::V4(ip) => ip.is_link_local(),
        IpAddr::V6(ip) => ip.is_unicast_link_local(),
    }
}

/// The URL of a server on this host.
pub(super) fn url(host: &str, port: u16) -> String {
    match host.parse::<Ipv6Addr>() {
        Ok(ip) => format!("https://[{ip}]:{port}"),
        Err(_) => format!("https://{host}:{port}"),
    }
}

/// Notes for the commands of this user how the server that listens there is asked; nothing if anybody may ask it. Without a
/// home, nothing is noted, and commands have to be told.
pub(crate) fn note(listen: SocketAddr, kubeconfig: Option<&Path>) {
    let address = SocketAddr::new(near(listen), listen.port());
    let Some(note) = notes().map(|notes| notes.join(address.to_string())) else {
        if let Some(kubeconfig) = kubeconfig {
            tracing::warn!(
                "there is no HOME; commands have to be told: --kubeconfig {}",
                kubeconfig.display()
            );
        }
        return;
    };
    // Whoever listens there now has written the last note of it.
    let _ = fs::remove_file(&note);
    let Some(kubeconfig) = kubeconfig.and_then(|file| std::path::absolute(file).ok()) else {
        return;
    };
    let mut folder = fs::DirBuilder::new();
    folder.recursive(true).mode(0o700);
    let made = note.parent().map_or(Ok(()), |parent| folder.create(parent));
    if let Err(error) = made.and_then(|()| symlink(&kubeconfig, &note)) {
        tracing::warn!(
            "{}: {error}; commands have to be told: --kubeconfig {}",
            note.display(),
            kubeconfig.display()
        );
    }
}

/// A server of this user: where it listens, and with what it is asked. The one that listens there (`HOST:PORT`), or else one on
/// that port: a server under a name of its own shows by its certificate that it is the same. Without an address, the one on
/// the usual port, or else the one that was started last.
pub(crate) fn known_server(address: Option<&str>) -> Option<(SocketAddr, PathBuf)> {
    let mut known = Vec::new();
    for entry in fs::read_dir(notes()?).ok()?.flatten() {
        let name = entry.file_name().to_string_lossy().parse::<SocketAddr>();
        if let (Ok(listens), Ok(kubeconfig)) = (name, fs::read_link(entry.path())) {
            let since = entry.metadata().and_then(|note| note.modified()).ok();
            known.push((since, listens, kubeconfig));
        }
    }
    known.sort();
    let find = |fits: &dyn Fn(SocketAddr) -> bool| known.iter().rev().find(|one| fits(one.1));
    let found = match address {
        None => find(&|listens| listens == USUAL).or(known.last()),
        Some(address) => {
            let address = address.replace("localhost", "127.0.0.1");
            let port = address.rsplit_once(':')?.1.parse().ok();
            let exact = address.parse::<SocketAddr>().ok();
            let exact = find(&|listens| Some(listens) == exact);
            exact.or_else(|| find(&|listens| Some(listens.port()) == port))
        }
    };
    found.map(|(_, listens, kubeconfig)| (*listens, kubeconfig.clone()))
}

/// Where a server listens that is not told where.
const USUAL: SocketAddr = SocketAddr::new(IpAddr::V4(Ipv4Addr::LOCALHOST), 7440);

fn notes() -> Option<PathBuf> {
    let given = |name| std::env::var_os(name).filter(|value| !value.is_empty());
    let state = given("XDG_STATE_HOME").map(PathBuf::from);
    let state = state.or_else(|| Some(PathBuf::from(given("HOME")?).join(".local/state")))?;
    Some(state.join("ipledger"))
}

fn read(path: &Path) -> Result<String, AccessError> {
    fs::read_to_string(path).map_err(|e| AccessError::file(path, e))
}

/// Writes a file for its owner alone, as a whole.
fn write(path: &Path, text: &str) -> Result<(), AccessError> {
    let new = PathBuf::from(format!("{}.{}", path.display(), Uuid::new_v4()));
    let written = (|| {
        let mut options = fs::OpenOptions::new();
        let mut file = options
            .write(true)
            .create_new(true)
            .mode(0o600)
            .open(&new)?;
        file.write_all(text.as_bytes())?;
        file.sync_all()?;
        fs::rename(&new, path)
    })();
    if written.is_err() {
        let _ = fs::remove_file(&new);
    }
    written.map_err(|e| AccessError::file(path, e))
}

#[cfg(test)]
mod tests {
    use std::os::unix::fs::PermissionsExt;

    use super::*;

    #[test]
    fn what_is_made_is_found_again_and_is_for_its_owner_alone() {
        let parent = tempfile::tempdir().unwrap();
        let path = parent.path().join("ledger.access");
        let made = Folder::open(&path).unwrap();
        let found = Folder::open(&path).unwrap();
        assert_eq!(made.token, found.token);
        assert_eq!(made.authority, found.authority);
        let mode = |path: &Path| fs::metadata(path).unwrap().permissions().mode() & 0o777;
        assert_eq!(mode(&path), 0o700);
        assert_eq!(mode(&path.join(AUTHORITY_KEY)), 0o600);
        assert_eq!(mode(&path.join(TOKEN)), 0o600);
        assert_eq!(fs::read_dir(parent.path()).unwrap().count(), 1);
    }

    #[test]
    fn a_token_whose_file_was_removed_is_replaced() {
        let parent = tempfile::tempdir().unwrap();
        let path = parent.path().join("ledger.access");
        let before = Folder::open(&path).unwrap().token;
        fs::remove_file(path.join(TOKEN)).unwrap();
        assert_ne!(Folder::open(&path).unwrap().token, before);
    }

    #[test]
    fn a_folder_that_is_damaged_or_open_to_all_is_refused_by_the_name_of_the_file() {
        let parent = tempfile::tempdir().unwrap();
        let path = parent.path().join("ledger.access");
        Folder::open(&path).unwrap();
        let said = || Folder::open(&path).unwrap_err().to_string();
        let token = fs::read(path.join(TOKEN)).unwrap();
        for (file, word) in [(TOKEN, "no token"), (AUTHORITY, "no certificate")] {
            let before = fs::read(path.join(file)).unwrap();
            for text in ["", "hello"] {
                fs::write(path.join(file), text).unwrap();
                assert!(said().contains(word) && said().contains(file), "{}", said());
            }
            fs::write(path.join(file), before).unwrap();
        }
        let open = fs::Permissions::from_mode(0o644);
        fs::set_permissions(path.join(TOKEN), open).unwrap();
        assert!(said().contains("chmod -R go="), "{}", said());
        fs::remove_file(path.join(TOKEN)).unwrap();
        assert_ne!(Folder::open(&path).unwrap().token.as_bytes(), token);
        fs::remove_file(path.join(AUTHORITY)).unwrap();
        assert!(said().contains(AUTHORITY), "{}", said());
    }

    #[test]
    fn a_server_on_every_address_is_reached_on_this_machine_by_loopback() {
        for (listen, expected) in [
            ("0.0.0.0:7440", "127.0.0.1"),
            ("[::]:7440", "::1"),
            ("192.0.2.1:7440", "192.0.2.1"),
        ] {
            assert_eq!(near(listen.parse().unwrap()).to_string(), expected);
        }
        assert_eq!(url("2001:db8::1", 1), "https://[2001:db8::1]:1");
        assert_eq!(url("ledger.example", 1), "https://ledger.example:1");
    }
}
