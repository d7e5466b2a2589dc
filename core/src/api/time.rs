use std::fmt;
use std::str::FromStr;
use std::time::{Duration, SystemTime, UNIX_EPOCH};

use serde::{Deserialize, Deserializer, Serialize, Serializer, de};
use time::OffsetDateTime;
use time::format_description::well_known::Rfc3339;

/// A point in time in whole seconds, written as RFC 3339 in UTC (`2026-11-30T17:06:41Z`).
///
/// Whole seconds are what the Kubernetes API keeps, so that every backend keeps the same.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Default)]
pub struct Timestamp(u64);

/// The last second that RFC 3339 can write: `9999-12-31T23:59:59Z`.
const LAST: u64 = 253_402_300_799;

impl Timestamp {
    /// The time that many seconds after 1970-01-01T00:00:00Z; later than year 9999 is cut to it.
    pub fn from_unix(seconds: u64) -> Timestamp {
        Timestamp(seconds.min(LAST))
    }

    /// Seconds since 1970-01-01T00:00:00Z.
    pub fn unix(self) -> u64 {
        self.0
    }

    /// This time moved forward, in whole seconds rounded up, so that a wait is never cut short.
    pub fn plus(self, d: Duration) -> Timestamp {
        let up = d.as_secs().saturating_add(u64::from(d.subsec_nanos() > 0));
        Timestamp::from_unix(self.0.saturating_add(up))
    }

    /// How long it is from `earlier` to this time; zero if `earlier` is later.
    pub fn since(self, earlier: Timestamp) -> Duration {
        Duration::from_secs(self.0.saturating_sub(earlier.0))
    }

    /// How long ago it was, in its largest unit: `90s`, `5m`, `3h`, `12d`.
    pub fn age(self, now: Timestamp) -> String {
        let seconds = now.since(self).as_secs();
        match seconds {
            0..120 => format!("{seconds}s"),
            120..7200 => format!("{}m", seconds / 60),
            7200..172_800 => format!("{}h", seconds / 3600),
            _ => format!("{}d", seconds / 86_400),
        }
    }
}

impl From<SystemTime> for Timestamp {
    fn from(t: SystemTime) -> Timestamp {
        Timestamp::from_unix(t.duration_since(UNIX_EPOCH).map_or(0, |d| d.as_secs()))
    }
}

impl fmt::Display for Timestamp {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let t = UNIX_EPOCH + Duration::from_secs(self.0);
        write!(f, "{}", humantime::format_rfc3339_seconds(t))
    }
}

impl Serialize for Timestamp {
    fn serialize<S: Serializer>(&self, s: S) -> Result<S::Ok, S::Error> {
        s.collect_str(self)
    }
}

impl<'de> Deserialize<'de> for Timestamp {
    fn deserialize<D: Deserializer<'de>>(d: D) -> Result<Timestamp, D::Error> {
        let text = String::deserialize(d)?;
        text.parse().map_err(de::Error::custom)
    }
}

impl FromStr for Timestamp {
    type Err = String;

    /// Reads every form of RFC 3339: any offset, fractions of a second, `t` and `z` in lower case.
    /// Fractions are cut off; a time before 1970 is cut to it.
    fn from_str(text: &str) -> Result<Timestamp, String> {
        parse(text).ok_or_else(|| {
            format!(
                "`{text}` is not a time such as 2026-11-30T17:06:41Z or 2026-11-30T18:06:41+01:00"
            )
        })
    }
}

fn parse(text: &str) -> Option<Timestamp> {
    // The parser takes any character between date and time; Kubernetes does not.
    let has_t = matches!(text.as_bytes().get("2026-11-30".len()), Some(b'T' | b't'));
    let time = OffsetDateTime::parse(text, &Rfc3339)
        .ok()
        .filter(|_| has_t)?;
    let seconds = u64::try_from(time.unix_timestamp()).unwrap_or(0);
    Some(Timestamp::from_unix(seconds))
}

/// The time in a condition, which keeps the spelling that somebody else gave it.
///
/// Drivers write conditions as well, and each library spells times in its own way. Whoever writes
/// one condition of an object must not change another by it; and no time may make an object
/// unreadable that the API server has let in.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum ConditionTime {
    /// A time as ipledger writes it.
    At(Timestamp),
    /// Any other spelling.
    Written(Box<str>),
}

impl ConditionTime {
    /// The point in time; `None` if the text is none.
    pub fn at(&self) -> Option<Timestamp> {
        match self {
            ConditionTime::At(time) => Some(*time),
            ConditionTime::Written(text) => text.parse().ok(),
        }
    }
}

impl From<Timestamp> for ConditionTime {
    fn from(time: Timestamp) -> ConditionTime {
        ConditionTime::At(time)
    }
}

impl Serialize for ConditionTime {
    fn serialize<S: Serializer>(&self, s: S) -> Result<S::Ok, S::Error> {
        match self {
            ConditionTime::At(time) => time.serialize(s),
            ConditionTime::Written(text) => s.serialize_str(text),
        }
    }
}

impl<'de> Deserialize<'de> for ConditionTime {
    fn deserialize<D: Deserializer<'de>>(d: D) -> Result<ConditionTime, D::Error> {
        let text = String::deserialize(d)?;
        let time = text.parse::<Timestamp>().ok();
        Ok(match time.filter(|time| time.to_string() == text) {
            Some(time) => ConditionTime::At(time),
            None => ConditionTime::Written(text.into()),
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_time_is_written_in_whole_seconds_and_read_back() {
        let t: Timestamp = serde_json::from_str("\"2026-11-30T17:06:41.9Z\"").unwrap();
        assert_eq!(
            serde_json::to_string(&t).unwrap(),
            "\"2026-11-30T17:06:41Z\""
        );
    }

    #[test]
    fn a_time_after_year_9999_is_cut_and_still_printable() {
        let t = Timestamp::from_unix(u64::MAX).plus(Duration::MAX);
        assert_eq!(t.to_string(), "9999-12-31T23:59:59Z");
    }

    #[test]
    fn a_wait_is_rounded_up_to_whole_seconds() {
        let t = Timestamp::from_unix(10).plus(Duration::from_millis(1500));
        assert_eq!(t.unix(), 12);
    }

    #[test]
    fn every_form_that_kubernetes_takes_is_the_same_time() {
        let time = Timestamp::from_unix(1_767_218_400);
        for text in [
            "2025-12-31T22:00:00Z",
            "2026-01-01T00:00:00+02:00",
            "2025-12-31T16:30:00-05:30",
            "2025-12-31t22:00:00z",
            "2025-12-31T22:00:00.000001+00:00",
            "2025-12-31T22:00:00.12345678901234Z",
            "2025-12-31T22:00:00-00:00",
        ] {
            assert_eq!(text.parse(), Ok(time), "{text}");
        }
        // What a program writes that has never set it.
        for text in ["0001-01-01T00:00:00Z", "1970-01-01T00:00:00+02:00"] {
            assert_eq!(text.parse(), Ok(Timestamp::default()), "{text}");
        }
    }

    #[test]
    fn what_is_no_time_is_told_from_one() {
        for text in [
            "",
            "now",
            "2026-01-01",
            "2026-01-01T00:00:00",
            "2026-01-01 00:00:00Z",
            "2026-01-01T00:00:00.Z",
            "2026-01-01T00:00:00+2:00",
            "2026-01-01T00:00:00+24:00",
            "2026-01-01T00:00:00+0200",
            "2026-13-01T00:00:00Z",
            "1900-02-29T00:00:00Z",
            "2026-01-01T00:00:0\u{e9}Z",
            "+026-01-01T00:00:00Z",
        ] {
            assert!(text.parse::<Timestamp>().is_err(), "{text}");
        }
    }

    #[test]
    fn the_time_of_a_condition_is_written_as_it_was_read() {
        for text in [
            "2026-01-01T00:00:00+02:00",
            "2026-01-01T00:00:00Z",
            "2026-01-01t00:00:00.5z",
            "2026-01-01T00:00:00,5Z",
        ] {
            let json = format!("\"{text}\"");
            let time: ConditionTime = serde_json::from_str(&json).unwrap();
            assert_eq!(serde_json::to_string(&time).unwrap(), json);
            assert_eq!(time.at().is_none(), text.contains(','), "{text}");
        }
    }

    #[test]
    fn a_text_that_is_no_time_is_refused_with_an_example() {
        let e = serde_json::from_str::<Timestamp>("\"yesterday\"").unwrap_err();
        assert!(e.to_string().contains("2026-11-30T17:06:41Z"), "{e}");
    }
}
