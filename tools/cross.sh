# shellcheck shell=bash
# Prepares cargo to build for another system. tools/build.sh and `./test --platforms` source this
# file after tools/install.sh, in the root of the repository.

source tools/conda.sh

# use_target TARGET: installs what is missing, exports the variables of the build, and sets `cargo`
# to the program and `for_target` to the options that follow its subcommand.
# shellcheck disable=SC2034 # the caller reads these two
use_target() {
    cargo=cargo for_target=(--target "$1")
    export PYO3_NO_PYTHON=1
    use_standard_library "$1"
    case $(uname):$1 in
        Linux:*-windows-gnu) use_mingw ;;
        # Zig links against any version of the C library, and not only against that of this machine.
        *:*-linux-* | Linux:*-darwin)
            use_zig
            cargo="cargo-zigbuild"
            ;;
    esac
}

# use_engine_flags TARGET: an engine gets the symbols of Python or Node when it is loaded
use_engine_flags() {
    export PYO3_NO_PYTHON=1
    [[ $1 != *-darwin ]] || export RUSTFLAGS="${RUSTFLAGS-} -C link-arg=-undefined -C link-arg=dynamic_lookup"
}

has_standard_library() { compgen -G "$(rustc --print target-libdir --target "$1")/libstd-*.rlib" >/dev/null; }

# If rustup has none, or with LEASEHOLD_BUILD_STD=1, cargo compiles it. Rust supports this only in
# its nightly compiler, so such a build is for tests.
use_standard_library() {
    if [[ -z ${LEASEHOLD_BUILD_STD-} ]]; then
        ! has_standard_library "$1" || return 0
        if have rustup && rustup target add "$1" >&2 && has_standard_library "$1"; then return; fi
    fi
    echo "The standard library for $1 is compiled from its source. Publish nothing of this build." >&2
    local source
    source=rust-src=$(rustc --version | cut -d' ' -f2)
    # Its only dependency is another copy of the compiler.
    CONDA_OPTION=--no-deps provide_conda "$source" >&2
    __CARGO_TESTS_ONLY_SRC_ROOT=${__CARGO_TESTS_ONLY_SRC_ROOT:-$(conda_prefix "$source")/lib/rustlib/src/rust/library}
    export RUSTC_BOOTSTRAP=1 __CARGO_TESTS_ONLY_SRC_ROOT
    for_target+=(-Zbuild-std)
}

use_mingw() {
    have x86_64-w64-mingw32-gcc || install_packages gcc-mingw-w64-x86-64-win32 >&2
    # The build script of napi wants this file. The engine finds the symbols of Node when it is loaded.
    if [[ -z ${LIBNODE_PATH-} ]]; then
        export LIBNODE_PATH=${LEASEHOLD_PEERS_DIR:-$PWD/target/peers}/libnode
        mkdir -p "$LIBNODE_PATH"
        [[ -e $LIBNODE_PATH/libnode.dll ]] || : >"$LIBNODE_PATH/libnode.dll"
    fi
}

use_zig() {
    local zig=${LEASEHOLD_PEERS_DIR:-$PWD/target/peers}/zig
    provide_venv tools/package/requirements.txt "$zig" >&2
    [[ $PATH == "$zig/bin:"* ]] || PATH=$zig/bin:$PATH
}
