//! Finds the *service role*. If credentials rotate between several login roles, this is the
//! permanent role that they all belong to, and that owns the schema.

use super::connection::Connection;
use super::failure::Failure;

/// Selects the roles that have all of the login's privileges, so that their code gains nothing by
/// running as the login. Membership is not enough, because an administrator is often a member of a
/// weaker role. Nor is `SET ROLE`, because a function can reset it.
///
/// `pg_shdepend` lists what a role owns or was granted, across all databases. AWS Secrets Manager
/// alternates between `NAME` and `NAME_clone`, so the clone's privileges are meant for both.
pub(super) const EQUIVALENT_ROLES_SQL: &str = "SELECT r.rolname FROM pg_roles me \
     JOIN pg_auth_members m ON m.member = me.oid JOIN pg_roles r ON r.oid = m.roleid \
     JOIN pg_database here ON here.datname = current_database() \
     WHERE me.rolname = session_user AND NOT starts_with(r.rolname, 'pg_') \
         AND NOT (me.rolsuper OR me.rolcreaterole OR me.rolcreatedb OR me.rolreplication \
             OR me.rolbypassrls) \
         AND NOT EXISTS (SELECT FROM pg_auth_members other WHERE other.member = me.oid \
             AND (other.admin_option OR NOT pg_has_role(r.oid, other.roleid, 'USAGE'))) \
         AND (me.rolname = r.rolname || '_clone' OR NOT EXISTS (SELECT FROM pg_shdepend d \
             WHERE d.refclassid = 'pg_authid'::regclass AND d.refobjid = me.oid \
                 AND (d.classid, d.objid, d.deptype) <> ('pg_database'::regclass, here.oid, 'a') \
                 AND NOT EXISTS (SELECT FROM pg_class c WHERE c.relpersistence = 't' \
                     AND (d.dbid, d.classid, d.objid) = (here.oid, c.tableoid, c.oid))))";

/// Returns the `owner` option, or else the role that this handle has already trusted for this user.
/// New connections thus keep trusting it if a migration gives the user its own privileges.
fn owner(conn: &Connection) -> Option<String> {
    let trusted = conn.config.trusted.lock().clone();
    let trusted = trusted.filter(|(user, _)| user == conn.user.as_deref().unwrap_or_default());
    conn.config.owner.clone().or_else(|| trusted.map(|(_, role)| role))
}

/// An SQL expression for the [`owner`], or for the empty name, which matches no role. It is
/// hex-encoded because a name may contain any quote character.
pub(super) fn named_owner(conn: &Connection) -> String {
    let bytes = owner(conn).unwrap_or_default().into_bytes().into_iter();
    let hex = bytes.map(|byte| format!("{byte:02x}")).collect::<Vec<_>>().concat();
    format!("convert_from(decode('{hex}', 'hex'), 'UTF8')")
}

/// Finds the service role, and switches to it if the login does not inherit its privileges. If the
/// login does inherit them and the role should own new tables, returns its quoted name.
///
/// Without the `owner` option, a user named in the URL owns its tables itself. It may later be
/// granted its own privileges, and would then distrust tables owned by its group.
pub(super) async fn join_service(conn: &mut Connection) -> Result<Option<String>, Failure> {
    let config = &conn.config;
    let (named, name) = (config.owner.is_some(), config.schema_name());
    let candidates =
        if owner(conn).is_some() { named_owner(conn) } else { EQUIVALENT_ROLES_SQL.to_owned() };
    let rotates = conn.user.as_deref() != config.login.user();
    let sql = format!(
        "SELECT quote_ident(r.rolname), \
             NOT inherits AND coalesce(has_schema_privilege(r.oid, n.oid, 'USAGE') \
                     AND NOT has_schema_privilege(n.oid, 'USAGE'), \
                 is_shared AND has_database_privilege(r.oid, current_database(), 'CREATE') \
                     AND ({rotates} OR NOT has_database_privilege(current_database(), 'CREATE'))), \
             inherits AND coalesce(has_schema_privilege(r.oid, n.oid, 'CREATE'), true) \
                 AND coalesce(c.relowner = r.oid, is_shared OR n.nspowner = r.oid) \
         FROM pg_roles r JOIN pg_roles me ON me.rolname = session_user \
         LEFT JOIN pg_namespace n ON n.nspname = '{name}' \
         LEFT JOIN pg_class c ON c.relnamespace = n.oid AND c.relname = 'state', \
         LATERAL (SELECT pg_has_role(r.oid, 'USAGE'), {named} OR {rotates}) f(inherits, is_shared) \
         WHERE r.rolname IN ({candidates}) AND r.rolname <> current_user \
             AND pg_has_role(me.oid, r.oid, CASE WHEN \
                 current_setting('server_version_num')::int < 160000 THEN 'MEMBER' ELSE 'SET' END) \
         ORDER BY 1"
    );
    let rows = conn.query_text(&sql).await?;
    let role_if = |at: usize| rows.iter().find(|row| row.get(at) == Some("t"))?.get(0);
    let [acting, owning] = [1, 2].map(|at| role_if(at).map(str::to_owned));
    conn.act_as(acting).await?;
    Ok(owning)
}

/// Selects a role that both `o.owner` and the login belong to, or NULL.
pub(super) const COMMON_ROLE_SQL: &str = "SELECT min(r.rolname::text) FROM pg_auth_members m \
     JOIN pg_roles r ON r.oid = m.roleid \
     WHERE m.member = o.owner AND NOT starts_with(r.rolname, 'pg_') \
         AND (r.rolname = current_user OR r.oid IN (SELECT roleid FROM pg_auth_members \
             WHERE pg_get_userbyid(member) = session_user))";
