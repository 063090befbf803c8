
-- An UPDATE that does not assign the token's column would pass with the current holder's token, so
-- the transaction must have supplied that token itself. Arguments: the column, and whether the
-- UPDATE assigns it.
CREATE OR REPLACE FUNCTION :schema.leasehold_fence_column() RETURNS trigger
LANGUAGE plpgsql AS $$
DECLARE
    token text := to_jsonb(NEW) ->> TG_ARGV[0];
BEGIN
    IF TG_ARGV[1]::boolean THEN
        PERFORM set_config('leasehold.last_fence', token, true);
    ELSIF coalesce(current_setting('leasehold.fence', true), '') = ''
        AND token IS DISTINCT FROM current_setting('leasehold.last_fence', true) THEN
        RAISE EXCEPTION 'leasehold: no fence for %', TG_TABLE_NAME USING
            ERRCODE = 'LHF02',
            HINT = format('Assign %I in the UPDATE, or SET LOCAL leasehold.fence.', TG_ARGV[0]);
    END IF;
    RETURN NEW;
END
$$;

-- Triggers fire in the order of their names, so leasehold_fence checks the token after these two.
CREATE OR REPLACE TRIGGER leasehold_column_assigned BEFORE UPDATE OF :column ON :table
    FOR EACH ROW WHEN (OLD.:column = NEW.:column)
    EXECUTE FUNCTION :schema.leasehold_fence_column(:name, 'true');
CREATE OR REPLACE TRIGGER leasehold_column_required BEFORE UPDATE ON :table
    FOR EACH ROW WHEN (OLD.:column = NEW.:column)
    EXECUTE FUNCTION :schema.leasehold_fence_column(:name, 'false');
