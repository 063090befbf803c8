# shellcheck shell=bash
# A part of ./test: installs what is missing, from Debian, conda-forge, PyPI and npm.

source tools/conda.sh
source tools/test/cache.sh

# The oldest that understands .config/nextest.toml as it is meant.
readonly NEXTEST_VERSION=0.9.132
# Its build by conda-forge for Linux on x86-64, and the checksum in conda-forge's index.
readonly NEXTEST_PACKAGE=cargo-nextest-$NEXTEST_VERSION-hb17b654_0
readonly NEXTEST_SHA256=a77214b86490ccf69d3f3fe90cdd25fb537d9b55a717b9ba86cc1b7ade0e45a1

is_recent_nextest() {
    local version
    version=$("$1" nextest --version 2>/dev/null | sed -n 's/^cargo-nextest \([0-9.]*\).*/\1/p')
    [[ -n $version && $(printf '%s\n' "$NEXTEST_VERSION" "$version" | sort -V | head -n1) == "$NEXTEST_VERSION" ]]
}
# A recent runner in PATH is used. Otherwise provide_nextest installs one. It is not added to PATH,
# because cargo would then compile PyO3 again.
NEXTEST=cargo-nextest
is_recent_nextest "$NEXTEST" || NEXTEST=$PWD/target/tools/bin/cargo-nextest

# provide NEED…: the needs are those of test-needs.txt. The compilers are always needed.
provide() {
    local need debian=() conda=() peers=no emulators=()
    # The testbed uses these for each process.
    for need in util-linux:setpriv procps:ps "$@"; do
        case $need in
            conda:*) conda+=("${need#conda:}") ;;
            peers) peers=yes && debian+=(python3 python3-venv nodejs:node npm) ;;
            azurite | dynalite) emulators+=("$need") && debian+=(nodejs:node npm) ;;
            *) debian+=("$need") ;;
        esac
    done
    provide_conda "${conda[@]}"
    mapfile -t debian < <({ missing_packages "${debian[@]}"; build_packages; rust_tools; } | sort -u)
    install_packages "${debian[@]}"
    link_peers
    [[ $peers == no ]] || provide_peers
    for need in "${emulators[@]}"; do provide_node_modules "tests/peers/$need" "$LEASEHOLD_PEERS_DIR/$need"; done
}

missing_packages() { # missing_packages PACKAGE[:PROGRAM or :/PATH]…
    local need sign
    for need in "$@"; do
        sign=${need#*:}
        case $sign in
            python3-venv) python3 -c 'import venv, ensurepip' 2>/dev/null ;;
            /*) compgen -G "$sign" >/dev/null ;;
            *) have "$sign" ;;
        esac || echo "${need%%:*}"
    done
}

# A Rust of Debian gets Debian's rustfmt and clippy. A Rust from elsewhere is left alone.
rust_tools() {
    rust_packages
    if ! have cargo || { ! have rustup && dpkg -s cargo-web >/dev/null 2>&1; }; then
        missing_packages rustfmt-web:cargo-fmt rust-web-clippy:cargo-clippy
    fi
}

check_rust() {
    check_compiler
    if ! cargo fmt --version || ! cargo clippy --version; then
        echo "rustfmt or clippy is missing: rustup component add rustfmt clippy"
        return 1
    fi
}

# The linter understands no Go that is newer than itself, and Debian's Go is too old for the client.
readonly GO_VERSION=1.26 STATICCHECK=staticcheck=2026.1
has_go() { [[ $(go env GOVERSION 2>/dev/null) == "go$GO_VERSION"* ]]; }

needs_of_go() {
    echo "conda:$STATICCHECK"
    echo libsqlite3-dev:/usr/include/sqlite3.h
    has_go || echo "conda:go-nocgo=$GO_VERSION"
}

use_go() {
    export GOFLAGS=-buildvcs=false GOWORK=off
    ! has_go || return 0
    provide_conda "go-nocgo=$GO_VERSION"
    PATH=$(conda_prefix "go-nocgo=$GO_VERSION")/bin:$PATH
    # This build names a compiler of conda-forge, which the race detector would need.
    export CC=${CC:-cc}
    unset GOROOT
}

provide_peers() {
    provide_venv tests/peers/requirements.txt "$LEASEHOLD_PEERS_DIR/venv" --require-hashes --no-deps
    provide_node_modules tests/peers/node "$LEASEHOLD_PEERS_DIR/node"
}

# Each check.sh would install these itself, but then nothing else would run meanwhile.
provide_for_clients() {
    provide_venv clients/python/build-requirements.txt "$LEASEHOLD_PEERS_DIR/wheels" --no-compile
    provide_venv clients/python/tests/requirements.txt "$LEASEHOLD_PEERS_DIR/python"
    provide_node_modules clients/node/tests/peers "$LEASEHOLD_PEERS_DIR/node-recipes"
}

# Bash ignores `set -e` in a condition, so each step names its dependence on the step before.
download_nextest() {
    local missing archive=target/tools/$NEXTEST_PACKAGE.conda
    [[ $(uname -sm) == 'Linux x86_64' ]] || return 1
    mapfile -t missing < <(missing_packages curl unzip zstd)
    echo "Downloading cargo-nextest from conda-forge."
    install_packages "${missing[@]}" &&
        curl --fail --silent --show-error --location --connect-timeout 20 --max-time 300 --output "$archive" \
            "https://conda.anaconda.org/conda-forge/linux-64/$NEXTEST_PACKAGE.conda" &&
        sha256sum --check --quiet <<<"$NEXTEST_SHA256  $archive" &&
        unzip -p "$archive" "pkg-$NEXTEST_PACKAGE.tar.zst" | tar --zstd --no-same-owner -xC target/tools bin/cargo-nextest &&
        is_recent_nextest target/tools/bin/cargo-nextest
}

# Time limits and groups of tests are nextest's (.config/nextest.toml): cargo's own runner
# has none of them.
provide_nextest() {
    if ! is_recent_nextest "$NEXTEST"; then
        mkdir -p target/tools/bin
        if have micromamba; then
            provide_conda "cargo-nextest=$NEXTEST_VERSION"
            ln -sf "$(conda_prefix "cargo-nextest=$NEXTEST_VERSION")/bin/cargo-nextest" target/tools/bin/
        elif ! download_nextest; then
            echo "Compiling cargo-nextest. It takes minutes; https://nexte.st has it ready to run."
            # Not optimised: it compiles in a third of the time.
            CARGO_PROFILE_DEV_DEBUG=0 cargo install cargo-nextest --version "$NEXTEST_VERSION" --locked \
                --debug --force --root target/tools --target-dir target/tools/build
            rm -rf target/tools/build
        fi
    fi
    "$NEXTEST" nextest --version | sed -n 1p
}

# Most tests do not need this, so they run in any case.
check_rights() {
    if ((EUID == 0)) && unshare --mount --pid --fork true; then
        echo "this user may make namespaces and mounts"
        return
    fi
    echo "Some tests fail here. They change users, and make namespaces and mounts. This needs root, and"
    echo "in a container of Docker the option --privileged. ./test without options needs neither."
    return 1
}
