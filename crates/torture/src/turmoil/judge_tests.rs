//! For each rule, a violating history that the judge must reject.

use super::*;

const RULES: Rules = Rules {
    ttl: Duration::from_nanos(40),
    liveness_timeout: Duration::from_nanos(100),
    grace: Duration::from_nanos(5),
    frees_at_once: false,
};

/// Parses lines of the form `PROCESS TURN AT WHAT…`.
fn history(lines: &[&str]) -> RunHistory {
    let parse = |line: &&str| {
        let (process, step) = line.split_once(' ').unwrap();
        (process.parse().unwrap(), step.parse().unwrap())
    };
    RunHistory { steps: lines.iter().map(parse).collect(), ..RunHistory::default() }
}

fn at(nanos: u64) -> Moment {
    Moment::from_nanos(nanos)
}

fn span(from: u64, to: u64) -> Span {
    Span { from: at(from), to: at(to) }
}

#[track_caller]
fn refused(history: &RunHistory, why: &str) {
    let said = judge(history, RULES).unwrap_err().why;
    assert!(said.contains(why), "{said}");
    assert!(!said.contains(['{', '(']), "a dump, and not a sentence: {said}");
}

/// Process 1 holds the lock from 10 to 20, with a deadline of 50. Process 2 holds it from 30 to 40.
const GOOD: [&str; 10] = [
    "1 0 5 want 1 1 k",
    "2 0 6 want 1 1 k",
    "1 0 10 held 1 50",
    "1 0 20 good 50",
    "1 0 21 leaving",
    "1 0 22 left held",
    "2 0 30 held 2 70",
    "2 0 40 good 80",
    "2 0 41 leaving",
    "2 0 42 left held",
];

fn but(index: usize, line: &'static str) -> Vec<&'static str> {
    let mut lines = GOOD.to_vec();
    lines[index] = line;
    lines
}

#[test]
fn a_good_history_is_accepted_and_counted() {
    let verdict = judge(&history(&GOOD), RULES).unwrap();
    assert_eq!(verdict, Verdict { holds: 2, hand_offs: 1, ..Verdict::default() });
}

#[test]
fn two_that_hold_at_once_are_refused() {
    refused(&history(&but(6, "2 0 19 held 2 70")), "two holders");
}

#[test]
fn two_may_hold_after_the_store_forgot_but_fences_grow() {
    let mut forgot = history(&but(6, "2 0 19 held 2 70"));
    forgot.early_expiries.push(span(15, 17));
    judge(&forgot, RULES).unwrap();
    forgot.early_expiries[0] = span(21, 25);
    refused(&forgot, "two holders");
    let mut falls = history(&but(2, "1 0 10 held 3 50"));
    falls.early_expiries.push(span(15, 17));
    refused(&falls, "did not increase");
}

/// At time 15, an operator revokes the hold on `k` with this token.
fn broken(lines: &[&str], fence: u64) -> RunHistory {
    let broken = BrokenHold {
        key: "k".to_owned(),
        fence: Fence::new(fence),
        claim: ClaimId::from_random([0x11; 16]),
        owner: "engine".to_owned(),
        at: at(15),
        confirmed: Some(at(16)),
    };
    RunHistory { broken: vec![broken], ..history(lines) }
}

#[test]
fn a_broken_hold_may_overlap_with_the_next_one() {
    let early = but(6, "2 0 19 held 2 70");
    assert_eq!(judge(&broken(&early, 1), RULES).unwrap().stale, 1);
    let mut of_another_key = broken(&early, 1);
    of_another_key.broken[0].key = "j".to_owned();
    refused(&of_another_key, "two holders");
    let mut later = broken(&early, 1);
    later.broken[0].at = at(21);
    refused(&later, "two holders");
    judge(&broken(&but(5, "1 0 22 left lost"), 1), RULES).unwrap();
}

/// Process 2 is granted token 2 but never finds out. Its claim re-enters and gets token 3.
#[test]
fn a_break_of_an_unseen_grant_excuses_only_a_loss() {
    let mut lines = but(9, "2 0 42 left lost");
    lines[6] = "2 0 30 held 3 70";
    judge(&broken(&lines, 2), RULES).unwrap();
    let why = "ended a hold before its deadline";
    refused(&broken(&lines, 1), why);
    let mut before_the_wait = broken(&lines, 2);
    before_the_wait.broken[0].at = at(4);
    refused(&before_the_wait, why);
    lines.extend(["3 0 7 want 1 1 k", "3 0 35 held 4 70", "3 0 36 leaving", "3 0 37 left held"]);
    refused(&broken(&lines, 2), "two holders");
}

#[test]
fn a_break_of_another_claim_excuses_no_loss() {
    let mut lines = but(9, "2 0 42 left lost");
    lines[6] = "2 0 30 held 3 70";
    let with_claim = |step| broken(&[&lines[..], &[step]].concat(), 2);
    judge(&with_claim("2 0 42 claim 11111111111111111111111111111111"), RULES).unwrap();
    let why = "ended a hold before its deadline";
    refused(&with_claim("2 0 42 claim 22222222222222222222222222222222"), why);
    let owned_by = |process| RunHistory {
        owners: [(process, "engine".to_owned())].into(),
        ..broken(&lines, 2)
    };
    judge(&owned_by(2), RULES).unwrap();
    refused(&owned_by(3), why);
}

#[test]
fn a_broken_hold_must_not_be_renewed() {
    judge(&broken(&but(3, "1 0 20 good 56"), 1), RULES).unwrap();
    let mut renewed = broken(&but(3, "1 0 20 good 57"), 1);
    refused(&renewed, "a broken lock was renewed");
    renewed.disturbed.push(span(17, 18));
    judge(&renewed, RULES).unwrap();
}

#[test]
fn two_holders_are_reported_before_their_cause() {
    let mut lines = but(6, "2 0 19 held 2 70");
    lines[5] = "1 0 22 left lost";
    refused(&history(&lines), "two holders");
}

#[test]
fn the_next_fence_after_a_break_must_be_greater() {
    let mut lines = but(2, "1 0 10 held 3 50");
    lines[6] = "2 0 19 held 2 70";
    refused(&broken(&lines, 3), "did not increase");
}

/// Process 1 passes the revoked hold to its second task before it learns of the revocation.
#[test]
fn a_broken_hold_may_pass_on_within_its_process() {
    let mut lines = but(6, "2 0 19 held 9 70");
    lines.extend(["1 1 11 want 1 1 k", "1 1 24 held 2 50", "1 1 26 lost"]);
    // Some stores report the last token reserved for the hold.
    for shown in [1, 2, 8] {
        judge(&broken(&lines, shown), RULES).unwrap();
    }
    refused(&history(&lines), "two holders");
}

#[test]
fn a_semaphore_that_lets_in_too_many_is_refused() {
    let lines = [
        "1 0 1 want 2 3 k",
        "2 0 1 want 1 3 k",
        "3 0 1 want 1 3 k",
        "1 0 10 held 1 50",
        "2 0 11 held 2 50",
        "3 0 12 held 3 50",
        "1 0 20 good 50",
        "2 0 20 good 50",
    ];
    refused(&history(&lines), "too many holders");
}

#[test]
fn a_fence_that_falls_or_repeats_is_refused() {
    refused(&history(&but(6, "2 0 30 held 1 70")), "issued twice");
    let falls = but(2, "1 0 10 held 3 50");
    refused(&history(&falls), "did not increase");
    // This also applies to a grant that arrived too late to be used.
    let late = but(6, "2 0 30 late 1");
    refused(&history(&late[..7]), "issued twice");
}

#[test]
fn a_good_check_at_or_after_the_deadline_is_refused() {
    refused(&history(&but(3, "1 0 50 good 50")), "after the deadline");
    refused(&history(&but(6, "2 0 70 held 2 70")), "after the deadline");
}

#[test]
fn a_hold_that_comes_back_after_its_loss_is_refused() {
    let lines = ["1 0 5 want 1 1 k", "1 0 10 held 1 50", "1 0 20 lost", "1 0 21 good 50"];
    refused(&history(&lines), "after the loss");
}

#[test]
fn a_deadline_that_moves_back_is_refused() {
    refused(&history(&but(3, "1 0 20 good 49")), "moved back");
}

#[test]
fn an_early_grant_after_a_kill_is_refused_unless_death_frees() {
    let lines: Vec<&str> = GOOD.into_iter().filter(|line| !line.starts_with("1 0 2")).collect();
    let mut killed = history(&lines);
    killed.killed.insert(1, at(25));
    refused(&killed, "two holders");
    judge(&killed, Rules { frees_at_once: true, ..RULES }).unwrap();
    let mut after_the_release = history(&GOOD[..]);
    after_the_release.killed.insert(1, at(25));
    judge(&after_the_release, RULES).unwrap();
}

#[test]
fn a_grant_before_the_deadline_of_a_holder_that_lost_is_refused() {
    let lost = |when: &'static str| {
        let mut lines: Vec<&str> = GOOD.into_iter().collect();
        lines[3] = when;
        lines.drain(4..6);
        history(&lines)
    };
    judge(&lost("1 0 25 lost"), RULES).unwrap();
    refused(&lost("1 0 60 lost"), "two holders");
}

#[test]
fn a_loss_that_is_noticed_after_the_next_grant_is_stale() {
    let mut lines = but(6, "2 0 55 held 2 90");
    lines[3] = "1 0 60 lost";
    lines.drain(4..6);
    lines.truncate(5);
    let verdict = judge(&history(&lines), RULES).unwrap();
    assert_eq!((verdict.lost, verdict.late, verdict.stale), (1, 1, 1));
    lines[4] = "2 0 65 held 2 90";
    assert_eq!(judge(&history(&lines), RULES).unwrap().stale, 0);
}

#[test]
fn a_release_that_finds_nothing_before_the_deadline_is_refused() {
    refused(&history(&but(5, "1 0 22 left lost")), "before its deadline");
    refused(&history(&but(5, "1 0 44 left lost")), "before its deadline");
    judge(&history(&but(5, "1 0 45 left lost")), RULES).unwrap();
    judge(&history(&but(5, "1 0 22 left unknown")), RULES).unwrap();
}

#[test]
fn a_live_waiter_that_was_never_granted_is_refused() {
    let mut waits = history(&GOOD[..6]);
    refused(&waits, "never granted");
    waits.killed.insert(2, at(60));
    judge(&waits, RULES).unwrap();
    judge(&history(&[&GOOD[..6], &["2 0 50 gave-up"]].concat()), RULES).unwrap();
}

#[test]
fn an_error_where_the_library_should_go_on_is_refused() {
    refused(&history(&["1 0 5 want 1 1 k", "1 0 6 failed no idea"]), "no idea");
    refused(&history(&["1 0 5 lost"]), "without a want");
}

#[test]
fn a_key_that_stands_idle_in_a_calm_is_refused() {
    // Process 1 died at 25, and the next grant came more than 100 ns later.
    let mut lines = GOOD.to_vec();
    lines.truncate(4);
    lines.extend(["2 0 140 held 2 170", "2 0 141 leaving", "3 0 120 want 1 1 other"]);
    lines.extend(["3 0 121 held 1 190", "3 0 150 good 200", "3 0 151 leaving"]);
    let mut idle = history(&lines);
    idle.killed.insert(1, at(25));
    judge(&idle, RULES).unwrap();
    idle.calm_periods = vec![span(26, 300)];
    refused(&idle, "idle for 114.0ns");
    // Waiting is no violation while the waiter has a fault.
    idle.fault_spans = vec![(2, span(100, 130))];
    judge(&idle, RULES).unwrap();
    idle.fault_spans = vec![(3, span(100, 130)), (2, span(1, 25))];
    refused(&idle, "idle for 114.0ns");
    // Waiting for another key is irrelevant too, and a held key is not idle.
    idle.steps.push((4, "0 30 want 1 1 k".parse().unwrap()));
    idle.steps.push((4, "0 51 held 9 120".parse().unwrap()));
    idle.steps.push((4, "0 115 good 120".parse().unwrap()));
    idle.steps.push((4, "0 116 leaving".parse().unwrap()));
    let said = judge(&idle, RULES).unwrap_err().why;
    assert!(said.contains("did not increase"), "busy, and then wrong for another reason: {said}");
}

#[test]
fn a_key_that_is_never_granted_again_in_a_calm_is_refused() {
    let mut stuck = history(&["1 0 5 want 1 1 k"]);
    stuck.killed.insert(1, at(500));
    stuck.calm_periods = vec![span(10, 100)];
    assert_eq!(judge(&stuck, RULES).unwrap().idle, Duration::from_nanos(90));
    stuck.calm_periods = vec![span(10, 111)];
    refused(&stuck, "idle for 101.0ns");
}

#[test]
fn an_overlap_names_its_place() {
    let violation = judge(&history(&but(6, "2 0 15 held 2 70")), RULES).unwrap_err();
    assert_eq!(violation.incident, Some(Incident { key: "k".to_owned(), span: span(15, 20) }));
}

#[test]
fn the_closest_moment_is_a_hand_over_after_a_loss_or_a_gap() {
    let mut quiet = history(&GOOD);
    assert_eq!(nearest_miss(&quiet, RULES), None);
    quiet.calm_periods = vec![span(1, 50)];
    let (what, incident) = nearest_miss(&quiet, RULES).unwrap();
    assert_eq!((what.contains("was free"), incident.span), (true, span(20, 30)));
    let mut lines = GOOD.to_vec();
    lines.drain(4..6);
    lines[3] = "1 0 25 lost";
    lines[4] = "2 0 57 held 2 90";
    lines.truncate(5);
    let (what, incident) = nearest_miss(&history(&lines), RULES).unwrap();
    assert_eq!((what.contains("after the deadline"), incident.span), (true, span(50, 57)));
}
