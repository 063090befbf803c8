#!/usr/bin/env bash
# Makes the packages for Node: the client, the native engine for this system, and the single file.
#     tools/npm.sh OUT                      builds the engine, without MySQL, MongoDB, Kubernetes and S3
#     tools/npm.sh OUT --all-stores         builds it with all stores, which takes much longer
#     tools/npm.sh OUT LIBRARY [PLATFORM]   takes this build of crates/node, for a release
set -euo pipefail
[[ $# -ge 1 && $# -le 3 && $1 != -* ]] || { sed -n '2,5s/^# //p' "$0" >&2 && exit 64; }

# A release has an engine for each of these: see .github/workflows/release.yml.
readonly RELEASED=(linux-{x64,arm64}-{gnu,musl} darwin-{x64,arm64})

mkdir -p "$1"
out=$(realpath "$1")
library='' features=''
case ${2-} in
    '') ;;
    --all-stores) features=all-stores ;;
    *) library=$(realpath "$2") ;;
esac
cd "$(dirname "$0")/.."

platforms=()
if [[ -n $library ]]; then
    platforms=("${RELEASED[@]}")
else
    cargo build --profile source --locked -p leasehold-node --features "$features"
    library=${CARGO_TARGET_DIR:-target}/source/libleasehold_node.so
    [[ $(uname) != Darwin ]] || library=${library%.so}.dylib
fi
platform=${3:-$(node -p 'process.platform + "-" + process.arch')}
if [[ $# -lt 3 && $platform == linux-* ]]; then
    if grep -qaF libc.so.6 "$library"; then platform+=-gnu; else platform+=-musl; fi
fi

stage=$(mktemp -d)
trap 'rm -rf "$stage"' EXIT
mkdir "$stage"/{client,loader,engine}
cp -R clients/node/{package.json,README.md,LICENSE-*,leasehold-client.mjs,leasehold-client.d.mts,src} "$stage/client"
# TypeScript wants a file of its own for `require`. An install from the folder makes it by `prepare`.
cp clients/node/leasehold-client.d.mts "$stage/client/leasehold-client.d.cts"
(cd "$stage/client" && npm pkg delete scripts)

cp LICENSE-APACHE LICENSE-MIT clients/node/native/index.cjs "$stage/loader"
node clients/node/native/manifest.mjs loader "$platform" "${platforms[@]}" >"$stage/loader/package.json"

cp LICENSE-APACHE LICENSE-MIT "$stage/engine"
python3 tools/licences.py leasehold-node >"$stage/engine/LICENSE-THIRD-PARTY"
cp "$library" "$stage/engine/engine.node"
node clients/node/native/manifest.mjs engine "$platform" >"$stage/engine/package.json"

npm pack --loglevel=error --pack-destination "$out" "$stage"/{client,loader,engine}
node clients/node/single-file.mjs >"$out/leasehold-client.mjs"
cp clients/node/leasehold-client.d.mts "$out/"
