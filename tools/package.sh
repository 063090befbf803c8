#!/usr/bin/env bash
# Makes the files that people install: a tarball and a Debian package, each with the program, its
# manual, the completions and the units for systemd. They are written to target/release-files.
#     tools/package.sh                      builds the program for this machine first
#     tools/package.sh PROGRAM              takes this one
#     tools/package.sh --clients [TARGET]   builds with tools/build.sh, also for Python and Node
# RELEASE_FILES names another folder. RUNNER is the command that runs a program for another
# processor, such as `qemu-aarch64 -L /usr/aarch64-linux-gnu`. On macOS it needs the tools of GNU.
set -euo pipefail
clients=no program='' target=''
case $#:${1-} in
    0:) ;;
    [12]:--clients) clients=yes target=${2-} ;;
    # The caller means a path below its own folder.
    1:[!-]*) program=$(realpath "$1") ;;
    *) sed -n '2,8s/^# //p' "$0" >&2 && exit 64 ;;
esac
cd "$(dirname "$0")/.."

target=${target:-$(rustc --print host-tuple)} built=''
if [[ $clients == yes ]]; then
    tools/build.sh "$target"
    built=${CARGO_TARGET_DIR:-target}/$target/release
elif [[ -z $program ]]; then
    cargo build --release --locked -p leasehold-cli --features all-stores
    built=${CARGO_TARGET_DIR:-target}/release
fi
program=${program:-$built/leasehold}
read -ra run <<<"${RUNNER-}"
run+=("$program")
version=$("${run[@]}" --version | cut -d' ' -f2)

# The installer finds its tarball by `uname`. npm and Debian have their own names for processors.
machine=${target%%-*}
case $machine in
    x86_64) cpu=x64 architecture=amd64 ;;
    aarch64) cpu=arm64 architecture=arm64 ;;
    *) cpu=$machine architecture='' ;;
esac
case $target in
    *-darwin) system=darwin-${machine/aarch64/arm64} platform=darwin-$cpu suffix=dylib ;;
    *-musl) system=linux-$machine-musl platform=linux-$cpu-musl suffix=so ;;
    *) system=linux-$machine platform=linux-$cpu-gnu suffix=so ;;
esac
files=${RELEASE_FILES:-target/release-files}
tree=$(mktemp -d)
trap 'rm -rf "$tree"' EXIT
mkdir -p "$files"
chmod 755 "$tree"

install -D "$program" "$tree/usr/bin/leasehold"
[[ $system != linux-* ]] || install -Dm644 -t "$tree/usr/lib/systemd/system" tools/package/*.service
tools/pages.sh "$tree/usr/share/doc/leasehold"
python3 tools/licences.py leasehold-cli >"$tree/usr/share/doc/leasehold/LICENSE-THIRD-PARTY"
# The Containerfile takes the licences from the folder of the program.
[[ -z $built ]] || cp "$tree"/usr/share/doc/leasehold/LICENSE-* "$built"
mkdir -p "$tree/usr/share/man/man1"
"${run[@]}" man --dir "$tree/usr/share/man/man1"
gzip -9n "$tree"/usr/share/man/man1/*
completions() { # completions SHELL FILE
    mkdir -p "$(dirname "$tree/usr/share/$2")"
    "${run[@]}" completions "$1" >"$tree/usr/share/$2"
}
completions bash bash-completion/completions/leasehold
completions zsh zsh/vendor-completions/_leasehold
completions fish fish/vendor_completions.d/leasehold.fish

tar --owner=0 --group=0 --numeric-owner -czf "$files/leasehold-$version-$system.tar.gz" -C "$tree" usr

if [[ $platform == *-gnu ]] && command -v dpkg-deb >/dev/null; then
    # The newest symbols of the C library that the program uses say which one it needs.
    libc=$(objdump -T "$program" | grep -o 'GLIBC_[0-9.]*' | sort -Vu | tail -n1)
    size=$(du -sk "$tree" | cut -f1)
    cp LICENSE-MIT "$tree/usr/share/doc/leasehold/copyright"
    mkdir "$tree/DEBIAN"
    cat >"$tree/DEBIAN/control" <<CONTROL
Package: leasehold
Version: $version
Architecture: ${architecture:-$(dpkg --print-architecture)}
Maintainer: The leasehold project
Installed-Size: $size
Depends: libc6 (>= ${libc#GLIBC_}), libgcc-s1
Recommends: ca-certificates
Section: utils
Priority: optional
Description: run commands under a distributed lock
 A lock is a lease with a fencing token. It lives in a file, Redis, PostgreSQL,
 MySQL, MongoDB, etcd, ZooKeeper, Kubernetes or a bucket. The package has units
 for systemd and starts none of them.
CONTROL
    # A release writes the address of the project there.
    sed -n 's/^repository = "\(.*\)"$/Homepage: \1/p' Cargo.toml >>"$tree/DEBIAN/control"
    dpkg-deb --root-owner-group --build "$tree" "$files" >/dev/null
fi
if [[ $clients == yes ]]; then
    tools/wheels.sh "$files" "$target"
    tools/npm.sh "$files" "$built/libleasehold_node.$suffix" "$platform"
fi
(cd "$files" && sha256sum -- * | grep -v SHA256SUMS >SHA256SUMS.new && mv SHA256SUMS.new SHA256SUMS && cat SHA256SUMS)
