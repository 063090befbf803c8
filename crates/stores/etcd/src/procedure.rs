//! The etcd gRPC methods that this store calls.

use std::marker::PhantomData;

use super::proto::{
    AuthenticateRequest, AuthenticateResponse, CompactionRequest, DeleteRequest, DeleteResponse,
    GrantRequest, GrantResponse, Header, LeaseRequest, LeaseResponse, MembersResponse, PutRequest,
    PutResponse, RangeRequest, RangeResponse, StatusResponse, TxnRequest, TxnResponse,
    WatchRequest, WatchResponse,
};

/// A method with request type `Q` and response type `A`, either of which may be streamed. `()` is
/// an empty message.
#[derive(Debug)]
pub(super) struct Procedure<Q, A> {
    pub(super) path: &'static str,
    pub(super) writes: bool,
    /// Extracts the header from a response that needed the cluster's consensus. `revisions.rs` uses
    /// its revision to detect a rollback.
    pub(super) revision: fn(&A) -> Option<Header>,
    types: PhantomData<fn(Q) -> A>,
}

impl<Q, A> Procedure<Q, A> {
    const fn writing(path: &'static str) -> Self {
        Self { path, writes: true, revision: |_| None, types: PhantomData }
    }

    const fn reading(path: &'static str) -> Self {
        Self { writes: false, ..Self::writing(path) }
    }

    const fn linearizable(self, revision: fn(&A) -> Option<Header>) -> Self {
        Self { revision, ..self }
    }
}

pub(super) const RANGE: Procedure<RangeRequest, RangeResponse> =
    Procedure::reading("/etcdserverpb.KV/Range").linearizable(|response| response.header);
pub(super) const PUT: Procedure<PutRequest, PutResponse> =
    Procedure::writing("/etcdserverpb.KV/Put").linearizable(|response| response.header);
pub(super) const DELETE: Procedure<DeleteRequest, DeleteResponse> =
    Procedure::writing("/etcdserverpb.KV/DeleteRange").linearizable(|response| response.header);
pub(super) const TXN: Procedure<TxnRequest, TxnResponse> =
    Procedure::writing("/etcdserverpb.KV/Txn").linearizable(|response| response.header);
pub(super) const COMPACT: Procedure<CompactionRequest, ()> =
    Procedure::writing("/etcdserverpb.KV/Compact");
pub(super) const WATCH: Procedure<WatchRequest, WatchResponse> =
    Procedure::reading("/etcdserverpb.Watch/Watch");
pub(super) const GRANT: Procedure<GrantRequest, GrantResponse> =
    Procedure::writing("/etcdserverpb.Lease/LeaseGrant");
pub(super) const REVOKE: Procedure<LeaseRequest, ()> =
    Procedure::writing("/etcdserverpb.Lease/LeaseRevoke");
/// The protocol defines this as a stream. Using one stream per request guarantees that the response
/// belongs to that request.
pub(super) const KEEP_ALIVE: Procedure<LeaseRequest, LeaseResponse> =
    Procedure::writing("/etcdserverpb.Lease/LeaseKeepAlive");
pub(super) const TIME_TO_LIVE: Procedure<LeaseRequest, LeaseResponse> =
    Procedure::reading("/etcdserverpb.Lease/LeaseTimeToLive");
pub(super) const AUTHENTICATE: Procedure<AuthenticateRequest, AuthenticateResponse> =
    Procedure::reading("/etcdserverpb.Auth/Authenticate");
pub(super) const STATUS: Procedure<(), StatusResponse> =
    Procedure::reading("/etcdserverpb.Maintenance/Status");
pub(super) const MEMBERS: Procedure<(), MembersResponse> =
    Procedure::reading("/etcdserverpb.Cluster/MemberList");
