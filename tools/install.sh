# shellcheck shell=dash
# Installs packages, only the missing ones, and starts no service. ./test and ./leasehold
# source this file. They run in the root of the repository. ./leasehold also runs on macOS, so this
# file uses only a POSIX shell with `local`, and no option that only the tools of GNU have.

# Debian keeps servers where only root looks. After each change of PATH, cargo compiles PyO3 again.
case $PATH in
    *:/usr/sbin:/sbin) ;;
    *) export PATH="$PATH:/usr/sbin:/sbin" ;;
esac

# In Git Bash, python3 may only open the shop.
python_program() { case $(uname) in MINGW* | MSYS* | CYGWIN*) echo python ;; *) echo python3 ;; esac; }

have() { command -v "$1" >/dev/null 2>&1; }

# The project's dependencies contain C, and cargo downloads them over HTTPS.
build_packages() {
    [ "$(uname)" = Linux ] || return 0
    have cc || printf '%s\n' gcc libc6-dev
    have make || echo make
    [ -n "$(ls /etc/ssl/certs 2>/dev/null)" ] || [ -d /etc/pki ] || echo ca-certificates
}

# Debian's own newer Rust, in its security archive. The script updates it if it is too old, and
# leaves a Rust from elsewhere alone.
rust_packages() {
    [ "$(uname)" = Linux ] || return 0
    if ! have cargo || { ! is_recent_rust && dpkg -s cargo-web >/dev/null 2>&1; }; then
        printf '%s\n' cargo-web rustc-web
    fi
}

# install_packages PACKAGE…
install_packages() {
    if [ $# = 0 ]; then
        echo "all packages are there"
        return
    fi
    if ! have apt-get || [ "$(id -u)" != 0 ]; then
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
    if [ ! -e "$policy" ]; then
        trap 'rm -f "$policy"' EXIT
        printf '#!/bin/sh\nexit 101\n' >"$policy"
        chmod +x "$policy"
    fi
    "$@"
)

minimum_rust() { sed -n 's/^rust-version = "\(.*\)"/\1/p' Cargo.toml; }

is_recent_rust() {
    local version oldest
    version=$(rustc --version | cut -d' ' -f2)
    oldest=$(printf '%s\n' "$(minimum_rust)" "$version" | sort -t. -k1,1n -k2,2n -k3,3n | head -n1)
    [ "$oldest" = "$(minimum_rust)" ]
}

check_compiler() {
    # macOS always has a `cc`. Without the tools it only opens a dialog.
    if [ "$(uname)" = Darwin ] && ! xcode-select --print-path >/dev/null 2>&1; then
        echo "leasehold needs a C compiler. Install Apple's with: xcode-select --install"
        return 1
    fi
    if have cargo && is_recent_rust; then
        rustc --version
        return
    fi
    echo "leasehold needs Rust $(minimum_rust) or later, and here is $(rustc --version 2>/dev/null || echo none)."
    if have rustup; then
        echo "Install it with: rustup update stable"
    else
        echo "Install it with rustup: https://rustup.rs"
    fi
    if have apt-get; then
        echo "Or take Debian's cargo-web and rustc-web, whose newest version is in its security archive."
        echo "That archive is this line in /etc/apt/sources.list, with the name of your Debian:"
        echo "    deb http://deb.debian.org/debian-security bookworm-security main"
    fi
    return 1
}

# provide_venv REQUIREMENTS FOLDER [OPTION OF PIP…]: installed for exactly this list, or again
provide_venv() {
    local list="$1" to="$2"
    shift 2
    ! cmp -s "$list" "$to/requirements.txt" || return 0
    rm -rf "$to"
    # The scripts in a virtual environment contain its path, which must not depend on this clone.
    mkdir -p "$to"
    to=$(cd -P "$to" && pwd)
    python3 -m venv "$to"
    "$to/bin/python" -m pip install --quiet --disable-pip-version-check "$@" -r "$list"
    cp "$list" "$to/requirements.txt"
}

# provide_node_modules PACKAGE FOLDER: the same for the lock file of a package of npm
provide_node_modules() {
    local from="$1" to="$2"
    ! cmp -s "$from/package-lock.json" "$to/installed.json" || return 0
    rm -rf "$to"
    mkdir -p "$to"
    cp "$from/package.json" "$from/package-lock.json" "$from/.npmrc" "$to/"
    (cd "$to" && npm ci --loglevel=error)
    cp "$from/package-lock.json" "$to/installed.json"
}
