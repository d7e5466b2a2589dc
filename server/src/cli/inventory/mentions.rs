//! Addresses and ranges in the other cells of a row, such as a management port or a DHCP pool. They are kept from claims.

use std::collections::BTreeMap;

use super::cells::{RANGE_WORDS, addresses_in, dashed, looks_like_address};
use super::sheets::Row;

/// Words of a title whose column only spells the network out, or names its free part.
const NOT_TAKEN: [&str; 5] = ["usable", "useable", "assignable", "free", "available"];

/// The addresses and ranges that the cell at this position names. `own` is the address or network of the row.
pub(super) fn in_cell(
    row: &Row,
    position: usize,
    titles: &BTreeMap<usize, String>,
    own: &str,
) -> Vec<String> {
    let text = |of: &BTreeMap<usize, String>, at: usize| of.get(&at).cloned().unwrap_or_default();
    let (title, mut cell) = (text(titles, position), text(&row.cells, position));
    if has_word(&title, &NOT_TAKEN) && !has_word(&title, &["dhcp", "not"]) {
        return Vec::new();
    }
    let mut found = addresses_in(&cell);
    if let Some(left) = position.checked_sub(1)
        && ends_a_range(&text(titles, left), &title)
    {
        cell = format!("{}-{cell}", text(&row.cells, left));
        found.extend(addresses_in(&cell));
    }
    // Without a dot or a word that says so, `10-20` may be ports or rack units.
    let is_range = has_word(&title, &["dhcp"]) || has_word(&cell, &["dhcp"]);
    let may_be_range = is_range || has_word(&title, &RANGE_WORDS) || has_word(&cell, &RANGE_WORDS);
    let cell = dashed(&cell);
    let words = cell.split(|c: char| !c.is_alphanumeric() && !".-".contains(c));
    let short = words.filter(|word| is_range || (may_be_range && word.starts_with('.')));
    found.extend(short.filter_map(|word| completed(word, own)));
    // "10.0.0.9 - 24 ports" is no range either.
    let whole = |text: String| {
        with_whole_end(&text)
            .filter(|_| may_be_range || text == cell)
            .unwrap_or(text)
    };
    found.into_iter().map(whole).collect()
}

fn has_word(text: &str, words: &[&str]) -> bool {
    let mut all = text.split(|c: char| !c.is_alphabetic());
    all.any(|word| words.contains(&word.to_lowercase().as_str()))
}

/// "Forwards to" and "Back end" end no range.
fn ends_a_range(left: &str, title: &str) -> bool {
    let ends = ["to", "end", "last", "until", "bis"];
    ends.contains(&title.to_lowercase().as_str())
        || has_word(title, &ends) && has_word(left, &["from", "start", "first", "begin", "von"])
}

/// The address with its last one or two octets replaced.
fn replace_end(address: &str, end: &str) -> Option<String> {
    let end: Vec<&str> = end.trim_matches('.').split('.').collect();
    let fits = end.len() <= 2 && end.iter().all(|octet| octet.parse::<u8>().is_ok());
    (fits && address.contains('.') && looks_like_address(address)).then(|| {
        let start = address.split('.').take(4 - end.len());
        start.chain(end).collect::<Vec<_>>().join(".")
    })
}

/// Spells `10.0.0.100-200` out.
fn with_whole_end(range: &str) -> Option<String> {
    let (first, last) = range.split_once('-')?;
    Some(format!("{first}-{}", replace_end(first, last)?))
}

/// Spells `.100-.200` out.
fn completed(range: &str, own: &str) -> Option<String> {
    let (first, last) = range.split_once('-')?;
    with_whole_end(&format!("{}-{last}", replace_end(own, first)?))
}
