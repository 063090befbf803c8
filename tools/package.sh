#!/usr/bin/env bash
# Makes the files that people install: a tarball and a Debian package, each with the program, its
# manual, the completions and the units for systemd, or a zip for Windows. They are written to
# target/release-files.
#     tools/package.sh                      builds the program for this machine first
#     tools/package.sh PROGRAM              takes this one, which may be a leasehold.exe
#     tools/package.sh --clients [TARGET]   builds with tools/build.sh, also for the four clients
# RELEASE_FILES names another folder. RUNNER is the command that runs a program for another
# processor, such as `qemu-aarch64 -L /usr/aarch64-linux-gnu`. On macOS it needs the tools of GNU.
# The files for Windows are made on Linux, with mingw and Wine.
set -euo pipefail
clients=no program='' target=''
case $#:${1-} in
    0:) ;;
    [12]:--clients) clients=yes target=${2-} ;;
    # The caller means a path below its own folder.
    1:[!-]*) program=$(realpath "$1") ;;
    *) sed -n '2,10s/^# //p' "$0" >&2 && exit 64 ;;
esac
cd "$(dirname "$0")/.."
source tools/install.sh
source tools/wine.sh

[[ $program != *.exe ]] || target=x86_64-pc-windows-gnu
target=${target:-$(rustc --print host-tuple)} built=''
# The installer finds its archive by `uname`.
machine=${target%%-*} name=leasehold
case $target in
    *-windows-*) system=windows-$machine engine=leasehold_node.dll name=leasehold.exe ;;
    *-darwin) system=darwin-${machine/aarch64/arm64} engine=libleasehold_node.dylib ;;
    *-musl) system=linux-$machine-musl engine=libleasehold_node.so ;;
    *) system=linux-$machine engine=libleasehold_node.so ;;
esac

if [[ $clients == yes ]]; then
    tools/build.sh "$target"
    profile=${RELEASE_PROFILE:-release}
    built=${CARGO_TARGET_DIR:-target}/$target/${profile/#dev/debug}
elif [[ -z $program ]]; then
    cargo build --release --locked -p leasehold-cli --features all-stores
    built=${CARGO_TARGET_DIR:-target}/release
fi
program=${program:-$built/$name}
read -ra run <<<"${RUNNER-}"
if [[ $system == windows-* && ${#run[@]} == 0 ]]; then
    use_wine
    run=(wine)
fi
run+=("$program")
version=$("${run[@]}" --version | cut -d' ' -f2)

files=${RELEASE_FILES:-target/release-files}
tree=$(mktemp -d)
trap 'rm -rf "$tree"' EXIT
mkdir -p "$files"
chmod 755 "$tree"

pages() { # pages FOLDER
    tools/pages.sh "$1"
    python3 tools/licences.py leasehold-cli "$target" >"$1/LICENSE-THIRD-PARTY"
}

completions() { # completions SHELL FILE
    mkdir -p "$(dirname "$tree/$2")"
    "${run[@]}" completions "$1" >"$tree/$2"
}

make_zip() {
    local zip
    zip=$(realpath "$files")/leasehold-$version-$system.zip
    install "$program" "$tree/leasehold.exe"
    pages "$tree"
    completions powershell completions/leasehold.ps1
    (cd "$tree" && python3 -m zipfile --create "$zip" ./*)
}

make_tarball() {
    install -D "$program" "$tree/usr/bin/leasehold"
    [[ $system != linux-* ]] || install -Dm644 -t "$tree/usr/lib/systemd/system" tools/package/*.service
    pages "$tree/usr/share/doc/leasehold"
    # The Containerfile takes the licences from the folder of the program.
    [[ -z $built ]] || cp "$tree"/usr/share/doc/leasehold/LICENSE-* "$built"
    mkdir -p "$tree/usr/share/man/man1"
    "${run[@]}" man --dir "$tree/usr/share/man/man1"
    gzip -9n "$tree"/usr/share/man/man1/*
    completions bash usr/share/bash-completion/completions/leasehold
    completions zsh usr/share/zsh/vendor-completions/_leasehold
    completions fish usr/share/fish/vendor_completions.d/leasehold.fish
    tar --owner=0 --group=0 --numeric-owner -czf "$files/leasehold-$version-$system.tar.gz" -C "$tree" usr
}

# From the tree of the tarball.
make_debian_package() {
    local architecture libc size
    case $machine in
        x86_64) architecture=amd64 ;;
        aarch64) architecture=arm64 ;;
        *) architecture=$(dpkg --print-architecture) ;;
    esac
    # The newest symbols of the C library that the program uses say which one it needs.
    libc=$(objdump -T "$program" | grep -o 'GLIBC_[0-9.]*' | sort -Vu | tail -n1)
    size=$(du -sk "$tree" | cut -f1)
    cp LICENSE-MIT "$tree/usr/share/doc/leasehold/copyright"
    mkdir "$tree/DEBIAN"
    # For `dpkg --verify` and debsums.
    (cd "$tree" && find usr -type f -print0 | LC_ALL=C sort -z | xargs -0 md5sum >DEBIAN/md5sums)
    cat >"$tree/DEBIAN/control" <<CONTROL
Package: leasehold
Version: $version
Architecture: $architecture
Maintainer: The leasehold project
Installed-Size: $size
Depends: libc6 (>= ${libc#GLIBC_}), libgcc-s1
Recommends: ca-certificates
Section: utils
Priority: optional
Description: run commands under a distributed lock
 A lock is a lease with a fencing token. It lives in a file, Redis, PostgreSQL,
 MySQL, MongoDB, etcd, ZooKeeper, Kubernetes, DynamoDB or a bucket.
 The package has units for systemd and starts none of them.
CONTROL
    # A release writes the address of the project there.
    sed -n 's/^repository = "\(.*\)"$/Homepage: \1/p' Cargo.toml >>"$tree/DEBIAN/control"
    dpkg-deb --root-owner-group --build "$tree" "$files" >/dev/null
}

if [[ $system == windows-* ]]; then make_zip; else make_tarball; fi
if [[ $target == *-linux-gnu* ]] && have dpkg-deb; then make_debian_package; fi
if [[ $clients == yes ]]; then
    tools/wheels.sh "$files" "$target"
    tools/npm.sh "$files" "$built/$engine" "$target" "$program"
    tools/pipe.sh "$files" "$target"
fi
cd "$files"
rm -f SHA256SUMS
all=(*)
sha256sum -- "${all[@]}" | tee SHA256SUMS
