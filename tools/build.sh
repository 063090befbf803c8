#!/usr/bin/env bash
# Builds the program and the engines of Python and Node for a release, into target/TARGET/release.
#     tools/build.sh TARGET [OPTION OF CARGO…]
# TARGET is a name of Rust, such as x86_64-unknown-linux-musl. `rustup target add TARGET` installs it.
set -euo pipefail
[[ $# -ge 1 && $1 != -* ]] || { sed -n '2,4s/^# //p' "$0" >&2 && exit 64; }
cd "$(dirname "$0")/.."
source tools/install.sh

target=$1 cargo=(cargo build)
shift
if [[ $target == *-linux-* ]]; then
    # Zig links against any version of the C library, and not only against that of this machine.
    zig=${LEASEHOLD_PEERS_DIR:-$PWD/target/peers}/zig
    provide_venv tools/package/requirements.txt "$zig" >&2
    PATH=$zig/bin:$PATH cargo=(cargo-zigbuild build)
fi
case $target in
    # This version of glibc is that of manylinux2014.
    *-linux-gnu) target+=.2.17 ;;
    # An engine shares the C library of the program that loads it. Zig still makes leasehold static.
    *-linux-musl) export RUSTFLAGS="${RUSTFLAGS-} -C target-feature=-crt-static" ;;
    # An engine gets the symbols of Python or Node when it is loaded.
    *-darwin) export RUSTFLAGS="${RUSTFLAGS-} -C link-arg=-Wl,-undefined,dynamic_lookup" ;;
esac
# In one command, the three have the same features of their dependencies, which are compiled once.
PYO3_NO_PYTHON=1 exec "${cargo[@]}" --release --locked --target "$target" --features all-stores \
    -p leasehold-cli -p leasehold-python -p leasehold-node "$@"
