//! One address: how it is read, written and named.

use std::fmt;
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr};
use std::str::FromStr;

use super::shown;
use super::special::SpecialBlock;

/// One address family. Ordered IPv4 first, which is the order in which both families of a claim are handled.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Family {
    /// IPv4, 32 bits.
    V4,
    /// IPv6, 128 bits.
    V6,
}

impl Family {
    /// Both families, IPv4 first.
    pub const ALL: [Self; 2] = [Self::V4, Self::V6];

    /// Width of an address in bits: 32 or 128.
    pub const fn bits(self) -> u8 {
        match self {
            Self::V4 => 32,
            Self::V6 => 128,
        }
    }

    /// The family of a standard-library address.
    pub(super) const fn of(address: &IpAddr) -> Self {
        match address {
            IpAddr::V4(_) => Self::V4,
            IpAddr::V6(_) => Self::V6,
        }
    }
}

/// `IPv4` or `IPv6`, the spelling of `spec.family`.
impl fmt::Display for Family {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::V4 => "IPv4",
            Self::V6 => "IPv6",
        })
    }
}

/// Why a text is not an address that the ledger accepts, and what to write instead. Positions count characters from 1.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("{0}")]
pub struct AddressError(String);

impl AddressError {
    fn new(text: &str, problem: impl fmt::Display) -> AddressError {
        AddressError(format!("{:?} {problem}", shown(text)))
    }
}

/// A valid unicast address as the ledger accepts it (rule one-ip-one-name).
///
/// Never one of [`SpecialBlock`]. Ordered IPv4 before IPv6, then numerically. Printed in canonical form: dotted
/// decimal, or RFC 5952 (lower case, longest run of zeros shortened).
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Ip(IpAddr);

impl Ip {
    /// Reads one address in any legal spelling (`2001:DB8:0::1` is accepted and becomes `2001:db8::1`).
    ///
    /// # Errors
    ///
    /// [`AddressError`], saying what is wrong, where and what to write instead: text that is no address, an octet with
    /// a leading zero (read as octal by some software, as decimal by other), a zone, brackets, a port, a prefix
    /// length, or an address of a [`SpecialBlock`].
    pub fn parse(text: &str) -> Result<Self, AddressError> {
        let address = read_spelling(text)?;
        let number = number_of(&address);
        match SpecialBlock::overlapping(Family::of(&address), number, number) {
            Some(block) => Err(AddressError::new(text, format!("is {block}"))),
            None => Ok(Self(address)),
        }
    }

    /// Reads one address that must be spelled in its canonical form, as `spec.address` asks on creation.
    ///
    /// # Errors
    ///
    /// Those of [`Ip::parse`], and another spelling; the message names the canonical one.
    pub fn parse_canonical(text: &str) -> Result<Self, AddressError> {
        let ip = Self::parse(text)?;
        if ip.to_string() == text {
            return Ok(ip);
        }
        let problem = format!("is not spelled canonically: the canonical form is {ip}");
        Err(AddressError::new(text, problem))
    }

    /// The address's family.
    pub const fn family(self) -> Family {
        Family::of(&self.0)
    }

    /// The address as a number: below 2^32 for IPv4, below 2^128 for IPv6.
    pub fn number(self) -> u128 {
        number_of(&self.0)
    }

    /// The address of `family` with this number; `None` if the number is outside the family's space or belongs to a
    /// [`SpecialBlock`].
    pub fn from_number(family: Family, number: u128) -> Option<Self> {
        if SpecialBlock::overlapping(family, number, number).is_some() {
            return None;
        }
        address_of(family, number).map(Self)
    }

    /// The name of the address's object: `ip-` and the canonical form with `.` and `:` turned into `-`, and `0`
    /// appended if that ends in `-` (`ip-203-0-113-7`, `ip-2001-db8--7`, `ip-2001-db8--0`).
    ///
    /// Always a DNS label (at most 42 of 63 characters), and different for different addresses: four groups without
    /// an empty one are IPv4, an IPv6 form has eight groups or an empty one, and the canonical form never writes the
    /// `0` that is appended here.
    pub fn object_name(self) -> String {
        if let IpAddr::V4(v4) = self.0 {
            let [a, b, c, d] = v4.octets();
            return format!("ip-{a}-{b}-{c}-{d}");
        }
        let mut name = format!("ip-{}", self.0).replace(':', "-");
        if name.ends_with('-') {
            name.push('0');
        }
        name
    }

    /// Whether the object of this address has this name.
    pub fn is_named(self, name: &str) -> bool {
        let IpAddr::V4(v4) = self.0 else {
            return self.object_name() == name;
        };
        // There may be a million of them, and each is looked at several times.
        let start = name.as_bytes().strip_prefix(b"ip");
        let end = v4.octets().into_iter().fold(start, |rest, octet| {
            let digits = [octet / 100, octet / 10 % 10, octet % 10].map(|digit| b'0' + digit);
            let zeros = usize::from(octet < 100) + usize::from(octet < 10);
            rest?.strip_prefix(b"-")?.strip_prefix(&digits[zeros..])
        });
        end.is_some_and(<[u8]>::is_empty)
    }

    /// The address whose object has this name: the reverse of [`Ip::object_name`]. `None` for any other name.
    pub fn from_object_name(name: &str) -> Option<Self> {
        let rest = name.strip_prefix("ip-")?;
        let read = |separator| Self::parse(&rest.replace('-', separator)).ok();
        let ip = read(".").or_else(|| read(":"))?;
        (ip.object_name() == name).then_some(ip)
    }

    /// The address as the standard library's type.
    pub const fn addr(self) -> IpAddr {
        self.0
    }
}

impl fmt::Display for Ip {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Display::fmt(&self.0, f)
    }
}

/// Same as [`Ip::parse`]: strict about validity, lenient about spelling.
impl FromStr for Ip {
    type Err = AddressError;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        Self::parse(text)
    }
}

/// Reads the spelling alone: the result may still belong to a [`SpecialBlock`], as the network of `0.0.0.0/0` does.
pub(super) fn read_spelling(text: &str) -> Result<IpAddr, AddressError> {
    if text.is_empty() {
        let advice = "write an IPv4 or IPv6 address, such as 192.0.2.10 or 2001:db8::10";
        return Err(AddressError(format!("the address is empty: {advice}")));
    }
    text.parse()
        .map_err(|_| AddressError::new(text, diagnose(text)))
}

/// Signs that a text is something else than one address, the most telling first.
const SIGNS: [(&str, &str); 5] = [
    (",", "has a comma: write one address only"),
    (
        "://",
        "is a URL: write only the address, without scheme, port and path",
    ),
    (
        "/",
        "has a prefix length: write only the address, without \"/\" and what follows",
    ),
    (
        "%",
        "has a zone id: write only the address, without \"%\" and what follows",
    ),
    ("-", "has a dash: write one address, not a range"),
];

/// What is wrong with a text that the parser refused.
fn diagnose(text: &str) -> String {
    if let Some((position, character)) = (1..).zip(text.chars()).find(|(_, c)| !c.is_ascii()) {
        return format!(
            "has {character:?} at position {position}, which is not ASCII: type it again with plain \
             digits, letters, dots and colons"
        );
    }
    // Before white space: a range with blanks around its dash is reported as a range.
    if let Some((_, problem)) = SIGNS.iter().find(|(sign, _)| text.contains(sign)) {
        return (*problem).to_owned();
    }
    if let Some(index) = text.find(|c: char| c.is_ascii_whitespace()) {
        return format!("has white space at position {}: remove it", index + 1);
    }
    if text.contains(['[', ']']) {
        return "has brackets: write only the address, without \"[\" and \"]\"".to_owned();
    }
    if let Some((host, port)) = text.split_once(':')
        && let Ok(address) = host.parse::<Ipv4Addr>()
        && port.bytes().all(|b| b.is_ascii_digit())
    {
        return format!("has a port: write {address}");
    }
    let octets = || text.split('.');
    if octets().count() == 4
        && octets().all(is_decimal)
        && let Some(index) = octets().position(has_leading_zero)
    {
        return format!(
            "has a leading zero in octet {}, which some software reads as octal: write the octet in \
             decimal without it",
            index + 1
        );
    }
    "is not an address: write four decimal octets (192.0.2.10) or an IPv6 address (2001:db8::10)"
        .to_owned()
}

pub(super) fn is_decimal(text: &str) -> bool {
    !text.is_empty() && text.bytes().all(|b| b.is_ascii_digit())
}

pub(super) fn has_leading_zero(number: &str) -> bool {
    number.len() > 1 && number.starts_with('0')
}

/// The address as a number in its family's space.
pub(super) fn number_of(address: &IpAddr) -> u128 {
    match address {
        IpAddr::V4(v4) => u128::from(u32::from(*v4)),
        IpAddr::V6(v6) => u128::from(*v6),
    }
}

/// The reverse of [`number_of`]; `None` outside the family's space.
pub(super) fn address_of(family: Family, number: u128) -> Option<IpAddr> {
    match family {
        Family::V4 => u32::try_from(number)
            .ok()
            .map(|bits| IpAddr::V4(Ipv4Addr::from(bits))),
        Family::V6 => Some(IpAddr::V6(Ipv6Addr::from(number))),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn name(text: &str) -> String {
        Ip::parse(text).unwrap().object_name()
    }

    #[test]
    fn object_names_are_those_of_the_contract() {
        assert_eq!(name("203.0.113.7"), "ip-203-0-113-7");
        assert_eq!(name("2001:db8::7"), "ip-2001-db8--7");
        assert_eq!(name("2001:db8::"), "ip-2001-db8--0");
        assert_eq!(name("1::"), "ip-1--0");
        assert_eq!(name("1:2:3:4:5:6:7::"), "ip-1-2-3-4-5-6-7-0");
    }

    #[test]
    fn an_object_name_leads_back_to_its_address() {
        for text in [
            "203.0.113.7",
            "2001:db8::7",
            "2001:db8::",
            "1::",
            "1:2:3:4:5:6:7::",
            "fe80::1:0",
        ] {
            let ip = Ip::parse(text).unwrap();
            assert_eq!(Ip::from_object_name(&ip.object_name()), Some(ip), "{text}");
            assert!(ip.is_named(&ip.object_name()), "{text}");
            for more in ["0", "-", "-1", "x"] {
                assert!(
                    !ip.is_named(&format!("{}{more}", ip.object_name())),
                    "{text}{more}"
                );
            }
        }
        assert!(!Ip::parse("10.0.0.7").unwrap().is_named("ip-10-0-0-07"));
        for name in [
            "ip-",
            "ip-203-0-113",
            "ip-203-0-113-007",
            "ip-2001-db8--07",
            "ip-2001-db8-0-0-0-0-0-7",
            "203-0-113-7",
            "ip-127-0-0-1",
            "ip-web",
        ] {
            assert_eq!(Ip::from_object_name(name), None, "{name}");
        }
    }

    #[test]
    fn every_spelling_of_one_address_is_one_address() {
        let spellings = ["2001:db8::1", "2001:DB8:0:0:0:0:0:1", "2001:0db8::0001"];
        for spelling in spellings {
            assert_eq!(Ip::parse(spelling).unwrap().to_string(), "2001:db8::1");
            assert_eq!(spelling.parse::<Ip>(), Ip::parse("2001:db8::1"));
        }
    }

    #[test]
    fn the_canonical_reader_refuses_another_spelling_and_gives_the_canonical_one() {
        assert!(Ip::parse_canonical("64:ff9b::a00:1").is_ok());
        let error = Ip::parse_canonical("64:ff9b::10.0.0.1").unwrap_err();
        assert!(
            error
                .to_string()
                .ends_with("canonical form is 64:ff9b::a00:1")
        );
    }

    #[test]
    fn ipv4_sorts_before_ipv6_and_each_family_numerically() {
        let mut ips = ["2001:db8::1", "9.0.0.1", "::2", "10.0.0.1"].map(|t| Ip::parse(t).unwrap());
        ips.sort();
        assert_eq!(
            ips.map(|ip| ip.to_string()),
            ["9.0.0.1", "10.0.0.1", "::2", "2001:db8::1"]
        );
    }

    #[test]
    fn each_refused_kind_names_itself_and_the_remedy() {
        let cases = [
            ("", "is empty"),
            (" ", "white space at position 1"),
            ("10.0.0.1\n", "white space at position 9"),
            ("10.0.0.1\u{a0}", "not ASCII"),
            ("10.0.0.1:80", "port: write 10.0.0.1"),
            ("[2001:db8::1]:80", "brackets"),
            ("010.0.0.1", "leading zero in octet 1"),
            ("10.0.0.007", "leading zero in octet 4"),
            ("fe80::1%eth-0", "zone id"),
            ("10.0.0.1 - 10.0.0.9", "not a range"),
            ("10.0.0.0/24", "prefix length"),
            ("http://10.0.0.1/", "URL"),
            ("0.1.2.3", "this network"),
            ("127.9.9.9", "loopback"),
            ("239.255.255.255", "multicast"),
            ("::ffff:10.0.0.1", "IPv4-mapped"),
            ("::ffff:0:0", "without ::ffff:"),
            ("10.1", "four decimal octets"),
        ];
        for (text, phrase) in cases {
            let message = Ip::parse(text).unwrap_err().to_string();
            assert!(message.contains(phrase), "{text:?}: {message}");
        }
    }

    #[test]
    fn unusual_unicast_addresses_are_accepted() {
        for text in [
            "240.0.0.1",
            "255.255.255.254",
            "169.254.0.1",
            "fe80::1",
            "::2",
        ] {
            assert!(Ip::parse_canonical(text).is_ok(), "{text}");
        }
    }

    #[test]
    fn an_error_repeats_only_the_beginning_of_a_huge_text() {
        let message = Ip::parse(&"1".repeat(1_000_000)).unwrap_err().to_string();
        assert!(message.len() < 300);
    }

    #[test]
    fn numbers_outside_the_family_or_refused_give_no_address() {
        assert_eq!(Ip::from_number(Family::V4, 1 << 32), None);
        assert_eq!(Ip::from_number(Family::V4, 0xffff_ffff), None);
        assert_eq!(Ip::from_number(Family::V6, u128::MAX), None);
        let ip = Ip::from_number(Family::V4, 0x0a00_0001);
        assert_eq!(ip, Ip::parse("10.0.0.1").ok());
        assert_eq!(ip.map(Ip::number), Some(0x0a00_0001));
    }
}
