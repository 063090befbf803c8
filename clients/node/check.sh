#!/usr/bin/env bash
# Packs the client and its native engine, installs them outside the checkout, and tests them there.
# It uses the files of `cargo build --workspace --all-features`, and needs redis-server, Node 20
# and the servers of clients/databases.sh.
# OLDEST_NODE may name the program of Node 18: `import` and `require` are then tried with it, too.
set -euo pipefail
cd "$(dirname "$0")/../.."
[[ -n ${TEST_POSTGRES_PORT-} ]] || exec clients/databases.sh clients/node/check.sh "$@"
source tools/install.sh

examples=$PWD/docs/examples
corpus=$PWD/clients/corpus
player=$PWD/clients/header/play.py
built=$(realpath "${CARGO_TARGET_DIR:-target}/debug")
export LEASEHOLD=${LEASEHOLD:-$built/leasehold}
library=$built/libleasehold_node.so
[[ -e $library && -e $LEASEHOLD ]] || cargo build --locked --workspace --all-features
peers=${LEASEHOLD_PEERS_DIR:-$PWD/target/peers}/node-recipes
provide_node_modules clients/node/tests/peers "$peers" &
installing=$!

work=$(mktemp -d)
server=
trap '[[ -z $server ]] || kill "$server"; wait; rm -rf "$work"' EXIT
# Without its symbols, the library is packed in a third of the time.
strip -o "$work/library" "$library"
# It would take as long again to pack the program itself.
printf '#!/bin/sh\nexec "%s" "$@"\n' "$LEASEHOLD" | install /dev/stdin "$work/leasehold"
tools/npm.sh "$work/out" "$work/library" "$(rustc --print host-tuple)" "$work/leasehold"
wait "$installing"

# Next.js does not follow a link to a node_modules outside its project, so the packages are copied.
check_bundlers() (
    provide_node_modules tests/bundlers "${peers%/*}/node-bundlers"
    mkdir "$work/bundled"
    cp -R "${peers%/*}/node-bundlers/node_modules" tests REFERENCE.md "$work/bundled"
    cp -R node_modules/leasehold-client* "$work/bundled/node_modules"
    cd "$work/bundled"
    echo '{ "private": true }' >package.json
    node --test-reporter=tap tests/bundlers/apps.mjs
)

mkdir "$work/node"
cp -R clients/cases "$work/"
cp -R clients/node/{tests,leasehold-client.test.mjs,README.md,REFERENCE.md} docs/recipes/node.md docs/orms.md "$work/node/"
ln -s "$peers/node_modules" "$work/node_modules"
# An install from the folder has the types for `require`, too.
mkdir "$work/app" "$work/folder"
cp -R clients/node/{package.json,leasehold-client.mjs,leasehold-client.d.mts,src} "$work/folder"
npm install --prefix "$work/app" --offline --no-audit --no-fund --loglevel=error --install-links "$work/folder"
[[ -s $work/app/node_modules/leasehold-client/leasehold-client.d.cts ]]
cd "$work/node"
echo '{ "private": true }' >package.json
npm install --offline --no-audit --no-fund --loglevel=error ../out/*.tgz
# The tests import this file.
echo 'export * from "leasehold-client";' >leasehold-client.mjs

port=$(node -e 'const server = net.createServer().listen(0, "127.0.0.1", () => {
    console.log(String(server.address().port));
    server.close();
})')
redis-server --bind 127.0.0.1 --port "$port" --databases 64 --save '' --appendonly yes --appendfsync no --dir "$work" >"$work/redis.log" &
server=$!
until redis-cli -p "$port" ping &>/dev/null; do kill -0 "$server" && sleep 0.1; done

XDG_CONFIG_HOME=$work WAY=native STORE="redis://127.0.0.1:$port/NUMBER" node leasehold-client.test.mjs
node --test-reporter=tap tests/express/cases.mjs
"$player" tests/express/shop.mjs express4-before,express4-after,express-before,express-after node tests/express/shop.mjs
for file in transactions table; do node --test-reporter=tap "tests/databases/$file.mjs"; done
if [[ -z ${LEASEHOLD_SKIP_NIGHTLY-} ]]; then
    # Generating the client needs no engine, and with these settings Prisma downloads none and sends no telemetry.
    CHECKPOINT_DISABLE=1 PRISMA_SCHEMA_ENGINE_BINARY=$(type -P false) \
        ../node_modules/.bin/prisma generate --no-hints --schema tests/databases/prisma/schema.prisma
    node --test-reporter=tap tests/databases/orms.mjs
    check_bundlers
fi
cp -R "$examples/node" guides
"$examples/run.py" node 'guides/{name}.mjs'
cp -R "$corpus/node" corpus
"$corpus/run.sh" node node "$PWD/corpus/{name}.mjs"
