//! The tests for `leasehold-register`. That crate is optimized even in debug builds, so its tests
//! would take minutes to compile there.
