//! The values of single cells, as people and tools write them.

use std::net::{Ipv4Addr, Ipv6Addr};

use ipledger_core::net::{Ip, IpRange, ParsedItem, RangeError};

use super::model::Source;

/// A spreadsheet runs a cell that begins with one of these, unless an apostrophe comes first.
pub(in crate::cli) const FORMULA: [char; 5] = ['=', '+', '-', '@', '\''];
/// What people and tools write for "nothing".
const NOTHING: [&str; 8] = ["-", "--", "–", "—", "n/a", "none", "null", "\\n"];

/// A cell on one line, without padding, invisible characters and the marks that keep a spreadsheet from converting it.
pub(super) fn clean(cell: &str) -> String {
    let cell = cell.replace(['\u{feff}', '\u{200b}', '\u{200e}', '\u{200f}'], "");
    let words = cell
        .split(|c: char| c.is_whitespace() || c.is_control())
        .filter(|word| !word.is_empty());
    let cell = words.collect::<Vec<_>>().join(" ");
    let quoted = cell
        .strip_prefix("=\"")
        .or(cell.strip_prefix('"'))
        .and_then(|rest| rest.strip_suffix('"'));
    let marked = cell
        .strip_prefix('\'')
        .filter(|rest| rest.starts_with(FORMULA) || looks_like_address(rest));
    match quoted.filter(|text| !text.contains('"')).or(marked) {
        Some(text) => text.to_owned(),
        None if NOTHING
            .iter()
            .any(|nothing| cell.eq_ignore_ascii_case(nothing)) =>
        {
            String::new()
        }
        None => cell,
    }
}

/// A title or keyword without case, spaces and punctuation.
pub(super) fn word(text: &str) -> String {
    text.chars()
        .filter(|c| c.is_alphanumeric())
        .flat_map(char::to_lowercase)
        .collect()
}

/// Whether the text is meant as an address, network or range, valid or not.
pub(super) fn looks_like_address(text: &str) -> bool {
    let first = text
        .split(['/', '-', '–'])
        .next()
        .unwrap_or_default()
        .trim();
    let is_octet = |part: &str| !part.is_empty() && part.bytes().all(|byte| byte.is_ascii_digit());
    first.split('.').count() == 4 && first.split('.').all(is_octet)
        || first.parse::<Ipv6Addr>().is_ok()
}

/// The addresses and networks in a text, also those in URLs, ranges and prose.
pub(super) fn addresses_in(text: &str) -> Vec<String> {
    let text = text.replace("://", " ");
    let words = text.split(|c: char| !c.is_ascii_hexdigit() && !".:/".contains(c));
    let words = words
        .flat_map(without_port)
        // A slash before a further address begins no prefix length.
        .flat_map(|word| {
            let is_list = word
                .split('/')
                .skip(1)
                .any(|next| looks_like_address(next) && prefix_length(next).is_none());
            word.split(move |c| c == '/' && is_list)
        })
        .map(|word| word.trim_matches(['.', '/']));
    words
        .filter(|word| looks_like_address(word))
        .map(str::to_owned)
        .collect()
}

/// Splits a word at its colons if it has an IPv4 address, beside which they set off a port or a label.
pub(super) fn without_port(word: &str) -> impl Iterator<Item = &str> {
    let is_v4 = word.trim_end_matches('.').contains('.');
    word.split(move |c: char| c == ':' && is_v4)
}

pub(super) fn is_yes(text: &str) -> bool {
    ["true", "yes", "1"].contains(&word(text).as_str())
}

/// Reads an address, a network, or a range with any kind of dash.
pub(super) fn range(text: &str) -> Result<ParsedItem, RangeError> {
    let ends: Vec<&str> = text.split(['-', '–', '—']).map(str::trim).collect();
    IpRange::parse(&ends.join("-"))
}

/// As [`range`], but `10.0.0.7/24` stands for its network.
pub(super) fn surrounding(text: &str) -> Result<ParsedItem, RangeError> {
    match range(text) {
        Err(RangeError::HostBits { network, .. }) => IpRange::parse(&network.to_string()),
        other => other,
    }
}

/// Reads an address with or without a prefix length or mask.
pub(super) fn host(text: &str) -> Result<Ip, String> {
    let ip = leading_host(text)?;
    match text.split_once('/') {
        Some((_, rest)) if prefix_length(rest).is_none() => Err(format!(
            "`{}` behind {ip} is not a netmask; write for example 24 or 255.255.255.0, and give each address a row of its own",
            rest.trim()
        )),
        _ => Ok(ip),
    }
}

/// Reads the address before the first slash. In prose, the path of a URL may follow.
pub(super) fn leading_host(text: &str) -> Result<Ip, String> {
    let address = text.split_once('/').map_or(text, |(address, _)| address);
    Ip::parse(address.trim()).map_err(|e| e.to_string())
}

/// The prefix length that `24`, `/24` or `255.255.255.0` stands for.
pub(super) fn prefix_length(mask: &str) -> Option<u32> {
    let mask = mask.trim_start_matches('/').trim();
    match mask.parse::<Ipv4Addr>().map(u32::from) {
        Ok(bits) => (bits.leading_ones() == bits.count_ones()).then_some(bits.count_ones()),
        Err(_) => mask.parse().ok(),
    }
}

/// The text with a prefix length behind it: its own, or else that of the mask, if there is one.
pub(super) fn with_mask(text: &str, mask: &str) -> Result<String, String> {
    let (address, mask) = text.split_once('/').unwrap_or((text, mask));
    match prefix_length(mask) {
        _ if mask.is_empty() || is_range(text) => Ok(text.to_owned()),
        Some(length) => Ok(format!("{}/{length}", address.trim())),
        None => Err(format!(
            "`{mask}` is not a netmask; write for example 24 or 255.255.255.0"
        )),
    }
}

pub(super) fn is_range(text: &str) -> bool {
    text.contains(['-', '–', '—']) && looks_like_address(text)
}

/// What a status means to the ledger.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Status {
    Active,
    Free,
    Reserved,
    /// Not free, and nothing that should get a claim.
    Withheld,
    /// A network that only groups others.
    Container,
}

impl Status {
    pub(super) fn of(text: &str, source: Source) -> Option<Status> {
        let word = word(text);
        // The API of phpIPAM gives tags by their numbers.
        let word = match (source, word.as_str()) {
            (Source::Phpipam, "1") => "offline",
            (Source::Phpipam, "2") => "used",
            (Source::Phpipam, "3") => "reserved",
            (Source::Phpipam, "4") => "dhcp",
            (_, word) => word,
        };
        Some(match word {
            "" | "active" | "used" | "inuse" | "assigned" | "allocated" | "static" | "online"
            | "bound" => Status::Active,
            "free" | "available" | "unused" | "unassigned" => Status::Free,
            "reserved" | "planned" | "offline" | "released" => Status::Reserved,
            "dhcp" | "slaac" | "deprecated" | "excluded" => Status::Withheld,
            "container" => Status::Container,
            _ => return None,
        })
    }
}
