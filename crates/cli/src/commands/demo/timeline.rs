//! Records and prints the demo's events.

use std::io;
use std::time::{Duration, Instant};

use anstyle::{AnsiColor, Style};

use crate::output::{FAINT, Output, STRONG};

/// The actors, in the order of their columns in the SVG diagram.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Actor {
    NodeA,
    Service,
    NodeB,
    Resource,
}

impl Actor {
    pub(super) const ALL: [Self; 4] = [Self::NodeA, Self::Service, Self::NodeB, Self::Resource];

    pub(super) const fn name(self) -> &'static str {
        match self {
            Self::NodeA => "Node A",
            Self::Service => "Lock service",
            Self::NodeB => "Node B",
            Self::Resource => "Resource",
        }
    }
}

/// The kind of event, which determines its colour.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Tone {
    Plain,
    Good,
    Rejected,
    Bad,
}

/// An arrow between two actors, or a remark next to one actor if `from` equals `to`.
#[derive(Debug, Clone)]
pub(super) struct DemoEvent {
    pub(super) at: Duration,
    pub(super) from: Actor,
    pub(super) to: Actor,
    pub(super) tone: Tone,
    pub(super) text: String,
}

#[derive(Debug, Clone)]
pub(super) struct Scene {
    pub(super) title: &'static str,
    pub(super) events: Vec<DemoEvent>,
}

/// All events so far. Each event is printed when it happens.
#[derive(Debug)]
pub(super) struct Timeline {
    output: Output,
    began: Instant,
    pub(super) scenes: Vec<Scene>,
}

impl Timeline {
    pub(super) fn new(output: Output) -> Self {
        Self { output, began: Instant::now(), scenes: Vec::new() }
    }

    pub(super) fn scene(&mut self, title: &'static str) -> io::Result<()> {
        self.scenes.push(Scene { title, events: Vec::new() });
        self.print(&format!("\n{STRONG}{}. {title}{STRONG:#}\n", self.scenes.len()))
    }

    pub(super) fn arrow(
        &mut self,
        from: Actor,
        to: Actor,
        tone: Tone,
        text: impl Into<String>,
    ) -> io::Result<()> {
        let event = DemoEvent { at: self.began.elapsed(), from, to, tone, text: text.into() };
        let text = render(&event);
        if let Some(scene) = self.scenes.last_mut() {
            scene.events.push(event);
        }
        self.print(&text)
    }

    pub(super) fn remark(
        &mut self,
        actor: Actor,
        tone: Tone,
        text: impl Into<String>,
    ) -> io::Result<()> {
        self.arrow(actor, actor, tone, text)
    }

    /// Fails if stdout has been closed.
    fn print(&self, text: &str) -> io::Result<()> {
        self.output.print(text).map_err(|failure| io::Error::other(failure.message))?;
        if Output::reader_is_gone() { Err(io::ErrorKind::BrokenPipe.into()) } else { Ok(()) }
    }
}

fn render(event: &DemoEvent) -> String {
    let tone = match event.tone {
        Tone::Plain => Style::new(),
        Tone::Good => AnsiColor::Green.on_default(),
        Tone::Rejected => AnsiColor::Yellow.on_default(),
        Tone::Bad => AnsiColor::Red.on_default().bold(),
    };
    let at = event.at.as_secs_f64();
    let who = if event.from == event.to {
        event.from.name().to_owned()
    } else {
        format!("{} → {}", event.from.name(), event.to.name())
    };
    format!("  {FAINT}{at:7.3} s{FAINT:#}  {who:<23}  {tone}{}{tone:#}\n", event.text)
}
