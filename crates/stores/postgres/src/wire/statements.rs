//! The statements prepared on connections without a pooler.
//!
//! Each constant is a function call that also identifies its prepared statement. For some, `of`
//! prepares a fast path with the same result instead.

use tokio_postgres::types::Type;

/// The plain function calls.
pub(super) const ENTER: &str =
    "SELECT pg_catalog.to_json(leasehold.enter($1, $2, $3, $4, $5, $6, $7))::pg_catalog.text";
pub(super) const LEAVE: &str = "SELECT leasehold.leave($1, $2, $3)";
/// Variants that first try the fast path for an uncontended key.
pub(super) const ENTER_UNCONTENDED: &str = "SELECT \
     pg_catalog.to_json(leasehold.enter($1, $2, $3, $4, $5, $6, $7))::pg_catalog.text AS alone";
pub(super) const LEAVE_UNCONTENDED: &str = "SELECT leasehold.leave($1, $2, $3) AS alone";
/// The same for durable holds, which are written to disk.
pub(super) const ENTER_DURABLE: &str = "SELECT \
     pg_catalog.to_json(leasehold.enter($1, $2, $3, $4, $5, $6, $7))::pg_catalog.text AS durable";
pub(super) const LEAVE_DURABLE: &str = "SELECT leasehold.leave($1, $2, $3) AS durable";
/// Variants for a recently contended key, where trying the fast path would be wasted.
pub(super) const FOLLOW: &str = "SELECT coalesce(leasehold.follow($1, $2, $3, $6), \
     pg_catalog.to_json(leasehold.enter($1, $2, $3, $4, $5, $6, $7))::pg_catalog.text)";
pub(super) const HAND_OVER: &str =
    "SELECT coalesce(leasehold.hand_over($1, $2, $3), leasehold.leave($1, $2, $3))";
pub(super) const AWAIT_TURN: &str = "SELECT leasehold.await_turn($1, $2, $3)";
/// Variants for single-claim sessions.
pub(super) const ENTER_SOLE: &str =
    "SELECT leasehold.enter_sole($1, $2, $3, $4, $5, $6, $7, $8, $9, $10)";
pub(super) const LEAVE_SOLE: &str = "SELECT leasehold.leave($1, $2, $3), leasehold.close($1)";
/// Variants for batches (`groups.rs`).
pub(super) const ENTER_GROUP: &str = "SELECT served, drawn, known, contents, versions \
     FROM leasehold.enter_group($1, $2, $3, $4, $5, $6, $7, $8, $9, $10, $11)";
pub(super) const LEAVE_GROUP: &str = "SELECT leasehold.leave_group($1, $2, $3, $4, $5, $6)";
/// Variants for one idempotency key with a non-durable hold.
pub(super) const ENTER_ID: &str =
    "SELECT * FROM leasehold.enter_group($1, $2, $3, $4, $5, $6, $7, $8, $9, $10, $11)";
pub(super) const LEAVE_ID: &str = "SELECT * FROM leasehold.leave_group($1, $2, $3, $4, $5, $6)";

pub(super) struct StatementSpec {
    /// The equivalent function call, with the same parameters and result.
    pub(super) call: &'static str,
    pub(super) sql: String,
    pub(super) types: Vec<Type>,
}

pub(super) fn of(schema: &str) -> Vec<StatementSpec> {
    let claim = [Type::UUID, Type::UUID, Type::TEXT];
    let share = [Type::INT8, Type::INT8, Type::TEXT, Type::TEXT];
    let terms = [Type::INT8, Type::TEXT, Type::TEXT];
    let claims = [Type::UUID_ARRAY, Type::UUID_ARRAY, Type::TEXT_ARRAY];
    let shares = [Type::INT8_ARRAY, Type::INT8_ARRAY, Type::TEXT_ARRAY, Type::BOOL_ARRAY];
    let sessions = [Type::INT8_ARRAY, Type::TEXT_ARRAY, Type::TEXT, Type::BOOL];
    let ends = [Type::BOOL_ARRAY, Type::BYTEA_ARRAY, Type::INT8_ARRAY];
    [
        (ENTER, ENTER, [&claim[..], &share].concat()),
        (ENTER_DURABLE, include_str!("../enter_durable.sql"), [&claim[..], &share].concat()),
        (ENTER_UNCONTENDED, include_str!("../enter.sql"), [&claim[..], &share].concat()),
        (FOLLOW, FOLLOW, [&claim[..], &share].concat()),
        (HAND_OVER, HAND_OVER, claim.to_vec()),
        (AWAIT_TURN, AWAIT_TURN, claim.to_vec()),
        (LEAVE, LEAVE, claim.to_vec()),
        (LEAVE_DURABLE, include_str!("../leave_durable.sql"), claim.to_vec()),
        (LEAVE_UNCONTENDED, include_str!("../leave.sql"), claim.to_vec()),
        (ENTER_SOLE, ENTER_SOLE, [&claim[..], &share, &terms].concat()),
        (LEAVE_SOLE, LEAVE_SOLE, claim.to_vec()),
        (ENTER_GROUP, ENTER_GROUP, [&claims[..], &shares, &sessions].concat()),
        (LEAVE_GROUP, LEAVE_GROUP, [&claims[..], &ends].concat()),
        (ENTER_ID, include_str!("../enter_id.sql"), [&claims[..], &shares, &sessions].concat()),
        (LEAVE_ID, include_str!("../leave_id.sql"), [claims, ends].concat()),
    ]
    .into_iter()
    .map(|(call, sql, types)| StatementSpec { call, sql: sql.replace("leasehold", schema), types })
    .collect()
}
