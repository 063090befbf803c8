//! Draws the worst moment of a `leasehold torture` run as an SVG timeline, with one row per
//! process.

use std::fmt::Write as _;

use leasehold::Moment;
use leasehold_torture::turmoil::{Bar, Row, Scene};

use crate::drawing::{coordinate, escape};
use crate::duration::show;

const WIDTH: f64 = 1000.0;
const NAME_WIDTH: f64 = 110.0;
const TOP: f64 = 92.0;
const ROW_HEIGHT: f64 = 56.0;
/// The height of a bar. Each process runs two attempts at a time, drawn one above the other.
const BAR: f64 = 14.0;
const LANES: u64 = 2;
/// The approximate width of a character, in pixels.
const CHAR_WIDTH: f64 = 6.5;

struct Scale {
    from: Moment,
    nanos: f64,
}

impl Scale {
    fn x(&self, at: Moment) -> f64 {
        let part = at.since(self.from).as_secs_f64() * 1e9 / self.nanos;
        (part.min(1.0) * (WIDTH - NAME_WIDTH - 20.0) + NAME_WIDTH).round()
    }
}

/// Draws the scene as SVG, with light and dark colour schemes.
pub(super) fn draw(scene: &Scene) -> String {
    let span = scene.to.since(scene.from);
    let scale = Scale { from: scene.from, nanos: span.as_secs_f64().max(1e-9) * 1e9 };
    let bottom = TOP + coordinate(scene.rows.len()) * ROW_HEIGHT;
    let mut svg = String::new();
    let _ = write!(
        svg,
        "<svg xmlns=\"http://www.w3.org/2000/svg\" viewBox=\"0 0 {WIDTH} {height}\" width=\"{WIDTH}\" \
         height=\"{height}\" font-family=\"system-ui, 'DejaVu Sans', sans-serif\" font-size=\"12\">\n\
         <title>{title}</title>\n{STYLE}\
         <rect class=\"paper\" width=\"100%\" height=\"100%\" rx=\"10\"/>\n\
         <text class=\"head\" x=\"20\" y=\"30\">{title}</text>\n\
         <text class=\"soft\" x=\"20\" y=\"50\">lock “{key}”, {shown} of the test</text>\n",
        height = bottom + 62.0,
        title = escape(&scene.title),
        key = escape(&scene.key),
        shown = show(span),
    );
    highlight(&mut svg, scene, &scale, bottom);
    for (at, what) in &scene.faults {
        let x = scale.x(*at);
        let _ = write!(
            svg,
            "<line class=\"fault\" x1=\"{x}\" y1=\"{top}\" x2=\"{x}\" y2=\"{bottom}\"/>\n\
             <text class=\"fault\" x=\"{x}\" y=\"{base}\" text-anchor=\"middle\">{what}</text>\n",
            top = TOP - 8.0,
            base = TOP - 12.0,
            what = escape(what),
        );
    }
    let mut y = TOP;
    for row in &scene.rows {
        draw_row(&mut svg, row, scene, &scale, y);
        y += ROW_HEIGHT;
    }
    axis(&mut svg, scene, bottom);
    legend(&mut svg, bottom + 46.0);
    svg.push_str("</svg>\n");
    svg
}

fn highlight(svg: &mut String, scene: &Scene, scale: &Scale, bottom: f64) {
    let (from, to) = (scale.x(scene.about.0), scale.x(scene.about.1));
    let class = if scene.is_overlap { "overlap" } else { "about" };
    let _ = writeln!(
        svg,
        "<rect class=\"{class}\" x=\"{from}\" y=\"{TOP}\" width=\"{width}\" height=\"{height}\"/>",
        width = (to - from).max(2.0),
        height = bottom - TOP,
    );
}

fn draw_row(svg: &mut String, row: &Row, scene: &Scene, scale: &Scale, y: f64) {
    let _ = write!(
        svg,
        "<line class=\"grid\" x1=\"20\" y1=\"{y}\" x2=\"{end}\" y2=\"{y}\"/>\n\
         <text class=\"name\" x=\"20\" y=\"{base}\">process {process}</text>\n",
        end = WIDTH - 20.0,
        base = y + 33.0,
        process = row.process,
    );
    for bar in &row.bars {
        let lane = |bar: &Bar| bar.turn % LANES;
        // A label that does not fit in its bar may extend up to the next hold.
        let later = row.bars.iter().filter(|next| lane(next) == lane(bar) && next.turn > bar.turn);
        let next = later.filter(|next| next.fence.is_some()).filter_map(|next| next.answered);
        let room = scale.x(next.min().unwrap_or(scene.to));
        let y = y + 19.0 + if lane(bar) == 0 { 0.0 } else { BAR + 3.0 };
        draw_bar(svg, bar, scene, scale, (y, room));
    }
    // When faults are close together, draw all their marks but skip overlapping labels.
    let mut free = 0.0;
    for (at, what) in &row.faults {
        let x = scale.x(*at);
        let _ = writeln!(
            svg,
            "<path class=\"mark\" d=\"M{x} {tip} l-5 -8 h10 z\"><title>{what}</title></path>",
            tip = y + 16.0,
            what = escape(what),
        );
        if x >= free {
            let base = y + 15.0;
            let _ = writeln!(
                svg,
                "<text class=\"fault\" x=\"{}\" y=\"{base}\">{}</text>",
                x + 8.0,
                escape(what)
            );
            free = x + 16.0 + width_of(what);
        }
    }
}

/// `room` is the x coordinate by which the bar's label must end.
fn draw_bar(svg: &mut String, bar: &Bar, scene: &Scene, scale: &Scale, (y, room): (f64, f64)) {
    let mut block = |class: &str, from: Moment, to: Moment| {
        if from < scene.to && to > scene.from {
            let (x, end) = (scale.x(from), scale.x(to));
            let width = (end - x).max(1.5);
            let _ = writeln!(
                svg,
                "<rect class=\"{class}\" x=\"{x}\" y=\"{y}\" width=\"{width}\" height=\"{BAR}\"/>"
            );
        }
    };
    block("wait", bar.wanted, bar.answered.unwrap_or(scene.to));
    let (Some(from), Some(until), Some(fence)) = (bar.answered, bar.held_until, bar.fence) else {
        return;
    };
    if let Some(deadline) = bar.deadline {
        block("rest", until, deadline);
    }
    block("hold", from, until);
    if from < scene.to && until > scene.from {
        let fence = label(&fence.to_string());
        let (x, end, width) = (scale.x(from), scale.x(until), width_of(&fence));
        let within = end - x > width + 6.0;
        let (class, x) = if within { ("fence", x + 4.0) } else { ("beside", end + 3.0) };
        if within || x + width < room {
            let base = y + 11.0;
            let _ = writeln!(svg, "<text class=\"{class}\" x=\"{x}\" y=\"{base}\">{fence}</text>");
        }
    }
    if let Some(deadline) = bar.deadline.filter(|at| scene.from <= *at && *at <= scene.to) {
        let (x, top, end) = (scale.x(deadline), y - 3.0, y + BAR + 3.0);
        let _ = writeln!(
            svg,
            "<line class=\"deadline\" x1=\"{x}\" y1=\"{top}\" x2=\"{x}\" y2=\"{end}\"/>"
        );
    }
}

/// Shortens a long fencing token to its last digits. The leading digits are the same for all tokens
/// in one picture.
fn label(fence: &str) -> String {
    const SHOWN_DIGITS: usize = 6;
    match fence.len().checked_sub(SHOWN_DIGITS) {
        Some(at) if at > 1 => format!("…{}", &fence[at..]),
        _ => fence.to_owned(),
    }
}

fn axis(svg: &mut String, scene: &Scene, bottom: f64) {
    const AXIS_INTERVALS: u32 = 5;
    let span = scene.to.since(scene.from);
    for part in 0..=AXIS_INTERVALS {
        let x =
            NAME_WIDTH + (WIDTH - NAME_WIDTH - 20.0) * f64::from(part) / f64::from(AXIS_INTERVALS);
        let millis = (span * part / AXIS_INTERVALS).as_secs_f64() * 1e3;
        let anchor = if part == AXIS_INTERVALS { "end" } else { "middle" };
        let _ = write!(
            svg,
            "<line class=\"grid\" x1=\"{x}\" y1=\"{TOP}\" x2=\"{x}\" y2=\"{end}\"/>\n\
             <text class=\"soft\" x=\"{x}\" y=\"{base}\" text-anchor=\"{anchor}\">{millis:.0} ms</text>\n",
            end = bottom + 4.0,
            base = bottom + 18.0,
        );
    }
}

fn legend(svg: &mut String, y: f64) {
    let mut x = 20.0;
    for (class, what) in [
        ("wait", "waits"),
        ("hold", "holds, with its fencing token"),
        ("rest", "lost its lock or was killed, and may work until the deadline"),
        ("about", "the period of interest"),
        ("overlap", "more holders than allowed"),
    ] {
        let _ = write!(
            svg,
            "<rect class=\"{class}\" x=\"{x}\" y=\"{top}\" width=\"18\" height=\"12\"/>\n\
             <text class=\"soft\" x=\"{text}\" y=\"{y}\">{what}</text>\n",
            top = y - 10.0,
            text = x + 24.0,
        );
        x += 40.0 + width_of(what);
    }
}

fn width_of(text: &str) -> f64 {
    CHAR_WIDTH * coordinate(text.chars().count())
}

const STYLE: &str = "<style>
svg{--paper:#fff;--ink:#243240;--soft:#5f6c7b;--grid:#dde3ea;--wait:#c9d3de;--hold:#1c7c54;
--bad:#c62828;--fault:#9a5b00;--about:#f2c14e}
@media (prefers-color-scheme:dark){svg{--paper:#14191f;--ink:#e6edf3;--soft:#9aa7b4;--grid:#2b333c;
--wait:#46525f;--hold:#2f9e6e;--bad:#ff6b6b;--fault:#f0a840;--about:#b58a1f}}
.paper{fill:var(--paper)}.head{fill:var(--ink);font-size:16px;font-weight:600}
.name{fill:var(--ink);font-weight:600}.soft{fill:var(--soft)}.grid{stroke:var(--grid)}
.wait{fill:var(--wait)}.hold{fill:var(--hold)}.fence{fill:#fff;font-size:11px}.beside{fill:var(--ink);font-size:11px}
.rest{fill:var(--hold);fill-opacity:.25;stroke:var(--hold);stroke-dasharray:3 3}
.deadline{stroke:var(--ink);stroke-width:2}
.about{fill:var(--about);fill-opacity:.3}.overlap{fill:var(--bad);fill-opacity:.4}
text.fault{fill:var(--fault);font-size:11px}line.fault{stroke:var(--fault);stroke-dasharray:2 4}
.mark{fill:var(--fault)}
</style>
";

#[cfg(test)]
mod tests {
    use super::*;
    use leasehold::Fence;

    fn at(millis: u64) -> Moment {
        Moment::from_nanos(millis * 1_000_000)
    }

    fn scene() -> Scene {
        let bar = |turn, from, until, deadline| Bar {
            turn,
            wanted: at(from - 50),
            answered: Some(at(from)),
            fence: Some(Fence::new(turn + 40)),
            held_until: Some(at(until)),
            deadline,
        };
        let row = |process, bars, faults| Row { process, bars, faults };
        Scene {
            title: "Two <held> at once".to_owned(),
            key: "a\u{1b}&b".to_owned(),
            from: at(1000),
            to: at(1500),
            about: (at(1200), at(1250)),
            is_overlap: true,
            rows: vec![
                row(3, vec![bar(0, 1100, 1250, Some(at(1300)))], vec![(at(1150), "stops".into())]),
                row(4, vec![bar(1, 1200, 1400, None)], Vec::new()),
            ],
            faults: vec![(at(1180), "kills the server".to_owned())],
        }
    }

    #[test]
    fn an_overlap_is_drawn_with_fences_faults_and_deadline() {
        let svg = draw(&scene());
        for part in ["class=\"overlap\" x=\"458\"", ">40<", ">41<", "stops", "class=\"deadline\""] {
            assert!(svg.contains(part), "{part}: {svg}");
        }
        let quiet = draw(&Scene { is_overlap: false, ..scene() });
        assert!(!quiet.contains("class=\"overlap\" x=\"458\""), "{quiet}");
    }

    #[test]
    fn hostile_text_stays_text_in_the_timeline() {
        let svg = draw(&scene());
        assert!(svg.contains("Two &lt;held&gt; at once") && svg.contains("a\u{fffd}&amp;b"));
        assert!(!svg.contains("<held>") && !svg.contains('\u{1b}'));
    }
}
