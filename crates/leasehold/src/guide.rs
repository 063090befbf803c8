//! Guides for each use case, with examples, common mistakes, options and limits. The rate limiting
//! guide is in [`limiter`](crate::limiter).

// These manual pages link to files. The first definition of a link wins, so including `links.md`
// first redirects them to modules.
//
// Git for Windows checks out the `docs` symlink as a plain file, so the pages are only included
// under rustdoc, here and in other modules.
#![cfg_attr(not(doc), allow(missing_docs))]

#[doc = include_str!("links.md")]
#[cfg_attr(doc, doc = include_str!("../docs/lock.md"))]
pub mod lock {}

#[doc = include_str!("links.md")]
#[cfg_attr(doc, doc = include_str!("../docs/rwlock.md"))]
pub mod rwlock {}

#[doc = include_str!("links.md")]
#[cfg_attr(doc, doc = include_str!("../docs/semaphore.md"))]
pub mod semaphore {}

#[doc = include_str!("links.md")]
#[cfg_attr(doc, doc = include_str!("../docs/election.md"))]
pub mod election {}

#[doc = include_str!("links.md")]
#[cfg_attr(doc, doc = include_str!("../docs/job.md"))]
pub mod job {}

#[doc = include_str!("links.md")]
#[cfg_attr(doc, doc = include_str!("../docs/many.md"))]
pub mod many {}

#[doc = include_str!("links.md")]
#[cfg_attr(doc, doc = include_str!("../docs/linger.md"))]
pub mod linger {}

#[doc = include_str!("links.md")]
#[cfg_attr(doc, doc = include_str!("../docs/deadlock.md"))]
pub mod deadlock {}

#[cfg_attr(doc, doc = include_str!("../docs/traces.md"))]
pub mod traces {}

#[doc = include_str!("links.md")]
#[cfg_attr(doc, doc = include_str!("../docs/ttl.md"))]
pub mod ttl {}

#[doc = include_str!("links.md")]
#[cfg_attr(doc, doc = include_str!("../docs/idempotency.md"))]
pub mod idempotency {}

#[doc = include_str!("links.md")]
#[cfg_attr(doc, doc = include_str!("../docs/pool.md"))]
pub mod pool {}

#[doc = include_str!("links.md")]
#[cfg_attr(doc, doc = include_str!("../docs/deploy.md"))]
pub mod deploy {}

#[doc = include_str!("links.md")]
#[cfg_attr(doc, doc = include_str!("../docs/moving.md"))]
pub mod moving {}
