//! The JSON output of `doctor`.

use std::time::Duration;

use leasehold::store::Guarantees;
use leasehold::{ClockOffset, Examination, Examined, Probe, Properties, Property, RoundTrip};
use leasehold_operations::json::Finding;
use serde::Serialize;

/// The output of `--json`. The field names are part of the interface.
#[derive(Serialize)]
pub(super) struct DoctorOutput<'a> {
    store: &'a str,
    ttl_ms: u128,
    worst: &'static str,
    guarantees: ShownGuarantees,
    servers: Vec<ShownServer<'a>>,
    probe: Option<ShownProbe>,
    findings: Vec<Finding>,
}

#[derive(Serialize)]
struct ShownGuarantees {
    properties: Vec<&'static str>,
    detached_lack: Vec<&'static str>,
    records_lack: Vec<&'static str>,
    min_ttl_ms: u128,
    lapse_delay_ms: u128,
}

#[derive(Serialize)]
struct ShownServer<'a> {
    name: &'a str,
    version: Option<&'a str>,
    role: Option<&'a str>,
    round_trip: Option<ShownRoundTrip>,
    clock: Option<ShownClock>,
}

#[derive(Serialize)]
struct ShownRoundTrip {
    exchanges: u32,
    min_us: u128,
    median_us: u128,
    max_us: u128,
}

#[derive(Serialize)]
struct ShownClock {
    ahead_us: i64,
    uncertainty_us: u128,
}

#[derive(Serialize)]
#[expect(clippy::struct_field_names, reason = "the unit belongs to the name")]
struct ShownProbe {
    open_us: u128,
    enter_us: u128,
    renew_us: u128,
    leave_us: u128,
}

impl<'a> DoctorOutput<'a> {
    pub(super) fn new(
        store: &'a str,
        ttl: Duration,
        guarantees: Guarantees,
        found: &'a Examination,
    ) -> Self {
        let names = |properties: Properties| properties.iter().map(Property::as_str).collect();
        let detached_lack = guarantees.properties - guarantees.of_holds(true);
        Self {
            store,
            ttl_ms: ttl.as_millis(),
            worst: found.worst().as_str(),
            guarantees: ShownGuarantees {
                properties: names(guarantees.properties),
                detached_lack: names(detached_lack),
                records_lack: names(guarantees.put_back),
                min_ttl_ms: guarantees.min_ttl.as_millis(),
                lapse_delay_ms: guarantees.lapse_delay.as_millis(),
            },
            servers: found.servers.iter().map(Into::into).collect(),
            probe: found.probe.as_ref().map(Into::into),
            findings: found.findings.iter().map(Into::into).collect(),
        }
    }
}

impl<'a> From<&'a Examined> for ShownServer<'a> {
    fn from(server: &'a Examined) -> Self {
        let round_trip = |trip: &RoundTrip| ShownRoundTrip {
            exchanges: trip.exchanges,
            min_us: trip.min.as_micros(),
            median_us: trip.median.as_micros(),
            max_us: trip.max.as_micros(),
        };
        let clock = |clock: &ClockOffset| ShownClock {
            ahead_us: clock.ahead_micros,
            uncertainty_us: clock.uncertainty.as_micros(),
        };
        Self {
            name: &server.name,
            version: server.version.as_deref(),
            role: server.role.as_deref(),
            round_trip: server.round_trip.as_ref().map(round_trip),
            clock: server.clock.as_ref().map(clock),
        }
    }
}

impl From<&Probe> for ShownProbe {
    fn from(probe: &Probe) -> Self {
        Self {
            open_us: probe.open.as_micros(),
            enter_us: probe.enter.as_micros(),
            renew_us: probe.renew.as_micros(),
            leave_us: probe.leave.as_micros(),
        }
    }
}
