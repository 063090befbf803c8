//! A yes-or-no vote that a majority of servers decides.

use super::majority;

/// The servers' votes on a yes-or-no question.
#[derive(Debug, Clone, PartialEq, Eq, Hash)]
pub struct Ballot(Vec<Option<bool>>);

impl Ballot {
    /// Starts a ballot that has been sent to all `servers` servers.
    #[must_use]
    pub fn new(servers: usize) -> Self {
        Self(vec![None; servers])
    }

    /// Records a server's vote. A second vote from the same server is ignored.
    pub fn told(&mut self, server: usize, says_yes: bool) {
        self.0[server].get_or_insert(says_yes);
    }

    /// Records whether a server has a token, in a ballot on whether that token's hold is still
    /// active.
    ///
    /// A server in quarantine abstains unless it has the token, because it may have forgotten a
    /// vote that the holder still relies on.
    pub fn saw(&mut self, server: usize, has_token: bool, in_quarantine: bool) {
        if has_token || !in_quarantine {
            self.told(server, has_token);
        }
    }

    /// Returns whether a majority voted yes, or `None` while the missing votes could change the
    /// result.
    #[must_use]
    pub fn result(&self) -> Option<bool> {
        let count_votes = |wanted| self.0.iter().filter(|vote| **vote == Some(wanted)).count();
        let majority = majority(self.0.len());
        if count_votes(true) >= majority {
            Some(true)
        } else if self.0.len() - count_votes(false) < majority {
            Some(false)
        } else {
            None
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_majority_decides_and_each_server_counts_once() {
        let after = |answers: &[(usize, bool)]| {
            let mut ballot = Ballot::new(5);
            for (server, says_yes) in answers {
                ballot.told(*server, *says_yes);
            }
            ballot.result()
        };
        assert_eq!(after(&[(0, true), (1, true), (1, true), (0, false)]), None);
        assert_eq!(after(&[(0, true), (1, true), (3, false), (4, true)]), Some(true));
        assert_eq!(after(&[(0, true), (1, false), (2, false)]), None);
        assert_eq!(after(&[(0, false), (1, false), (2, false)]), Some(false));
    }
}
