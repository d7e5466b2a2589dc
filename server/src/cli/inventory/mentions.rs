//! Addresses and ranges in the other cells of a row, such as a management port or a DHCP pool. They are kept from claims.

use ipledger_core::net::IpRange;

use super::cells::{self, addresses_in, looks_like_address, word};

/// Words that say that a range is taken.
const POOL: [&str; 4] = ["dhcp", "pool", "dynamic", "reserved"];
/// Words that may stand between one of those and its range.
const FILLERS: [&str; 5] = ["-", "range", "is", "from", "von"];
/// Words between the ends of a range.
const LINKS: [&str; 5] = ["-", "to", "until", "through", "bis"];

/// Something that a cell names.
#[derive(Debug)]
pub(super) enum Mention {
    Range(IpRange),
    /// Usually an address. Anything else is reported as not imported.
    Text(String),
}

/// The addresses and ranges in a cell under this title. `own` is the address or network of its row.
pub(super) fn in_cell(title: &str, cell: &str, own: &str) -> Vec<Mention> {
    let (title, cell) = (word(title), cell.to_lowercase());
    let speaks_of_pool = is_pool(&title) || is_pool(&cell);
    if shows_what_is_free(&title) && !speaks_of_pool {
        return Vec::new();
    }
    let marks = ["-", "–", "—", "…", "...", "..", "~"];
    let spaced = marks
        .iter()
        .fold(cell.clone(), |text, mark| text.replace(mark, " - "));
    let words = spaced.split(|c: char| !c.is_alphanumeric() && !".:/-".contains(c));
    let words = Vec::from_iter(
        words
            .flat_map(cells::without_port)
            .filter(|word| !word.is_empty()),
    );
    let ranges =
        Vec::from_iter((0..words.len()).filter_map(|at| range_at(&words, at, &title, own)));

    let mut found = addresses_in(&spaced);
    found.retain(|text| {
        !cells::leading_host(text).is_ok_and(|ip| ranges.iter().any(|range| range.contains(ip)))
    });
    // All but the first address, the gateway and the last one: such a range only spells the network out.
    let network = cells::surrounding(own).ok().map(|item| item.range);
    let is_all = |range: &IpRange| {
        network.is_some_and(|all| {
            all.size() > 2 && all.common(range) == Some(*range) && all.size() - range.size() <= 3
        })
    };
    let taken = ranges
        .iter()
        .filter(|range| speaks_of_pool || !is_all(range));
    // Fewer digits are a flag or a count.
    if found.is_empty()
        && ranges.is_empty()
        && is_pool(&title)
        && cell.matches(char::is_numeric).count() > 3
    {
        found.push(cell);
    }
    found
        .into_iter()
        .map(Mention::Text)
        .chain(taken.copied().map(Mention::Range))
        .collect()
}

/// Whether two neighbouring columns hold the ends of a range. "Forwards to" and "Back end" end none.
pub(super) fn are_ends(left: &str, right: &str) -> bool {
    let (left, right) = (word(left), word(right));
    // Under one title for both, the right one has none.
    if is_pool(&left) && right.is_empty() {
        return true;
    }
    let pairs = [
        ("from", "to"),
        ("start", "end"),
        ("start", "stop"),
        ("begin", "end"),
        ("first", "last"),
        ("min", "max"),
        ("low", "high"),
        ("von", "bis"),
    ];
    let fits =
        |(start, end): &(&str, &str)| right == *end || left.contains(start) && right.contains(end);
    pairs.iter().any(fits)
}

fn is_pool(text: &str) -> bool {
    POOL.iter().any(|word| text.contains(word))
}

/// "Usable range" and "Next free IP" do; "Gateway (first usable)" does not.
fn shows_what_is_free(title: &str) -> bool {
    let others = [
        "first",
        "last",
        "next",
        "range",
        "addresses",
        "address",
        "hosts",
        "host",
        "ips",
        "ip",
    ];
    let rest = others
        .iter()
        .fold(title.to_owned(), |rest, word| rest.replace(word, ""));
    ["usable", "useable", "assignable", "free", "available"].contains(&rest.as_str())
}

/// The range that begins at this word. The less it looks like one, the more its surroundings must say so: "moved from A to B",
/// "10.0.0.9 - 24 ports" and "VLAN 10-20" are none.
fn range_at(words: &[&str], at: usize, title: &str, own: &str) -> Option<IpRange> {
    let (before, &[first, link, last, ref after @ ..]) = words.split_at(at) else {
        return None;
    };
    if !LINKS.contains(&link) || !first.contains(char::is_numeric) {
        return None;
    }
    let label = before.iter().rfind(|word| !FILLERS.contains(word));
    let is_announced = is_pool(label.unwrap_or(&title));
    let is_plain = match (
        looks_like_address(first),
        looks_like_address(last.trim_end_matches('.')),
    ) {
        (true, true) => link == "-" || label.is_none() || is_pool(title),
        (true, false) => {
            last.starts_with('.') || label.is_none() && after.is_empty() || is_pool(title)
        }
        (false, _) => first.starts_with('.'),
    };
    let first = completed(first, own).filter(|_| is_plain || is_announced)?;
    let last = completed(last, &first)?;
    Some(cells::range(&format!("{first}-{last}")).ok()?.range)
}

/// The whole address of an end such as `200`, `.200` or `.1.200`. Its other octets are those of `like`.
fn completed(end: &str, like: &str) -> Option<String> {
    let end = end.trim_matches('.');
    if let Ok(ip) = cells::leading_host(end) {
        return Some(ip.to_string());
    }
    let missing = 4_usize.checked_sub(end.split('.').count())?;
    Some(Vec::from_iter(like.split('.').take(missing).chain([end])).join("."))
}
