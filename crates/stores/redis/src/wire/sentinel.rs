//! Discovers the primary through the sentinels.
//!
//! All sentinels are queried concurrently, and each response carries a *configuration epoch*. A
//! failover needs a majority of the sentinels and starts a new epoch, so the highest epoch wins
//! over a stale response from a sentinel that was unreachable. If only a minority responds, its
//! epoch must not be older than the last accepted one. See
//! <https://redis.io/docs/latest/operate/oss_and_stack/management/sentinel/#configuration-epochs>.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use futures::stream::{FuturesUnordered, StreamExt};
use leasehold_core::quorum::majority;
use leasehold_store::error::ErrorKind;
use leasehold_store::random;
use tokio::sync::Notify;

use super::super::config::{Address, Config, Sentinels};
use super::failure::{Failure, FailureExt as _, within};
use super::link::{Named, PushMessage, Wire};

const SWITCHED: &str = "+switch-master";

const RETRY: (Duration, Duration) = (Duration::from_millis(50), Duration::from_secs(2));

/// A client's connections to the sentinels, each subscribed to failover announcements.
#[derive(Debug)]
pub(super) struct SentinelWatch {
    sentinels: Sentinels,
    patience: Duration,
    /// Each sentinel's connection is opened lazily.
    kept: Vec<Option<Wire>>,
    told: Arc<Notify>,
    /// The last accepted epoch, shared by all of the store handle's connections.
    epoch: Arc<AtomicU64>,
}

impl SentinelWatch {
    pub(super) fn new(sentinels: Sentinels, patience: Duration, epoch: Arc<AtomicU64>) -> Self {
        let kept = sentinels.each.iter().map(|_| None).collect();
        Self { sentinels, patience, kept, told: Arc::default(), epoch }
    }

    /// An unresponsive sentinel delays this by `patience`, unless a majority responds.
    pub(super) async fn primary(&mut self) -> Result<Address, Failure> {
        let epoch = Arc::clone(&self.epoch);
        newest(&mut self.ask(), &epoch).await
    }

    /// Resolves when `primary` is no longer the primary. Announcements can be lost with their
    /// connection, so the sentinels are also polled every `look_again`.
    pub(super) async fn moved(mut self, primary: Address, look_again: Duration) {
        let (told, epoch) = (Arc::clone(&self.told), Arc::clone(&self.epoch));
        let mut backoff = random::backoff(RETRY);
        loop {
            let mut asked = self.ask();
            let pause = match newest(&mut asked, &epoch).await {
                Ok(now) if now != primary => return,
                Ok(_) => {
                    backoff.reset();
                    look_again
                }
                Err(_) => backoff.next_wait(),
            };
            // Let slower sentinels finish connecting, so that their connections are kept too.
            let others = async {
                while asked.next().await.is_some() {}
                std::future::pending::<()>().await;
            };
            tokio::select! {
                () = told.notified() => {}
                () = tokio::time::sleep(pause) => {}
                () = others => {}
            }
        }
    }

    fn ask(&mut self) -> FuturesUnordered<impl Future<Output = Result<Named, Failure>>> {
        let (group, told, patience) = (&self.sentinels.group, &self.told, self.patience);
        let each = self.sentinels.each.iter().zip(&mut self.kept);
        let asked = each.map(move |(sentinel, kept)| {
            within(patience, async move {
                let wire = match kept.take() {
                    Some(wire) if !wire.has_ended() && wire.unanswered() < patience => wire,
                    _ => connect(sentinel, told).await?,
                };
                let wire = kept.insert(wire);
                // Subscribing again is harmless, and the query works even if subscribing is denied.
                let (_, named) = futures::join!(wire.subscribe(SWITCHED), wire.named(group));
                named
            })
        });
        asked.collect()
    }
}

async fn connect(sentinel: &Config, told: &Arc<Notify>) -> Result<Wire, Failure> {
    let told = Arc::clone(told);
    let heard = move |message: PushMessage<'_>| {
        if matches!(message, PushMessage::Message { .. }) {
            told.notify_one();
        }
    };
    Wire::connect(sentinel, &[], heard, || {}).await
}

/// Returns the newest primary that a majority reports. `epoch` is the last accepted epoch.
///
/// A sentinel that missed a failover reports the old primary until it catches up. An epoch older
/// than the last one is therefore accepted only if a majority responds and no response is newer. It
/// must be accepted then, because epochs restart at 0 when an operator recreates the sentinels.
async fn newest(
    asked: &mut FuturesUnordered<impl Future<Output = Result<Named, Failure>>>,
    epoch: &AtomicU64,
) -> Result<Address, Failure> {
    let (sentinels, last) = (asked.len(), epoch.load(Ordering::Relaxed));
    let (mut newest, mut answers, mut failures) = (None::<Named>, 0, Vec::new());
    while (answers < majority(sentinels)
        || newest.as_ref().is_some_and(|newest| newest.epoch < last))
        && let Some(answer) = asked.next().await
    {
        match answer {
            Ok(named) => {
                answers += 1;
                if newest.as_ref().is_none_or(|newest| named.epoch > newest.epoch) {
                    newest = Some(named);
                }
            }
            Err(why) => failures.push(why),
        }
    }
    match (newest, Failure::of_several(failures, sentinels)) {
        (Some(named), _) if named.epoch < last && answers < majority(sentinels) => {
            let detail = "the reachable sentinels do not know about the latest failover";
            Err(Failure::new(ErrorKind::Unavailable, detail))
        }
        (Some(named), _) => {
            // Do not overwrite a newer epoch from another connection.
            let _ = epoch.compare_exchange(last, named.epoch, Ordering::Relaxed, Ordering::Relaxed);
            Ok(Address::Tcp(named.server))
        }
        (None, Some(failure)) => Err(failure.of("no sentinel could identify the primary")),
        (None, None) => Err(Failure::new(ErrorKind::Invalid, "the URL lists no sentinel")),
    }
}

#[cfg(test)]
mod tests {
    use leasehold_store::url::Member;
    use leasehold_testbed::{Redis as TestRedis, RedisSentinel};

    use super::super::super::config::Location;
    use super::*;

    /// The only reachable sentinel may be one that missed the failover.
    #[tokio::test]
    async fn a_minority_does_not_lead_back_to_an_old_primary() {
        let last = AtomicU64::new(0);
        let server = |port| Member { host: "localhost".to_owned(), port };
        let named = |epoch, port| Ok(Named { epoch, server: server(port) });
        let away = || Err(Failure::unanswered(Duration::ZERO));
        let ask = async |answers: [Result<Named, Failure>; 3]| {
            let answers = answers.map(std::future::ready);
            let mut asked: FuturesUnordered<_> = answers.into_iter().collect();
            newest(&mut asked, &last).await.ok()
        };
        let [old, new] = [1, 2].map(|port| Some(Address::Tcp(server(port))));
        assert_eq!(ask([named(7, 1), named(8, 2), away()]).await, new);
        assert_eq!(ask([named(7, 1), away(), away()]).await, None, "it was away");
        assert_eq!(ask([named(7, 1), named(7, 1), named(8, 2)]).await, new, "two were away");
        assert_eq!(ask([named(7, 1), named(7, 1), away()]).await, old, "a majority decides");
        assert_eq!(ask([named(7, 1), away(), away()]).await, old, "it agrees with the majority");
    }

    /// Clients must not reconnect to every sentinel on each poll.
    #[tokio::test]
    async fn a_client_asks_each_sentinel_over_one_connection() {
        const ROUNDS: usize = 20;
        let servers = RedisSentinel::start(&TestRedis::options());
        let config = Config::parse(&format!("{}?timeout=10m", servers.url())).unwrap();
        let Location::Sentinels(sentinels) = config.place else { panic!("{}", servers.url()) };
        let mut watch = SentinelWatch::new(sentinels, config.timeout, Arc::default());
        let connections = || servers.counted("total_connections_received");
        let before = connections();
        for _ in 0..ROUNDS {
            let mut asked = watch.ask();
            while let Some(answer) = asked.next().await {
                answer.unwrap();
            }
        }
        // Reading the counter also opens connections.
        let made = connections() - before;
        assert!(made < ROUNDS, "{made}");
    }
}
