# shellcheck shell=bash
# Installs packages, only the missing ones, and starts no service. ./test and ./leasehold
# source this file. They run in the root of the repository.

# Debian keeps servers where only root looks. After each change of PATH, cargo compiles PyO3 again.
[[ $PATH == *:/usr/sbin:/sbin ]] || export PATH=$PATH:/usr/sbin:/sbin

have() { command -v "$1" >/dev/null 2>&1; }

# The project's dependencies contain C, and cargo downloads them over HTTPS.
build_packages() {
    have cc || printf '%s\n' gcc libc6-dev
    have make || echo make
    compgen -G '/etc/ssl/certs/*' >/dev/null || [[ -d /etc/pki ]] || echo ca-certificates
}

# Debian's own newer Rust, in its security archive. The script updates it if it is too old, and
# leaves a Rust from elsewhere alone.
rust_packages() {
    if ! have cargo || { ! is_recent_rust && dpkg -s cargo-web >/dev/null 2>&1; }; then
        printf '%s\n' cargo-web rustc-web
    fi
}

# install_packages PACKAGE…
install_packages() {
    if (($# == 0)); then
        echo "all packages are there"
        return
    fi
    if ! have apt-get || (($(id -u) != 0)); then
        echo "These Debian packages are missing, and installing them takes root and apt-get:"
        echo "    apt-get update && apt-get install --no-install-recommends $*"
        return 1
    fi
    without_starting_services apt_install "$@"
}

apt_install() {
    export DEBIAN_FRONTEND=noninteractive RUNLEVEL=1
    # The lists of a bare machine are empty or old, and old ones name an older Rust.
    apt-get update
    apt-get install -y --no-install-recommends "$@"
}

# Debian starts a server when it is installed, unless this file says no.
without_starting_services() (
    policy=/usr/sbin/policy-rc.d
    if [[ ! -e $policy ]]; then
        trap 'rm -f "$policy"' EXIT
        printf '#!/bin/sh\nexit 101\n' >"$policy"
        chmod +x "$policy"
    fi
    "$@"
)

minimum_rust() { sed -n 's/^rust-version = "\(.*\)"/\1/p' Cargo.toml; }

is_recent_rust() {
    local version
    version=$(rustc --version | cut -d' ' -f2)
    [[ $(printf '%s\n' "$(minimum_rust)" "$version" | sort -V | head -n1) == "$(minimum_rust)" ]]
}

check_compiler() {
    if have cargo && is_recent_rust; then
        rustc --version
        return
    fi
    echo "leasehold needs Rust $(minimum_rust) or later, and here is $(rustc --version || echo none). Take it from"
    echo "https://rustup.rs, or Debian's cargo-web and rustc-web, whose newest version is in its security archive."
    echo "That archive is this line in /etc/apt/sources.list, with the name of your Debian:"
    echo "    deb http://deb.debian.org/debian-security bookworm-security main"
    return 1
}

# provide_venv REQUIREMENTS FOLDER [OPTION OF PIP…]: installed for exactly this list, or again
provide_venv() {
    local list=$1 to=$2
    shift 2
    ! cmp -s "$list" "$to/requirements.txt" || return 0
    rm -rf "$to"
    python3 -m venv "$to"
    "$to/bin/python" -m pip install --quiet --disable-pip-version-check "$@" -r "$list"
    cp "$list" "$to/requirements.txt"
}

# provide_node_modules PACKAGE FOLDER: the same for the lock file of a package of npm
provide_node_modules() {
    local from=$1 to=$2
    ! cmp -s "$from/package-lock.json" "$to/installed.json" || return 0
    rm -rf "$to"
    mkdir -p "$to"
    cp "$from/package.json" "$from/package-lock.json" "$from/.npmrc" "$to/"
    (cd "$to" && npm ci --loglevel=error)
    cp "$from/package-lock.json" "$to/installed.json"
}
