use std::time::Duration;

use super::*;

const FENCE: Fence = Fence::new(7);

fn waiting() -> Waiting {
    Waiting { ahead: Ahead::default(), recheck: Duration::from_secs(1) }
}

fn all() -> [Course; 3] {
    [Course::of_task(Enter::Wait), Course::detached(Enter::Wait), Course::of_token(true)]
}

fn in_line(mut course: Course) -> Course {
    assert_eq!(
        course.after(Place::Waiting(waiting()).into()),
        Continue(ClaimStep::Wait(waiting()))
    );
    course
}

#[test]
fn a_final_answer_ends_each_course() {
    let ahead = Ahead::default;
    for mut course in all() {
        assert_eq!(course.after(Place::Held(FENCE).into()), Break(End::Held(vec![FENCE])));
        assert_eq!(course.after(Place::Refused(ahead()).into()), Break(End::Refused(ahead())));
    }
    for (together, end) in [
        (Together::Held(vec![FENCE; 2]), End::Held(vec![FENCE; 2])),
        (Together::Refused { at: 1, ahead: ahead() }, End::Refused(ahead())),
        (Together::Apart, End::Apart),
    ] {
        assert_eq!(Course::of_task(Enter::Try).after(together.into()), Break(end));
    }
}

#[test]
fn only_a_task_believes_a_message_and_no_old_one() {
    let granted = |may_be_old| Event::Granted { fence: FENCE, may_be_old };
    let [mut task, new, known] = all().map(in_line);
    assert_eq!(task.after(granted(true)), Continue(ClaimStep::Ask));
    assert_eq!(task.after(granted(false)), Break(End::Held(vec![FENCE])));
    for mut detached in [new, known] {
        assert_eq!(detached.after(granted(false)), Continue(ClaimStep::Ask));
    }
}

#[test]
fn a_claim_without_messages_pauses_before_it_asks() {
    for mut course in all().map(in_line) {
        assert_eq!(course.after(Event::Unheard), Continue(ClaimStep::Pause));
        assert_eq!(course.after(Event::Woken), Continue(ClaimStep::Ask));
    }
}

#[test]
fn a_claim_that_waits_outlasts_all_trouble() {
    for mut course in all() {
        for setback in [Setback::Trouble, Setback::Unknown].repeat(10) {
            assert_eq!(course.after_failure(setback), Some(ClaimStep::Pause));
        }
    }
}

#[test]
fn a_claim_that_lapsed_or_cannot_succeed_never_asks_again() {
    for mut course in all() {
        for setback in [Setback::Lapsed, Setback::Disagrees, Setback::Final] {
            assert_eq!(course.after_failure(setback), None);
        }
    }
}

#[test]
fn a_try_is_repeated_only_to_learn_its_outcome() {
    assert_eq!(Course::of_task(Enter::Try).after_failure(Setback::Trouble), None);
    let mut course = Course::of_task(Enter::Try);
    let repeats = std::iter::from_fn(|| course.after_failure(Setback::Unknown));
    assert_eq!(repeats.take(10).count(), 3);
}

#[test]
fn a_claim_that_others_know_never_joins_the_line() {
    let enters = [Enter::Wait, Enter::Wait, Enter::Stay];
    assert_eq!(all().map(|course| course.question().enter), enters);
    assert_eq!(all().map(|course| in_line(course).question().enter), enters);
}

#[test]
fn a_claim_is_renewed_only_after_the_store_has_kept_it() {
    let mut new = Course::detached(Enter::Wait);
    new.after_failure(Setback::Unknown);
    assert!(!new.question().is_kept);
    assert!(in_line(new).question().is_kept);
    assert!(Course::of_token(false).question().is_kept);
}

#[test]
fn only_the_first_question_of_a_known_place_is_brief() {
    assert_eq!(all().map(|course| course.question().is_brief), [false, false, true]);
    assert_eq!(all().map(|course| in_line(course).question().is_brief), [false, false, true]);
    assert!(!Course::of_token(false).question().is_brief, "no other question can follow");
    let mut known = Course::of_token(true);
    known.after_failure(Setback::Unknown);
    assert!(!known.question().is_brief);
    assert!(in_line(known).question().is_brief);
}

#[test]
fn a_question_is_interrupted_only_in_line() {
    for course in all() {
        assert!(!course.is_in_line() && !course.may_stop(&ClaimStep::Ask));
        assert!(course.may_stop(&ClaimStep::Pause));
        let course = in_line(course);
        assert!(course.is_in_line() && course.may_stop(&ClaimStep::Ask));
        assert!(course.may_stop(&ClaimStep::Wait(waiting())));
    }
}

#[test]
fn a_few_lapsed_sessions_are_replaced_quietly() {
    for (enter, then) in [(Enter::Try, Round::FailAll), (Enter::Wait, Round::AfterTrouble)] {
        let mut rounds = Rounds::new(enter, false);
        let five = [(); 5].map(|()| rounds.after_failure(Setback::Lapsed));
        assert_eq!(five[..4], [Round::Quietly; 4]);
        assert_eq!(five[4], then);
    }
}

#[test]
fn only_a_task_that_waits_begins_again_after_trouble() {
    for setback in [Setback::Trouble, Setback::Unknown] {
        assert_eq!(Rounds::new(Enter::Wait, false).after_failure(setback), Round::AfterTrouble);
        assert_eq!(Rounds::new(Enter::Try, false).after_failure(setback), Round::FailAll);
    }
}

#[test]
fn a_wrong_limit_fails_no_other_task() {
    let mut rounds = Rounds::new(Enter::Wait, false);
    assert_eq!(rounds.after_failure(Setback::Disagrees), Round::FailAlone);
    assert_eq!(rounds.after_failure(Setback::Final), Round::FailAll);
}

#[test]
fn a_try_waits_once_for_the_releases_of_its_client() {
    assert!(!Rounds::new(Enter::Wait, false).may_be_own());
    for (enter, are_gone, again) in
        [(Enter::Try, false, false), (Enter::Wait, false, true), (Enter::Wait, true, false)]
    {
        let mut rounds = Rounds::new(enter, true);
        assert!(rounds.may_be_own());
        rounds.released(are_gone);
        assert_eq!(rounds.may_be_own(), again);
    }
}
