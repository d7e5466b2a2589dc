//! Who owns which range: a lookup that stays quick with thousands of networks.

use std::collections::BTreeMap;

use ipledger_core::net::{Family, Ip, IpRange, RangeSet};

/// Disjoint ranges with their owners, by family and last address.
pub(super) struct Owners<T>(BTreeMap<(Family, u128), (IpRange, T)>);

impl<T: Clone> Owners<T> {
    pub(super) fn new() -> Owners<T> {
        Owners(BTreeMap::new())
    }

    /// Gives the owner those parts of the range that have no owner yet, and returns them.
    pub(super) fn take(&mut self, range: IpRange, owner: &T) -> RangeSet {
        let taken = self.within(range).map(|(part, _)| part).collect();
        let left = RangeSet::from_ranges([range]).subtract(&taken);
        for part in left.ranges() {
            self.0
                .insert((part.family(), part.last()), (part, owner.clone()));
        }
        left
    }

    pub(super) fn take_all(&mut self, ranges: &RangeSet, owner: &T) {
        for range in ranges.ranges() {
            self.take(range, owner);
        }
    }

    /// The parts of the range that have an owner, in order.
    pub(super) fn within(&self, range: IpRange) -> impl Iterator<Item = (IpRange, &T)> {
        let from = self.0.range((range.family(), range.first())..);
        from.map_while(move |(_, (part, owner))| Some((part.common(&range)?, owner)))
    }

    pub(super) fn of(&self, ip: Ip) -> Option<&T> {
        self.within(ip.into()).next().map(|(_, owner)| owner)
    }
}
