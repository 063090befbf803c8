//! The contract suite on four stores.

use leasehold_contract::{each_case, suite};

use crate::benches;

/// Makes the test of one case, for a store whose server cannot be stopped. Without the server, the
/// named cases would pass although they have shown nothing about it. Three other cases stop the
/// server only in a last step or as one fault of many, and run without it.
macro_rules! case {
    (a_hold_survives_a_server_crash_if_guaranteed) => {
        case!(not_run a_hold_survives_a_server_crash_if_guaranteed);
    };
    (a_waiter_survives_a_server_restart) => {
        case!(not_run a_waiter_survives_a_server_restart);
    };
    (an_examination_of_a_dead_server_is_an_error) => {
        case!(not_run an_examination_of_a_dead_server_is_an_error);
    };
    (rule_3_loss_comes_before_the_deadline_without_the_server) => {
        case!(not_run rule_3_loss_comes_before_the_deadline_without_the_server);
    };
    (rule_5_fences_increase_across_server_restarts) => {
        case!(not_run rule_5_fences_increase_across_server_restarts);
    };
    (not_run $case:ident) => {
        #[test]
        #[ignore = "needs control of the server"]
        fn $case() {
            panic!("this program cannot stop the server; ./test runs the case on Linux");
        }
    };
    ($case:ident) => {
        #[test]
        fn $case() {
            run(stringify!($case));
        }
    };
}

macro_rules! suite_without_control {
    ([$store:ident $run:ident] $($module:ident needs $need:ident: $($case:ident),+;)+) => {
        mod $store {
            use super::$run as run;

            $($(case!($case);)+)+
        }
    };
}

fn on_redis(case: &str) {
    leasehold_contract::run(case, async || match case {
        "keys_with_special_characters_are_distinct" => benches::redis_database(14).await,
        "keys_are_listed_by_literal_prefix" => benches::redis_database(15).await,
        _ => benches::redis().await,
    });
}

fn on_postgres(case: &str) {
    leasehold_contract::run(case, benches::postgres);
}

suite!(memory, benches::memory);
suite!(sqlite, benches::sqlite);
each_case! { [suite_without_control] [redis on_redis] }
each_case! { [suite_without_control] [postgres on_postgres] }
