# shellcheck shell=bash disable=SC2154 # ./test sets `build`
# A part of ./test: keeps third-party builds and packages outside the clone, so that a fresh clone
# only compiles the workspace. Deleting the cache is always safe. CONTRIBUTING.md describes it.

DEBUG_DIR=${CARGO_TARGET_DIR:-target}/debug

digest() { sha256sum | cut -c-16; }

# prune_cache PREFIX: each change of a lock file adds an entry, so only the last four are kept.
prune_cache() {
    find "$KEPT" -maxdepth 1 -name "$1-*" -printf '%T@ %p\n' | sort -rn | tail -n+5 | cut -d' ' -f2- |
        xargs -r rm -rf
}

# Makes target/peers a link to the virtual environments and node_modules for today's lock files.
link_peers() {
    [[ ${LEASEHOLD_PEERS_DIR-} == "$PWD/target/peers" ]] || return 0
    local peers
    make_cache
    peers=$KEPT/peers-$({
        find clients tests tools -name node_modules -prune -o \
            \( -name package-lock.json -o -name '*requirements.txt' \) -print | LC_ALL=C sort | xargs cat
        # Virtual environments and native modules only work with the runtime that installed them.
        python3 -c 'import sys; print(sys.executable, sys.version)' || true
        node --version || true
    } 2>/dev/null | digest)
    mkdir -p "$peers"
    touch "$peers"
    [[ $(readlink target/peers) != "$peers" ]] || return 0
    mkdir -p target
    rm -rf target/peers
    ln -s "$peers" target/peers
    prune_cache peers
}

# The key only decides whether the archive is useful. Cargo still checks each crate's fingerprint.
dependency_archive() {
    echo "$KEPT/crates-$({ cat Cargo.lock Cargo.toml && rustc -vV && echo "${build[*]}"; } | digest).tar"
}

restore_dependencies() {
    local archive
    make_cache
    archive=$(dependency_archive)
    [[ -e $archive && ! -e $DEBUG_DIR/.${archive##*/} ]] || return 0
    echo "Unpacking the compiled dependencies from $archive"
    mkdir -p "$DEBUG_DIR"
    touch "$archive"
    # Cargo would trust a truncated file, so nothing may remain of a failed attempt.
    if ! tar -xf "$archive" -C "$DEBUG_DIR" --skip-old-files; then
        rm -rf "$archive" "$DEBUG_DIR"
        return 0
    fi
    touch "$DEBUG_DIR/.${archive##*/}"
}

# Cargo judges the workspace's crates by modification times, which mean nothing in another clone.
# The archive therefore has only crates that Cargo.lock lists with a checksum.
save_dependencies() {
    local archive
    archive=$(dependency_archive)
    [[ ! -e $archive ]] || return 0
    # Each of a crate's files and folders has the hash of its folder in .fingerprint.
    awk -F'"' 'NR == FNR { if (/^name = /) name = $2; if (/^checksum = /) is_published[name]; next }
        match($0, /-[0-9a-f]+(\.[a-z]+)*$/) {
            hash = substr($0, RSTART + 1, 16)
            if (/^\.fingerprint\// && substr($0, 14, RSTART - 14) in is_published) is_kept[hash]
            if (hash in is_kept) print
        }' Cargo.lock <(cd "$DEBUG_DIR" && printf '%s\n' .fingerprint/* build/* deps/*) |
        # This format keeps the exact modification times, which cargo compares.
        tar --format=posix -cf "$archive.$$" -C "$DEBUG_DIR" -T - || {
        echo "The dependencies were not cached."
        rm -f "$archive.$$"
        return 0
    }
    mv "$archive.$$" "$archive"
    touch "$DEBUG_DIR/.${archive##*/}"
    prune_cache crates
}
