-- The last step of an upgrade (upgrade.sql), which migrates holds and privileges. For new tables,
-- it only initializes leasehold.state.
DO $carry$
DECLARE
    older text := current_setting('lh.upgrades', true);
    command text;
BEGIN
    IF older = '3' THEN
        -- Version 3 stored all holds on disk, and its clients restore nothing after a crash. Its
        -- sessions therefore become durable, and the first life needs no quarantine. Its waiters
        -- are dropped, because their clients can no longer poll.
        DELETE FROM leasehold.kept_sessions;
        DELETE FROM leasehold.life;
        UPDATE leasehold.sessions SET durable = true;
        UPDATE leasehold.claims SET kept = true;
        INSERT INTO leasehold.kept_sessions SELECT * FROM leasehold.sessions;
        INSERT INTO leasehold.kept_claims
            SELECT c.* FROM leasehold.claims c JOIN leasehold.sessions s ON s.id = c.session
            WHERE c.fence IS NOT NULL;
        PERFORM leasehold.begin_life();
        -- A renewal that is waiting for this commit runs the old function, which skips this table.
        UPDATE leasehold.kept_sessions SET expires = clock_timestamp() + ttl;
    ELSIF older = '1' AND (SELECT is_called FROM leasehold.fences)
        AND EXISTS (SELECT FROM leasehold.life WHERE born = xmin::text::bigint)
    THEN
        -- Continue the current life with its holds. If no token was ever drawn here, this may be a
        -- subscriber, whose life says nothing about the holds on its publisher.
        PERFORM leasehold.note_beginning();
    END IF;
    PERFORM leasehold.begin_life();
    IF coalesce(older, '') = '' THEN
        RETURN;
    END IF;
    PERFORM set_config('lh.upgrades', '', true);
    FOR command IN
        -- Give each role the same privileges on the new tables as on the claims table.
        WITH rights AS (
            SELECT a.privilege_type AS what,
                CASE a.grantee WHEN 0 THEN 'public' ELSE pg_get_userbyid(a.grantee) END AS whose
            FROM pg_class c, aclexplode(coalesce(c.relacl, acldefault('r', c.relowner))) a
            WHERE c.oid = 'leasehold.claims'::regclass
                AND pg_get_userbyid(a.grantee) <> current_user
                AND a.privilege_type IN ('SELECT', 'INSERT', 'UPDATE', 'DELETE')
        )
        SELECT format('GRANT %s ON leasehold.%I TO %I', what, added, whose)
            FROM rights, unnest(CASE older WHEN '1' THEN ARRAY['life_began'] WHEN '3' THEN ARRAY[
                'life_began', 'life', 'locks', 'ended', 'kept_sessions', 'kept_claims', 'lines'
            ] END) AS added
        UNION ALL
        -- In some databases, new functions are not executable by default. Grant them to each role
        -- that can add or release a claim.
        SELECT format('GRANT EXECUTE ON FUNCTION %s TO %I', p.oid::regprocedure, whose)
            FROM pg_proc p, (
                SELECT whose FROM rights WHERE what = 'INSERT'
                UNION SELECT CASE a.grantee WHEN 0 THEN 'public' ELSE pg_get_userbyid(a.grantee) END
                    FROM pg_proc, aclexplode(coalesce(proacl, acldefault('f', proowner))) a
                    WHERE oid = 'leasehold.leave'::regproc
            ) callers
            WHERE p.pronamespace = 'leasehold'::regnamespace
                AND p.oid <> ALL (current_setting('lh.functions')::oid[])
                AND NOT has_function_privilege(whose, p.oid, 'EXECUTE')
    LOOP
        EXECUTE command;
    END LOOP;
    PERFORM set_config('role', current_setting('lh.role'), true);
END $carry$;
