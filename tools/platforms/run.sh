#!/usr/bin/env bash
# `./test --platforms`. The part `native` runs on macOS and in Git Bash, so this file and all files
# of that part keep to bash 3.2.
set -euo pipefail
cd "$(dirname "$0")/../.."

readonly BUILDS=$PWD/target/platforms
source tools/install.sh
source tools/cross.sh
source tools/wine.sh
source tools/test/provide.sh
source tools/test/sections.sh
source tools/platforms/servers.sh
source tools/platforms/checkout.sh
source tools/platforms/windows.sh
source tools/platforms/macos.sh
source tools/platforms/native.sh
source tools/platforms/release.sh

usage() {
    cat <<'END'
usage: ./test --platforms [PART…]

Tests macOS and Windows as far as Linux can. It installs what is missing, which needs root and
micromamba, and builds below target/platforms. Without a PART, it runs the first five.

  checkout     a clone as Git for Windows makes it has the same bytes, and the library compiles there
  wine         the program, the library and the clients for Windows, under Wine
  windows-lint clippy for Windows
  macos-lint   clippy for both processors of macOS
  portable     the backend of macOS, on Linux
  macos-link   links the program and the engines for macOS
  native       the tests that run on each system, on this one: for a real macOS or Windows
  debian       builds the packages for Linux with glibc, and installs them in a new Debian root
  release      makes a release of the last commit in a copy, and installs it; takes about an hour

`macos` stands for its two parts. These variables change a run:

  LEASEHOLD_MACOS_TARGETS=aarch64-apple-darwin   checks one processor of macOS
  LEASEHOLD_BUILD_STD=1   compiles Rust's standard library for each target, from conda-forge's
                          rust-src. This also happens if rustup cannot install it
  LEASEHOLD=PATH          the program for Linux that runs beside the one under Wine
END
}

export LEASEHOLD_PEERS_DIR=${LEASEHOLD_PEERS_DIR:-$PWD/target/peers}
# Most tests wait for leases, and not for the processor.
export RUST_TEST_THREADS=${RUST_TEST_THREADS:-6}

parts=''
for part in "$@"; do
    case $part in
        checkout | wine | windows-lint | macos-lint | macos-link | portable | native | debian | release) parts+=" $part" ;;
        macos) parts+=" macos-lint macos-link" ;;
        --help | -h) usage && exit 0 ;;
        *) usage >&2 && exit 64 ;;
    esac
done
parts=${parts:-checkout wine windows-lint macos-lint portable}
if [[ $(uname) != Linux && $parts != ' native' ]]; then
    echo "Only one part runs on $(uname): ./test --platforms native" >&2
    exit 64
fi

# Without this, the next section would begin.
trap 'exit 130' INT
section "Rust" prepare_compiler
((${#failed[@]} == 0)) || report_and_exit
for part in $parts; do "part_${part/-/_}"; done
printf '\n'
report_and_exit
