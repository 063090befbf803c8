#!/usr/bin/env bash
# Builds leasehold-pipe, which the packages for Java and Go carry, and packs it into the folder OUT.
#     tools/pipe.sh OUT [TARGET]   for this machine, or for a TARGET of tools/build.sh; static on Linux
#     tools/pipe.sh OUT --dev      takes the program of `cargo build --workspace --all-features`
# PIPE_FEATURES=all-stores adds MySQL, MongoDB, Kubernetes, DynamoDB and S3. RELEASE_PROFILE=dev does not optimise.
set -euo pipefail
if [[ $# -lt 1 || $# -gt 2 || $1 == -* || (${2-} == -* && $2 != --dev) ]]; then
    sed -n '2,5s/^# //p' "$0" >&2
    exit 64
fi
mkdir -p "$1"
out=$(cd "$1" && pwd)
cd "$(dirname "$0")/.."
source tools/install.sh
source tools/cross.sh

features=${PIPE_FEATURES:-default-stores} profile=${RELEASE_PROFILE:-pipe} target=${2-}
[[ -n $target && $target != --dev ]] || target=$(rustc --print host-tuple)
machine=${target%%-*} name=leasehold-pipe
case $target in
    *-windows-*) platform=windows-$machine name=leasehold-pipe.exe ;;
    *-darwin) platform=darwin-${machine/aarch64/arm64} ;;
    *) platform=linux-$machine ;;
esac

if [[ ${2-} == --dev ]]; then
    program=${CARGO_TARGET_DIR:-target}/debug/$name features=all-stores
    [[ -e $program ]] || cargo build --locked --workspace --all-features
else
    target=${target/-linux-gnu/-linux-musl}
    use_target "$target"
    "$cargo" build --profile "$profile" --locked "${for_target[@]}" -p leasehold-binding --features "stdio,$features"
    program=${CARGO_TARGET_DIR:-target}/$target/${profile/#dev/debug}/$name
fi

stage=$(mktemp -d)
trap 'rm -rf "$stage"' EXIT
cp "$program" LICENSE-APACHE LICENSE-MIT "$stage"
"$(python_program)" tools/licences.py leasehold-binding "$target" "stdio,$features" >"$stage/LICENSE-THIRD-PARTY"
archive=$out/leasehold-pipe-$(sed -n 's/^version = "\(.*\)"$/\1/p' Cargo.toml)-$platform.tar.gz
# The fastest level, because the unoptimised program is large, and the packages pack it again.
tar -C "$stage" -cf - "$name" LICENSE-APACHE LICENSE-MIT LICENSE-THIRD-PARTY | gzip -1 >"$archive"
echo "$archive: the program has $(($(wc -c <"$program"))) bytes"
