# shellcheck shell=bash disable=SC2154 # tools/cross.sh sets `cargo` and `for_target`
# A part of `./test --platforms`: all that Linux can show about macOS.

readonly MACOS=${LEASEHOLD_MACOS_TARGETS:-aarch64-apple-darwin x86_64-apple-darwin}
# The tests that run on the backend of macOS, as a filter of nextest.
readonly PORTABLE_TESTS='package(=leasehold-sqlite) | package(=leasehold-system)
    | (package(=leasehold-contract) & test(/^memory::/))
    | (package(=leasehold-cli) & test(/^(run|loss|exit_codes|containment|terminal|hooks|elect|limit|pipe)::/))'
# These reach a process that has left the group, or need the kernel's data about processes and threads.
readonly ONLY_LINUX='test(/::(what_went_into_the_background|a_process_in_the_background|a_chain_of_short)/)
    | test(/::a_daemon_that_is_ended_with_its_command_is_named/) | test(/::a_busy_processor_is_not/)'

part_macos_lint() {
    local target
    for target in $MACOS; do section "macos: lints for $target" lint_for_macos "$target"; done
}

part_macos_link() {
    local target
    for target in $MACOS; do section "macos: link for $target" link_for_macos "$target"; done
}

part_portable() {
    local packages=(--locked --all-features --package=leasehold-{system,contract,sqlite,cli,platforms})
    section "portable: packages" provide_for_portable
    section "portable: tests of Linux" portable "$NEXTEST" nextest run "${packages[@]}" --tests \
        -E "($PORTABLE_TESTS) - ($ONLY_LINUX)"
    section "portable: tests of each system" with_servers portable test_here "${packages[@]}" -- --skip contract::
}

lint_for_macos() {
    use_target "$1"
    CARGO_TARGET_DIR=$BUILDS "$cargo" clippy "${for_target[@]}" "${FOR_EACH_SYSTEM[@]}" --lib --bins --test platforms \
        -- -D warnings
}

# Zig compiles the C code and has the symbol list of macOS's C library. Its linker crashes on these
# files, so LLD links them. Apple's frameworks are only in its SDK, so empty stubs replace them. This
# shows that every C library function exists, and that all other unresolved symbols are named like
# those of the frameworks, Python or Node.
link_for_macos() {
    local stubs=$BUILDS/macos-stubs built=$BUILDS/$1/debug libc name
    use_zig
    libc=$(find "$LEASEHOLD_PEERS_DIR/zig/" -name libSystem.tbd)
    for name in CoreFoundation Security SystemConfiguration; do
        mkdir -p "$stubs/$name.framework"
        printf '%s\n' '--- !tapi-tbd' 'tbd-version: 4' 'targets: [ x86_64-macos, arm64-macos ]' \
            "install-name: '/System/Library/Frameworks/$name.framework/Versions/A/$name'" '...' \
            >"$stubs/$name.framework/$name.tbd"
    done
    for name in System c m iconv; do cp "$libc" "$stubs/lib$name.tbd"; done
    RUSTFLAGS="-C linker=rust-lld -L native=$stubs -L framework=$stubs" CARGO_TARGET_DIR=$BUILDS \
        RELEASE_PROFILE=dev tools/build.sh "$1"
    name='_k?(CF|Sec|SC|SSL|CMS|Authorization)[A-Z_]|___CF'
    python3 tools/platforms/unbound.py "$built/leasehold" "$name"
    python3 tools/platforms/unbound.py "$built/libleasehold_python.dylib" "$name|__?Py"
    python3 tools/platforms/unbound.py "$built/libleasehold_node.dylib" "$name|_napi_"
}

provide_for_portable() {
    provide_servers
    provide sqlite3 tmux redis-tools:redis-cli
    provide_nextest
}

portable() {
    export __LEASEHOLD_PORTABLE_UNIX=1 CARGO_TARGET_DIR=$BUILDS/portable PROPTEST_RNG_SEED=${PROPTEST_RNG_SEED:-1}
    "$@"
}
