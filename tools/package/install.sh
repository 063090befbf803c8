#!/bin/sh
# Installs the program leasehold, its manual and its completions from a release. It needs no root.
set -eu

# tools/publish.sh fills these in.
version='@VERSION@'
downloads='@DOWNLOADS@'

usage() {
    cat <<USAGE
Installs leasehold $version, with its manual and shell completions. It takes no arguments.
    sh install.sh                      into ~/.local
    PREFIX=/usr/local sh install.sh    into this folder
USAGE
}

stop() {
    printf 'install.sh: %s\n' "$1" >&2
    exit 1
}

download() {
    curl --fail --silent --show-error --location --output "$1" "$downloads/$1" ||
        stop "cannot download $downloads/$1"
}

checksum() {
    if command -v sha256sum >/dev/null; then sha256sum "$1"; else shasum -a 256 "$1"; fi | cut -d' ' -f1
}

# A function, so that a script that is cut off in a pipe does nothing.
main() {
    case $#:${1-} in
        0:) ;;
        1:-h | 1:--help) usage && return ;;
        *) usage >&2 && exit 64 ;;
    esac
    prefix=${PREFIX:-$HOME/.local}
    case $prefix in /*) ;; *) prefix=$PWD/$prefix ;; esac
    system=$(uname -s | tr '[:upper:]' '[:lower:]')-$(uname -m)
    case $(ldd --version 2>&1) in musl*) system=$system-musl ;; esac
    archive=leasehold-$version-$system.tar.gz
    # These are Git Bash and its relatives. Windows on Arm runs the program for x86-64.
    case $system in mingw* | msys* | cygwin*) archive=leasehold-$version-windows-x86_64.zip ;; esac
    compile="build it with: cargo install --locked leasehold-cli"
    command -v curl >/dev/null || stop "curl is missing: install it first"
    work=$(mktemp -d)
    trap 'rm -rf "$work"' EXIT
    cd "$work"

    download SHA256SUMS
    expected=$(awk -v name="$archive" '$2 == name { print $1 }' SHA256SUMS)
    [ -n "$expected" ] || stop "this release has no $archive; $compile"
    case $archive in
        *.zip) stop "this script does not install on Windows. Unpack $downloads/$archive, and add its folder to PATH" ;;
    esac
    download "$archive"
    [ "$(checksum "$archive")" = "$expected" ] || stop "the checksum of $archive is wrong; try again"
    tar -xzf "$archive"

    mkdir -p "$prefix/bin" "$prefix/share" || stop "cannot write to $prefix; choose another PREFIX"
    # A program that runs cannot be overwritten, but it can be replaced.
    new=$prefix/bin/.leasehold.new
    cp usr/bin/leasehold "$new"
    if ! "$new" --version >/dev/null; then
        rm "$new"
        stop "the program does not run here, perhaps because the C library is too old; $compile"
    fi
    mv "$new" "$prefix/bin/leasehold"
    cp -R usr/share/. "$prefix/share"
    echo "leasehold $version is in $prefix/bin."
    case :$PATH: in
        *:"$prefix/bin":*) ;;
        *) echo "Add this folder to PATH." ;;
    esac
}

main "$@"
