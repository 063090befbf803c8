#!/usr/bin/env bash
# Installs the files of tools/package.sh outside the checkout, and uses them as somebody who has just
# installed them. The tiers of ./test leave this out, because it needs root and some minutes.
#     tools/try-package.sh [SUITE]     the CLI and the four clients, in a new root of Debian trixie or a later SUITE
#     tools/try-package.sh --static    the static program for Linux, by the installer
#     tools/try-package.sh --windows   the zip, the wheels and the npm packages, under Wine
#     tools/try-package.sh --commands  the static program for Linux, by uvx and npx
# The files are in target/release-files, or in RELEASE_FILES.
set -euo pipefail
cd "$(dirname "$0")/.."
source tools/install.sh
source tools/conda.sh
source tools/wine.sh

files=$(realpath "${RELEASE_FILES:-target/release-files}")
root=$(mktemp -d)
trap 'rm -rf --one-file-system "$root"' EXIT

try_debian() { # try_debian SUITE
    have debootstrap || install_packages debootstrap
    debootstrap --variant=minbase "$1" "$root" | tail -n1
    cp -R "$files" "$root/files"
    cp tools/package/try-debian.sh "$root"
    install -D clients/go/README.md "$root/readme/go.md"
    install -D clients/java/README.md "$root/readme/java.md"
    # Maven downloads a plugin, possibly through a proxy that this machine trusts.
    [[ ! -d /usr/local/share/ca-certificates ]] || cp -R /usr/local/share/ca-certificates "$root/usr/local/share"
    # All processes and mounts end with the first process.
    unshare --mount --pid --fork --kill-child env -i HOME=/root PATH=/usr/sbin:/usr/bin:/sbin:/bin LANG=C.UTF-8 \
        chroot "$root" /try-debian.sh
    echo "The packages work in Debian $1 without a compiler."
}

# takes_a_lock NAME COMMAND…: the command prints a fencing token
takes_a_lock() {
    local name=$1
    shift
    if ! "$@" </dev/null >said 2>&1 || ! grep -q '^fencing token [1-9]' said; then
        cat said
        echo "$name took no lock."
        return 1
    fi
    echo "$name took a lock: $(tr -d '\r' <said)"
}

# The installer downloads from the address that `tools/publish.sh gather` was given.
try_static() {
    cd "$root"
    # The installer asks ldd, and this one answers like that of Alpine.
    mkdir alpine
    printf '#!/bin/sh\necho musl libc\n' | install /dev/stdin alpine/ldd
    PATH=$root/alpine:$PATH PREFIX=$root/installed sh "$files/install.sh"
    if objdump -p installed/bin/leasehold | grep -E 'INTERP|NEEDED'; then
        echo "The program is not static."
        return 1
    fi
    # shellcheck disable=SC2016 # for the inner shell
    takes_a_lock "The static program" env -i HOME="$root" installed/bin/leasehold run hello -- \
        /bin/sh -c 'echo "fencing token $LEASEHOLD_FENCE"'
}

try_commands() {
    local uv=${LEASEHOLD_PEERS_DIR:-$PWD/target/peers}/uv machine
    # shellcheck disable=SC2016 # for the inner shell
    local command=(run hello --store sqlite:locks.db -- sh -c 'echo "fencing token $LEASEHOLD_FENCE"')
    provide_venv tools/package/try-requirements.txt "$uv"
    machine=$(uname -m)
    cd "$root"
    takes_a_lock uvx "$uv/bin/uvx" --quiet --cache-dir uv --no-index --find-links "$files" \
        --python-platform "$machine-unknown-linux-musl" --from leasehold-cli leasehold "${command[@]}"
    echo '{ "private": true }' >package.json
    quietly npm install --offline --no-audit --no-fund "$files"/leasehold-cli-{,linux-*-musl-}[0-9]*.tgz
    takes_a_lock npx npx --offline leasehold-cli "${command[@]}"
}

# Under Wine 8, Node cannot write to a pipe of Linux, and Python cannot write to a file of Linux.
piped() { "$@" 2>&1 | cat; }

# All use the per-user SQLite file, in the prefix of Wine.
try_windows() {
    local python node command=(run hello -- cmd /c 'echo fencing token %LEASEHOLD_FENCE%')
    use_wine
    python=$(provide_for_windows python=3.11) node=$(provide_for_windows nodejs=20)
    unset LEASEHOLD_CONFIG
    export LEASEHOLD_STORE=sqlite:
    mkdir "$root/two words" && cd "$root/two words"

    python3 -m zipfile --extract "$files"/leasehold-*-windows-x86_64.zip zip
    ls zip/{README.md,LICENSE-{MIT,APACHE,THIRD-PARTY},completions/leasehold.ps1} >/dev/null
    takes_a_lock "The program of the zip" wine zip/leasehold.exe "${command[@]}"

    quietly piped wine "$python/python.exe" -m venv venv
    quietly piped wine venv/Scripts/python.exe -m pip install --no-index --find-links "$(winepath --windows "$files")" \
        --pre 'leasehold-client[native]' leasehold-cli
    takes_a_lock "The program of the wheel" wine venv/Scripts/leasehold.exe "${command[@]}"
    takes_a_lock "Python" piped wine venv/Scripts/python.exe -c 'from leasehold_client import Client
with Client.default().lock("hello") as held: print("fencing token", held.fence)'

    echo '{ "private": true }' >package.json
    cp "$files"/leasehold-{client-{,native-,native-win32-x64-},cli-{,win32-x64-}}[0-9]*.tgz .
    quietly wine "$node/node.exe" "$(winepath --windows "$node/node_modules/npm/bin/npm-cli.js")" \
        install --offline --no-audit --no-fund ./*.tgz
    takes_a_lock "The program of npm" wine "$node/node.exe" node_modules/leasehold-cli/leasehold.cjs "${command[@]}"
    takes_a_lock "Node" wine "$node/node.exe" --input-type=module -e 'import { Client } from "leasehold-client";
await Client.default().withLock("hello", async (held) => console.log("fencing token " + held.fence));'
}

quietly() { "$@" </dev/null >said 2>&1 || { cat said && return 1; }; }

case $#:${1-} in
    0:) try_debian trixie ;; # the first with a recent enough Go
    1:--static) try_static ;;
    1:--commands) try_commands ;;
    1:--windows) try_windows ;;
    1:[a-z]*) try_debian "$1" ;;
    *) sed -n '2,8s/^# //p' "$0" >&2 && exit 64 ;;
esac
