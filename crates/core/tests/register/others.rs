//! The other users of the register: the clean-up, an operator, and client-go.

use leasehold_core::register::View;

use crate::register::client::observe;
use crate::register::world::{Breach, Company, GO, GO_ID, RESOLUTION, Rule, TTL, Value, World};

/// Reads the register, and deletes it later if it was idle.
#[derive(Default)]
pub(crate) struct Sweeper {
    idle: Option<Value>,
}

impl Sweeper {
    pub(crate) fn step(&mut self, world: &mut World) {
        if let Some(idle) = self.idle.take() {
            if world.value == Some(idle) || world.lacks(Rule::ConditionalSweep) {
                world.store(None);
            }
            return;
        }
        let (mut view, value, date) = (View::default(), world.read(), world.date());
        observe(&mut view, value.as_ref(), date, world.now, world);
        let is_empty = |value: &Value| value.state.line.is_empty() && value.holder.is_empty();
        let is_hasty = world.lacks(Rule::Idle);
        self.idle = value.filter(|it| view.is_idle(&world.bounds) || is_hasty && is_empty(it));
    }
}

/// Deletes the register, but not within the skew and the resolution after a grant.
pub(crate) fn delete_by_hand(world: &mut World) {
    if (world.now - RESOLUTION) * 1_000_000 > world.greatest_fence && world.chance(0.2) {
        let line = world.value.iter().flat_map(|value| &value.state.line);
        world.deleted.extend(line.map(|entry| entry.id));
        world.store(None);
    }
}

/// The election of client-go. It sees `renewTime` in whole seconds, and keeps our state.
#[derive(Default)]
pub(crate) struct ClientGo {
    seen: (String, u64),
    since: u64,
    leads: bool,
}

impl ClientGo {
    pub(crate) fn step(&mut self, world: &mut World) -> Result<(), Breach> {
        let value = world.value.clone().unwrap_or_default();
        let put = |world: &mut World, holder: &str| {
            let (nonce, holder, renewed) = (world.number(), holder.to_owned(), world.now);
            world.store(Some(Value { nonce, holder, renewed, state: value.state.clone() }));
        };
        if self.leads && world.chance(0.2) {
            self.leads = false;
            world.acting.remove(&GO_ID);
            if value.holder == GO || world.company == Company::CarelessClientGo {
                put(world, "");
            }
            return Ok(());
        }
        let seen = (value.holder.clone(), value.renewed / RESOLUTION);
        if seen != self.seen {
            (self.seen, self.since) = (seen, world.now);
        }
        self.leads = ["", GO].contains(&&*value.holder) || world.now >= self.since + TTL;
        if self.leads {
            put(world, GO);
            world.act(GO_ID, world.shares[0], world.now + TTL)?;
        }
        Ok(())
    }
}
