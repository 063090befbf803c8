#!/usr/bin/env bash
# Makes the packages for Node: the client, the native engine for this system, and the single file.
#     tools/npm.sh OUT            builds the engine with all stores
#     tools/npm.sh OUT LIBRARY    takes this build of crates/node
set -euo pipefail
(($# == 1 || $# == 2)) || { sed -n '2,4s/^# //p' "$0" >&2 && exit 64; }
mkdir -p "$1"
out=$(realpath "$1")
library=${2:+$(realpath "$2")}
cd "$(dirname "$0")/.."

if [[ -z $library ]]; then
    cargo build --release --locked -p leasehold-node --features all-stores
    library=${CARGO_TARGET_DIR:-target}/release/libleasehold_node.so
    [[ $(uname) != Darwin ]] || library=${library%.so}.dylib
fi

stage=$(mktemp -d)
trap 'rm -rf "$stage"' EXIT
mkdir "$stage/client" "$stage/native"
cp -R clients/node/{package.json,README.md,LICENSE-*,leasehold-client.mjs,leasehold-client.d.mts,src} "$stage/client"
# TypeScript wants a file of its own for `require`.
cp clients/node/leasehold-client.d.mts "$stage/client/leasehold-client.d.cts"
cp LICENSE-APACHE LICENSE-MIT "$stage/native"
python3 tools/licences.py leasehold-node >"$stage/native/LICENSE-THIRD-PARTY"
cp "$library" "$stage/native/engine.node"
node -p 'const { version, license, repository, engines } = require("./clients/node/package.json");
JSON.stringify({
    name: "leasehold-client-native", version, license, repository, engines,
    description: "The native engine of leasehold-client",
    main: "engine.node", os: [process.platform], cpu: [process.arch],
}, null, 2)' >"$stage/native/package.json"

pack() { (cd "$stage/$1" && npm pack --loglevel=error); }
client=$(pack client)
native=$(pack native)
mv "$stage/client/$client" "$out/"
mv "$stage/native/$native" "$out/${native%.tgz}-$(node -p 'process.platform + "-" + process.arch').tgz"
node clients/node/single-file.mjs >"$out/leasehold-client.mjs"
cp clients/node/leasehold-client.d.mts "$out/"
