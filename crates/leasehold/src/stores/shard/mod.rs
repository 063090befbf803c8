#![doc = include_str!("../shard.md")]

mod list;
mod store;

use std::fmt;
use std::sync::Arc;

use leasehold_core::{Key, shard};
use leasehold_store::error::{Error, ErrorKind, Result};
use leasehold_store::property::{Properties, Property};
use leasehold_store::store::{Guarantees, Store};

use self::list::Shard;
use super::text::is_scheme;

/// A shard needs records for the shard list, and clock-based fencing tokens, which keep increasing
/// when a key moves to another shard.
const REQUIRED_PROPERTIES: Properties =
    Properties::of(&[Property::Machines, Property::Records, Property::FencesSurviveDataLoss]);

/// A store that distributes keys across several stores. Clones share the same stores.
#[derive(Clone)]
pub struct Shards {
    members: Vec<Arc<Shard>>,
    router: shard::Shards,
    /// Whether this is a client's view of a single shard.
    is_part: bool,
}

impl Shards {
    pub(crate) const LIST: &str = "leasehold:shards";

    /// Creates a store that shards keys across `stores`.
    ///
    /// # Errors
    ///
    /// [`ErrorKind::Invalid`] if `stores` is empty, has duplicates or mixes store types, or
    /// [`ErrorKind::Unsupported`] for a store that cannot be a shard.
    pub fn new(stores: Vec<Arc<dyn Store>>) -> Result<Self> {
        let invalid = |detail: &str| Error::new(ErrorKind::Invalid, "set up the shards", detail);
        let Some(first) = stores.first() else { return Err(invalid("no stores are listed")) };
        let guarantees = first.guarantees();
        let missing = REQUIRED_PROPERTIES - guarantees.properties;
        if !missing.is_empty() {
            let detail = format!(
                "each shard needs {missing}, so that all clients find a key and its fencing \
                 tokens keep increasing when it moves to another shard. Use Redis or PostgreSQL"
            );
            return Err(Error::new(ErrorKind::Unsupported, "set up the shards", detail).at(first));
        }
        if stores.iter().any(|store| store.guarantees() != guarantees) {
            return Err(invalid(
                "the stores have different guarantees. Use stores of the same type",
            ));
        }
        let names: Vec<String> = stores.iter().map(|store| name(&store.to_string())).collect();
        let mut all: Vec<_> = names.iter().cloned().zip(stores.iter().cloned()).collect();
        all.sort_unstable_by(|(one, _), (other, _)| one.cmp(other));
        let (list, all): (Vec<_>, Vec<_>) = all.into_iter().unzip();
        if list.windows(2).any(|pair| pair[0] == pair[1]) {
            return Err(invalid("a store is listed twice"));
        }
        let (router, list, all) = (shard::Shards::new(names), Arc::from(list), Arc::from(all));
        let member = |store| Arc::new(Shard::new(store, &list, &all));
        let members = stores.into_iter().map(member).collect();
        Ok(Self { members, router, is_part: false })
    }

    /// Like [`Shards::new`], but ignores the lists on the stores. `names` determine the routing.
    pub(crate) fn unchecked(names: &[String], stores: Vec<Arc<dyn Store>>) -> Self {
        let members = stores.into_iter().map(Shard::unchecked).map(Arc::new).collect();
        Self { members, router: shard::Shards::new(names), is_part: false }
    }

    /// Returns each store with its name in the shard list.
    pub(crate) fn servers(&self) -> Vec<(String, Arc<dyn Store>)> {
        let stores = self.members.iter().map(|member| Arc::clone(&member.store));
        stores.map(|store| (name(&store.to_string()), store)).collect()
    }

    /// Returns the binding shard list on `store`.
    pub(crate) async fn list_of(store: &Arc<dyn Store>) -> Result<Option<Vec<String>>> {
        Shard::unchecked(Arc::clone(store)).known().await
    }

    /// Makes these shards the binding list on `store`.
    pub(crate) async fn write_list(&self, store: &Arc<dyn Store>) -> Result<()> {
        Shard::new(Arc::clone(store), &self.members[0].list, &Arc::default()).adopt().await
    }

    fn member(&self, key: &Key) -> &Arc<Shard> {
        &self.members[self.router.of(key)]
    }

    fn common(&self) -> Guarantees {
        let mut common = self.members[0].store.guarantees();
        // Other libraries do not know which shard has a key.
        common.properties = common.properties - Property::ForeignClients.into();
        for member in &self.members[1..] {
            let own = member.store.guarantees();
            common.properties = common.properties.common(own.properties);
            common.enters_together &= own.enters_together;
            common.takes_permits &= own.takes_permits;
            common.seals &= own.seals;
            common.freezes &= own.freezes;
            common.shortens &= own.shortens;
            common.tells_time_left &= own.tells_time_left;
            common.longest_line = common.longest_line.min(own.longest_line);
            common.lapse_delay = common.lapse_delay.max(own.lapse_delay);
            common.brief_quarantine = common.brief_quarantine.max(own.brief_quarantine);
            common.clock_uncertainty = common.clock_uncertainty.max(own.clock_uncertainty);
            common.clock_resolution = common.clock_resolution.max(own.clock_resolution);
        }
        common
    }
}

/// Splits `URL,URL,…`, but only at commas before a scheme, because a URL may list several hosts.
pub(super) fn urls(text: &str) -> Vec<&str> {
    let begins = |rest: &str| {
        let scheme = rest.split_once("://").map(|(scheme, _)| scheme.trim());
        scheme.is_some_and(|scheme| is_scheme(scheme.trim_start_matches("jdbc:")))
    };
    let commas = text.match_indices(',').map(|(at, _)| at).filter(|at| begins(&text[at + 1..]));
    let mut from = 0;
    let mut urls: Vec<_> =
        commas.map(|at| &text[std::mem::replace(&mut from, at + 1)..at]).collect();
    urls.push(&text[from..]);
    urls
}

/// A store's URL without the user, which may differ between clients.
pub(super) fn name(shown: &str) -> String {
    let Some((scheme, rest)) = shown.split_once("://") else { return shown.to_owned() };
    let (authority, place) = rest.split_at(rest.find(['/', '?']).unwrap_or(rest.len()));
    let hosts = authority.rsplit('@').next().unwrap_or_default();
    format!("{scheme}://{hosts}{place}")
}

/// A single shard displays its own URL, so that errors identify it.
impl fmt::Display for Shards {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if !self.is_part {
            f.write_str("shard:")?;
        }
        for (at, member) in self.members.iter().enumerate() {
            let comma = if at == 0 { "" } else { "," };
            write!(f, "{comma}{}", member.store)?;
        }
        Ok(())
    }
}

impl fmt::Debug for Shards {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "Shards({self})")
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use leasehold_core::{Claim, ClaimId, Enter, Note, Place, Renewed, SessionId, Terms};

    use super::*;
    use crate::stores::Memory;

    #[test]
    fn a_comma_separates_urls_only_before_a_scheme() {
        for (text, parts) in [
            ("redis://a", vec!["redis://a"]),
            ("redis://a:1,redis://b", vec!["redis://a:1", "redis://b"]),
            ("postgres://a,b/x,postgres://c:5,d/x", vec!["postgres://a,b/x", "postgres://c:5,d/x"]),
            ("redis://:p,q@a?prefix=x,redis://b", vec!["redis://:p,q@a?prefix=x", "redis://b"]),
            ("", vec![""]),
        ] {
            assert_eq!(urls(text), parts);
        }
    }

    #[test]
    fn a_shards_name_omits_the_user() {
        for (url, expected) in [
            ("redis://me@a:6379/0?prefix=x@y", "redis://a:6379/0?prefix=x@y"),
            ("redis+sentinel://a:1,b:2/main/0", "redis+sentinel://a:1,b:2/main/0"),
            ("redis+unix:///run/s?db=0", "redis+unix:///run/s?db=0"),
        ] {
            assert_eq!(name(url), expected);
        }
    }

    /// Closing the session on all shards would free locks before their holders learn of the loss.
    #[tokio::test]
    async fn losing_one_shards_session_keeps_holds_on_other_shards() {
        let stores = [(); 2].map(|()| Arc::new(Memory::new()) as Arc<dyn Store>);
        let (list, all) = (Arc::from(["a", "b"].map(str::to_owned)), Arc::from(stores.clone()));
        let member = |store| Arc::new(Shard::new(store, &list, &all));
        let members = stores.clone().into_iter().map(member).collect();
        let shards = Shards { members, router: shard::Shards::new(["a", "b"]), is_part: false };
        let terms = Terms { ttl: Duration::from_mins(1), owner: Note::default(), detached: false };
        let session = shards.open(&terms).await.unwrap();
        let mut keys = (0..).map(|number| Key::new(&format!("k{number}")).unwrap());
        let key = keys.find(|key| shards.shard_of(key) == 1).unwrap();
        let claim = Claim::exclusive(ClaimId::from_random([1; 16]), key, Note::default());
        let place = shards.enter(&session, &claim, Enter::Try).await.unwrap();
        assert!(matches!(place, Place::Held(_)), "{place:?}");
        let first = session.as_str().split(',').next().unwrap();
        stores[0].close(&SessionId::new(first)).await.unwrap();
        let renewed = shards.renew(&session, std::slice::from_ref(&claim)).await.unwrap();
        assert_eq!(renewed, Renewed::Ended);
        assert_eq!(stores[1].inspect(&claim.key).await.unwrap().holders.len(), 1);
    }

    /// A client keeps a lock between tasks while it sees no waiters. After resharding, waiters may
    /// be on another shard.
    #[tokio::test]
    async fn is_awaited_fails_with_an_outdated_shard_list() {
        let store = Arc::new(Memory::new()) as Arc<dyn Store>;
        let [new, old] = ["a", "b"].map(|name| {
            let (list, all) = (Arc::from([name.to_owned()]), Arc::from([Arc::clone(&store)]));
            let member = Arc::new(Shard::new(Arc::clone(&store), &list, &all));
            Shards { members: vec![member], router: shard::Shards::new([name]), is_part: false }
        });
        let key = Key::new("k").unwrap();
        assert!(!new.is_awaited(&key).await.unwrap(), "there are no waiters");
        old.is_awaited(&key).await.unwrap_err();
    }
}
