-- The last step of an upgrade (upgrade.sql): carries holds and rights over. For new tables, this
-- only writes the row of leasehold.state.
DO $carry$
DECLARE
    older text := current_setting('lh.upgrades', true);
    command text;
BEGIN
    IF older = '3' THEN
        -- Version 3 had all holds on the disk, and its clients put nothing back after a crash. So
        -- its sessions are kept, and the first life begins with them, without a quarantine. Its
        -- waiting claims are left out, because their clients cannot ask for their places any more.
        DELETE FROM leasehold.kept_sessions;
        DELETE FROM leasehold.life;
        UPDATE leasehold.sessions SET kept = true;
        UPDATE leasehold.claims SET kept = true;
        INSERT INTO leasehold.kept_sessions SELECT * FROM leasehold.sessions;
        INSERT INTO leasehold.kept_claims
            SELECT c.* FROM leasehold.claims c JOIN leasehold.sessions s ON s.id = c.session
            WHERE c.fence IS NOT NULL;
        PERFORM leasehold.begin_life();
        -- A renewal that waits for the commit runs the old function, which leaves this table out.
        UPDATE leasehold.kept_sessions SET expires = clock_timestamp() + ttl;
        -- The holders of version 3 may finish their work.
        CREATE OR REPLACE FUNCTION leasehold.renew(
            the_session uuid, roll uuid[], OUT alive boolean, OUT lost uuid[]
        ) LANGUAGE sql VOLATILE SET search_path = pg_catalog, pg_temp AS $$
            SELECT * FROM leasehold.renew(the_session, roll, NULL, NULL)
        $$;
    ELSIF older = '1' AND (SELECT is_called FROM leasehold.fences)
        AND EXISTS (SELECT FROM leasehold.life WHERE born = xmin::text::bigint)
    THEN
        -- The life goes on, with all its holds. If no fence was ever drawn here, this may be a
        -- subscriber, whose life says nothing about the holds of its publisher.
        PERFORM leasehold.note_beginning();
    END IF;
    PERFORM leasehold.begin_life();
    IF coalesce(older, '') = '' THEN
        RETURN;
    END IF;
    PERFORM set_config('lh.upgrades', '', true);
    FOR command IN
        -- Each role gets the rights on the new tables that it has on the claims.
        WITH rights AS (
            SELECT a.privilege_type AS what,
                CASE a.grantee WHEN 0 THEN 'public' ELSE pg_get_userbyid(a.grantee) END AS whose
            FROM pg_class c, aclexplode(coalesce(c.relacl, acldefault('r', c.relowner))) a
            WHERE c.oid = 'leasehold.claims'::regclass
                AND pg_get_userbyid(a.grantee) <> current_user
                AND a.privilege_type IN ('SELECT', 'INSERT', 'UPDATE', 'DELETE')
        )
        SELECT format('GRANT %s ON leasehold.%I TO %I', what, added, whose)
            FROM rights, unnest(CASE older WHEN '1' THEN ARRAY['life_began'] ELSE ARRAY[
                'life_began', 'life', 'locks', 'ended', 'kept_sessions', 'kept_claims', 'lines'
            ] END) AS added
        UNION ALL
        -- Some databases let nobody call a new function.
        SELECT format('GRANT EXECUTE ON FUNCTION %s TO %I', p.oid::regprocedure, whose)
            FROM rights, pg_proc p
            WHERE what = 'INSERT' AND p.pronamespace = 'leasehold'::regnamespace
                AND NOT has_function_privilege(whose, p.oid, 'EXECUTE')
    LOOP
        EXECUTE command;
    END LOOP;
    PERFORM set_config('role', current_setting('lh.role'), true);
END $carry$;
