# shellcheck shell=bash disable=SC2154 # tools/test/sections.sh sets `failed`
# A part of `./test --platforms`: the tests that run on each system, on the system of this machine.

# These packages build on each system. The other tests need Linux.
readonly FOR_EACH_SYSTEM=(
    --locked --all-features -p leasehold-cli -p leasehold-python -p leasehold-node -p leasehold-platforms
)

prepare_compiler() {
    [[ $(uname) != Linux ]] || provide python3 python3-venv git
    check_rust
}

part_native() {
    local failures=${#failed[@]}
    section "native: packages" provide_servers
    section "native: build" natively cargo build "${FOR_EACH_SYSTEM[@]}" --lib --bins --test platforms
    ((${#failed[@]} == failures)) || return 0
    section "native: tests" with_servers natively in_two_passes test_here "${FOR_EACH_SYSTEM[@]}"
    section "native: clients" with_servers test_clients_here
}

# The runners for macOS and Windows get the four languages from the workflow.
test_clients_here() {
    if [[ $(uname) == Linux ]]; then
        provide default-jdk-headless:javac maven:mvn nodejs:node
        use_go
    fi
    clients/check-platform.sh "$BUILDS/native/debug"
}

natively() {
    export CARGO_TARGET_DIR=$BUILDS/native
    use_engine_flags "$(rustc --print host-tuple)"
    "$@"
}

# The randomized checker uses leases of a second, so no other test may take the processor from it.
in_two_passes() { # in_two_passes COMMAND OF CARGO…
    "$@" -- --skip under_random_faults
    "$@" -- under_random_faults --test-threads 1
}

test_here() { # test_here OPTION OF CARGO…
    export LEASEHOLD_TEST_PROGRAM=$CARGO_TARGET_DIR/debug/leasehold
    ! have cygpath || LEASEHOLD_TEST_PROGRAM=$(cygpath --windows "$LEASEHOLD_TEST_PROGRAM.exe")
    cargo test --test platforms "$@"
}
