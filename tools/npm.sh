#!/usr/bin/env bash
# Makes the packages for Node: the client, the native engine, the program, and the single file.
#     tools/npm.sh OUT                      builds the engine, without MySQL, MongoDB, Kubernetes, DynamoDB and S3
#     tools/npm.sh OUT --all-stores         builds it with all stores, which takes much longer
#     tools/npm.sh OUT LIBRARY [TARGET [PROGRAM]]   takes these builds, for a release
#     tools/npm.sh OUT --loader             only makes leasehold-client-native and leasehold-cli again
# These two have each engine or program in OUT as an optional dependency.
set -euo pipefail
[[ $# -ge 1 && $# -le 4 && $1 != -* ]] || { sed -n '2,7s/^# //p' "$0" >&2 && exit 64; }

mkdir -p "$1"
out=$(cd "$1" && pwd)
library='' program='' features=''
case ${2-} in
    '' | --loader) ;;
    --all-stores) features=all-stores ;;
    *) library=$(cd "$(dirname "$2")" && pwd)/$(basename "$2") ;;
esac
[[ -z ${4-} ]] || program=$(cd "$(dirname "$4")" && pwd)/$(basename "$4")
cd "$(dirname "$0")/.."
source tools/install.sh

stage=$(mktemp -d)
trap 'rm -rf "$stage"' EXIT

pack() { # pack NAME KIND PLATFORM…: packs the folder $stage/KIND, and removes it
    cp LICENSE-APACHE LICENSE-MIT "$stage/$2"
    node clients/node/native/manifest.mjs "$@" >"$stage/$2/package.json"
    npm pack --loglevel=error --pack-destination "$out" "$stage/$2"
    rm -r "${stage:?}/$2"
}

pack_for_platform() { # pack_for_platform NAME CRATE FILE NAME-OF-FILE
    mkdir "$stage/platform"
    cp "$3" "$stage/platform/$4"
    "$(python_program)" tools/licences.py "$2" "$target" >"$stage/platform/LICENSE-THIRD-PARTY"
    pack "$1" platform "$platform"
}

# A platform that was not built is no dependency: `npm ci` would fail, and a stranger could take its name.
pack_loader() { # pack_loader NAME FILE…
    local name=$1 version file platforms=()
    shift
    version=$(node -p 'require("./clients/node/package.json").version')
    for file in "$out/$name"-[a-z]*-"$version".tgz; do
        [[ -e $file ]] || return 0
        file=${file##*/"$name"-}
        platforms+=("${file%"-$version.tgz"}")
    done
    mkdir "$stage/loader"
    cp "$@" "$stage/loader"
    if [[ $name == leasehold-client-native ]]; then
        node clients/node/native/manifest.mjs "$name" bundle "${platforms[@]}" >"$stage/loader/bundle.cjs"
        echo 'export {};' >"$stage/loader/bundle.d.cts"
    fi
    pack "$name" loader "${platforms[@]}"
}

pack_loaders() {
    pack_loader leasehold-client-native clients/node/native/{index.cjs,README.md}
    pack_loader leasehold-cli clients/node/program/leasehold.cjs crates/cli/README.md
}

if [[ ${2-} == --loader ]]; then
    pack_loaders
    exit
fi

target=${3:-$(rustc --print host-tuple)}
case $target in
    *-darwin) system=darwin libc='' built=libleasehold_node.dylib ;;
    *-windows-*) system=win32 libc='' built=leasehold_node.dll ;;
    *-musl) system=linux libc=-musl built=libleasehold_node.so ;;
    *-linux-*) system=linux libc=-gnu built=libleasehold_node.so ;;
    *) system=$(node -p process.platform) libc='' built=libleasehold_node.so ;;
esac
case $target in
    x86_64-*) platform=$system-x64$libc ;;
    aarch64-*) platform=$system-arm64$libc ;;
    *) platform=$system-$(node -p process.arch)$libc ;;
esac
if [[ -z $library ]]; then
    source tools/cross.sh
    use_engine_flags "$target"
    cargo build --profile source --locked -p leasehold-node --features "$features"
    library=${CARGO_TARGET_DIR:-target}/source/$built
fi

mkdir "$stage/client"
cp -R clients/node/{package.json,README.md,LICENSE-*,leasehold-client.mjs,leasehold-client.d.mts,src} "$stage/client"
# TypeScript wants a file of its own for `require`. An install from the folder makes it by `prepare`.
cp clients/node/leasehold-client.d.mts "$stage/client/leasehold-client.d.cts"
(cd "$stage/client" && npm pkg delete scripts)
npm pack --loglevel=error --pack-destination "$out" "$stage/client"

pack_for_platform leasehold-client-native leasehold-node "$library" engine.node
[[ -z $program ]] || pack_for_platform leasehold-cli leasehold-cli "$program" "${program##*/}"
pack_loaders
node clients/node/single-file.mjs >"$out/leasehold-client.mjs"
cp clients/node/leasehold-client.d.mts "$out/"
