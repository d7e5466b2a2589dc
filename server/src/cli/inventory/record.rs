//! What one row means: a network, a range that is kept out, or an address and its user.

use std::collections::BTreeMap;

use ipledger_core::api::Key;
use ipledger_core::net::{Ip, ItemForm, ParsedItem};
use ipledger_core::store::rules::{check_name, check_namespace};

use super::cells::{self, Status, is_yes, looks_like_address, word};
use super::columns::Column;
use super::mentions::Mention;
use super::model::{Entry, Findings, Inventory, Network, Place, Reading, Source, Use};
use super::sheets::Row;

/// NetBox allows several records of an address with one of these roles.
const SHARED_ROLES: [&str; 6] = ["anycast", "vip", "vrrp", "hsrp", "glbp", "carp"];
/// People write these where the host name belongs.
const NOT_NAMES: [&str; 5] = ["free", "available", "unused", "unassigned", "reserved"];

/// The values of a row of a table, or of an item of an API response.
#[derive(Debug)]
pub(super) struct Record {
    pub(super) at: Place,
    pub(super) values: BTreeMap<Column, String>,
    /// Addresses in other columns, such as that of a management port, each behind the title of its column.
    pub(super) mentions: Vec<(String, Mention)>,
    /// Whether the row has a place for a VRF, be it empty.
    pub(super) has_vrf_column: bool,
    /// The number by which the API of phpIPAM ties a subnet and its addresses together.
    pub(super) subnet_id: Option<String>,
}

impl Record {
    pub(super) fn new(at: Place, values: BTreeMap<Column, String>) -> Record {
        Record {
            at,
            values,
            mentions: Vec::new(),
            has_vrf_column: false,
            subnet_id: None,
        }
    }

    fn get(&self, column: Column) -> &str {
        self.values.get(&column).map_or("", String::as_str)
    }

    /// The value, unless it is a word such as `DHCP`, `TBD` or `Total`.
    fn numeric(&self, column: Column) -> Option<&str> {
        let text = self.get(column);
        (text.contains(|c: char| c.is_numeric()) || looks_like_address(text)).then_some(text)
    }

    fn addresses(&self) -> impl Iterator<Item = &str> {
        [Column::Address, Column::Ipv6]
            .into_iter()
            .filter_map(|column| self.numeric(column))
    }

    /// Whether the row has an address, a range or a network.
    pub(super) fn has_addresses(&self) -> bool {
        let has_network = self.numeric(Column::Network).is_some()
            && cells::prefix_length(self.get(Column::Network)).is_none();
        self.addresses().next().is_some() || self.numeric(Column::Start).is_some() || has_network
    }

    /// An address in a column where none belongs, as after a lost separator.
    pub(super) fn stray_address<'a>(&self, row: &'a Row) -> Option<&'a String> {
        let expected =
            [Column::Mask, Column::Network, Column::Gateway].map(|column| self.get(column));
        row.cells
            .values()
            .find(|cell| looks_like_address(cell) && !expected.contains(&cell.as_str()))
    }

    pub(super) fn is_folder(&self) -> bool {
        is_yes(self.get(Column::Folder)) || self.get(Column::Network).ends_with("(folder)")
    }

    /// Whether the row has a single address and says nothing about its use.
    pub(super) fn is_blank(&self) -> bool {
        let said = [Column::Name, Column::Status, Column::Description];
        self.addresses().any(|text| !cells::is_range(text))
            && said.iter().all(|column| self.get(*column).is_empty())
    }

    pub(super) fn free(mut self) -> Record {
        self.values.insert(Column::Status, "free".to_owned());
        self
    }

    /// Adds the row to the inventory, or says why that cannot be done.
    pub(super) fn read(mut self, reading: Reading<'_>, inventory: &mut Inventory) {
        if reading.source == Source::Csv {
            self.move_misplaced();
        }
        if let Err(reason) = self.add(reading, inventory) {
            inventory.findings.error(&self.at, reason);
        }
    }

    /// Spreadsheets have masks under "Subnet", and `free` under "Name".
    fn move_misplaced(&mut self) {
        let is_mask = cells::prefix_length(self.get(Column::Network)).is_some();
        let is_status = self.get(Column::Status) != "bound"
            && NOT_NAMES.contains(&word(self.get(Column::Name)).as_str());
        for (moves, from, to) in [
            (is_mask, Column::Network, Column::Mask),
            (is_status, Column::Name, Column::Status),
        ] {
            if moves && let Some(value) = self.values.remove(&from) {
                self.values.entry(to).or_insert(value);
            }
        }
    }

    fn add(&self, reading: Reading<'_>, inventory: &mut Inventory) -> Result<(), String> {
        let text = self.get(Column::Status);
        let status = Status::of(text, reading.source).unwrap_or_else(|| {
            let text = format!("status `{text}` is unknown, so this is not handed out and gets no claim; write active, reserved or free");
            inventory.findings.warn(&self.at, text);
            Status::Withheld
        });
        for address in self.addresses() {
            self.add_address(address, status, reading, inventory)?;
        }
        let ends = (self.numeric(Column::Start), self.numeric(Column::End));
        if let (Some(end), None) | (None, Some(end)) = ends {
            return Err(format!("{end} is only one end of a range; write both"));
        }
        if let (Some(start), Some(end)) = ends {
            let range = format!("{}-{}", cells::host(start)?, cells::host(end)?);
            // The status is that of the network or address, if the row has one.
            let is_beside =
                self.addresses().next().is_some() || self.numeric(Column::Network).is_some();
            let status = if is_beside { Status::Withheld } else { status };
            self.add_range(&range, status, inventory)?;
        }
        if self.addresses().next().is_none()
            && let Some(network) = self.numeric(Column::Network)
        {
            let text = cells::with_mask(network, self.get(Column::Mask))?;
            // Old versions of NetBox show the depth of a prefix by bullets.
            self.add_network(
                text.trim_start_matches(['•', ' ']),
                status,
                reading.source,
                inventory,
            )?;
        }
        // A single digit is a flag: this row is the gateway, or is not.
        if let Some(gateway) = self.numeric(Column::Gateway).filter(|text| text.len() > 1) {
            let ip = cells::host(gateway).map_err(|_| format!("gateway `{gateway}` is not an address; write one whole address, and nothing else"))?;
            inventory.mention(&self.at, ip, "gateway");
            inventory.gateways.insert(ip);
        }
        // In an IPAM, every address has a record of its own.
        if reading.source != Source::Csv {
            return Ok(());
        }
        for (title, mention) in &self.mentions {
            match mention {
                Mention::Range(range) => inventory.excluded.push((self.at.clone(), *range)),
                Mention::Text(text) => self.add_mention(title, text, inventory),
            }
        }
        Ok(())
    }

    fn add_mention(&self, title: &str, text: &str, inventory: &mut Inventory) {
        let several = cells::range(text).ok().filter(|item| item.range.size() > 1);
        match (several, cells::leading_host(text)) {
            (None, Ok(ip)) => inventory.mention(
                &self.at,
                ip,
                format!("{title} {}", self.get(Column::Name)).trim_end(),
            ),
            _ => {
                let text = format!(
                    "{text} is not imported; to keep it from claims, give it a row with status excluded"
                );
                inventory.findings.warn(&self.at, text);
            }
        }
    }

    fn add_network(
        &self,
        text: &str,
        status: Status,
        source: Source,
        inventory: &mut Inventory,
    ) -> Result<(), String> {
        if status == Status::Container && !is_yes(self.get(Column::Full)) {
            inventory
                .containers
                .extend(cells::range(text).ok().map(|item| item.range));
            return Ok(());
        }
        let item = cells::range(text).map_err(|e| e.to_string())?;
        if item.form == ItemForm::Single {
            return Err(format!(
                "network {text} has no prefix length; write it as in 192.0.2.0/24"
            ));
        }
        let is_offered =
            matches!(status, Status::Active | Status::Free) && !is_yes(self.get(Column::Full));
        if is_offered || source.nests() {
            let mut network = self.network(item)?;
            self.get(Column::Description)
                .clone_into(&mut network.description);
            if !is_offered {
                network.usable.remove(item.range);
            }
            inventory.networks.push(network);
        } else {
            inventory.excluded.push((self.at.clone(), item.range));
        }
        Ok(())
    }

    /// A range among the addresses is in use as a whole, typically by DHCP.
    fn add_range(
        &self,
        text: &str,
        status: Status,
        inventory: &mut Inventory,
    ) -> Result<(), String> {
        let range = cells::range(text).map_err(|e| e.to_string())?.range;
        if status != Status::Free {
            inventory.excluded.push((self.at.clone(), range));
        }
        Ok(())
    }

    fn add_address(
        &self,
        text: &str,
        status: Status,
        reading: Reading<'_>,
        inventory: &mut Inventory,
    ) -> Result<(), String> {
        if cells::is_range(text) {
            return self.add_range(text, status, inventory);
        }
        if reading.source == Source::Csv
            && cells::range(text).is_ok_and(|item| item.range.size() > 2)
        {
            let has_user = [Column::Name, Column::Status]
                .iter()
                .any(|column| self.values.contains_key(column));
            return match has_user && status == Status::Active {
                true => self.add_range(text, status, inventory),
                false => self.add_network(text, status, reading.source, inventory),
            };
        }
        let ip = cells::host(text)?;
        let network = self.network_around(ip, text)?;
        inventory
            .implied
            .extend(network.map(|network| (ip, network)));
        if status == Status::Free {
            if let Some(name) = self.values.get(&Column::Name) {
                return Err(format!(
                    "{ip} is free and belongs to {name}; change the status, or remove the name"
                ));
            }
            return Ok(());
        }
        let (used, description) = self.user(status, reading, &mut inventory.findings)?;
        inventory.entries.push(Entry {
            at: self.at.clone(),
            ip,
            used,
            class: self.class()?,
            description,
            is_shared: SHARED_ROLES.contains(&word(self.get(Column::Role)).as_str()),
        });
        Ok(())
    }

    /// The network that the row gives to its address, in a column or by a prefix length.
    fn network_around(&self, ip: Ip, text: &str) -> Result<Option<Network>, String> {
        // Network and mask of a row with both families are those of IPv4.
        let is_first = self.addresses().next() == Some(text);
        let mask = if is_first { self.get(Column::Mask) } else { "" };
        let network = Some(self.get(Column::Network))
            .filter(|network| is_first && looks_like_address(network));
        let text = cells::with_mask(network.unwrap_or(text), mask)?;
        let item = cells::surrounding(&text).map_err(|e| e.to_string())?;
        if item.form != ItemForm::Single && !item.range.contains(ip) {
            return Err(format!(
                "{ip} is outside its network {text}; correct one of the two"
            ));
        }
        (item.range.size() > 1)
            .then(|| self.network(item))
            .transpose()
    }

    /// Who uses an address that is not free, and the text that is kept with it.
    fn user(
        &self,
        status: Status,
        reading: Reading<'_>,
        findings: &mut Findings,
    ) -> Result<(Use, String), String> {
        let (written, description) = (self.get(Column::Name), self.get(Column::Description));
        let name = written.trim_end_matches('.').to_lowercase();
        let wants_claim = !name.is_empty() && matches!(status, Status::Active | Status::Reserved);
        if wants_claim && check_name(&name).is_ok() && !looks_like_address(&name) {
            let namespace = self
                .values
                .get(&Column::Namespace)
                .map_or(reading.namespace, String::as_str)
                .to_lowercase();
            check_namespace(&namespace)
                .map_err(|e| format!("namespace `{namespace}`: {e}; rename it"))?;
            let used = if status == Status::Active {
                Use::Claim
            } else {
                Use::Reserved
            };
            return Ok((used(Key::claim(&namespace, &name)), description.to_owned()));
        }
        if wants_claim {
            let text = format!(
                "`{written}` is not a host name, so the address is recorded as in use; for a claim, write letters, digits, - and . only"
            );
            findings.warn(&self.at, text);
        }
        let state = if status == Status::Active {
            ""
        } else {
            self.get(Column::Status)
        };
        let parts: Vec<&str> = [written, description, state]
            .into_iter()
            .filter(|part| !part.is_empty())
            .collect();
        Ok((Use::Outside, parts.join(", ")))
    }

    fn network(&self, item: ParsedItem) -> Result<Network, String> {
        Ok(Network {
            at: self.at.clone(),
            range: item.range,
            usable: item
                .usable(!is_yes(self.get(Column::Pool)))
                .into_iter()
                .collect(),
            class: self.class()?,
            description: String::new(),
        })
    }

    fn class(&self) -> Result<Option<String>, String> {
        let Some(class) = self.values.get(&Column::Class) else {
            return Ok(None);
        };
        let class = class.to_lowercase();
        check_name(&class).map_err(|e| format!("class `{class}`: {e}; rename it"))?;
        Ok(Some(class))
    }
}
