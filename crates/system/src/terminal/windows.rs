//! Stubs for Windows, which has no controlling terminal.
#![expect(missing_docs, clippy::must_use_candidate, reason = "no value of the type exists")]

use crate::tree::Group;

#[derive(Debug)]
pub enum Terminal {}

impl Terminal {
    pub fn open() -> Option<Self> {
        None
    }

    pub fn is_ours(&self) -> bool {
        match *self {}
    }

    pub fn is_of(&self, _: Group) -> bool {
        match *self {}
    }

    pub fn is_for_the_command(&self) -> bool {
        match *self {}
    }

    pub fn give(&self, _: Group) {
        match *self {}
    }

    pub fn take_back(&self, _: Group) {
        match *self {}
    }

    pub fn restore(&self) {
        match *self {}
    }
}

/// Returns `false`, because Windows shells do not resume processes.
pub fn can_be_resumed() -> bool {
    false
}
