//! Demanding a property that the store lacks fails with an error that names it.
//! `tests/guarantees.rs` lists the tests that verify the properties a store does have.

use std::sync::Arc;

use leasehold::{Client, ErrorKind, Properties, Property};
use leasehold_core::{Enter, Place, Renewed};

use crate::Bench;
use crate::actor::{Actor, LASTING_TTL, claim, poll_pause, soon};
use crate::needs::{Need, lacks};

pub(crate) async fn a_demand_names_every_missing_property(bench: &dyn Bench) {
    // Some properties are only known after connecting.
    let store = Actor::long_lived(bench).await.store;
    let has = store.guarantees().properties;
    let demand = |properties: Properties| {
        let store = Arc::clone(&store);
        Client::builder().shared_store(store).ttl(LASTING_TTL).demand(properties).build()
    };
    let client = demand(has).expect("the store lacks a declared property");
    drop(
        soon("the lock", client.mutex("k").expect("invalid mutex").lock())
            .await
            .expect("a demand failed after connecting"),
    );
    let lacks = Property::ALL.into_iter().collect::<Properties>() - has;
    assert!(!lacks.is_empty(), "no store has every property, so this store's list is wrong");
    let error = demand(has | lacks).expect_err("the store lacks some properties");
    assert_eq!(error.kind(), ErrorKind::Unsupported, "{error}");
    assert_eq!(error.store(), Some(store.to_string().as_str()), "{error}");
    let said = error.to_string();
    let named = |property: Property| said.contains(&format!("{property} ("));
    for property in Property::ALL {
        assert_eq!(named(property), lacks.contains(property), "{property}: {said}");
    }
}

pub(crate) async fn a_hold_survives_a_server_crash_if_guaranteed(bench: &dyn Bench) {
    let alice = Actor::long_lived(bench).await;
    let hold = claim("k");
    let fence = alice.holds(&hold).await;
    if let Some(server) = bench.server() {
        if !alice.store.guarantees().has(Property::SurvivesCrash) {
            // Survival depends on the server's configuration, so it is not guaranteed.
            alice.leave(&hold).await;
            return lacks(Need::Durability);
        }
        server.kill();
        server.start();
    } else {
        lacks(Need::Server);
    }
    let renewed = soon("the server is back", async {
        loop {
            let roll = std::slice::from_ref(&hold);
            if let Ok(renewed) = alice.store.renew(&alice.session, roll).await {
                return renewed;
            }
            poll_pause().await;
        }
    });
    assert_eq!(renewed.await, Renewed::Extended { lost: vec![] });
    let bob = Actor::long_lived(bench).await;
    let place = bob.enter(&claim("k"), Enter::Try).await.expect("the request failed");
    assert!(matches!(place, Place::Refused(_)), "{place:?}");
    let place = alice.enter(&hold, Enter::Wait).await.expect("the request failed");
    assert_eq!(place, Place::Held(fence), "the grant changed");
}
