# shellcheck shell=bash
# Runs programs for Windows on Linux. Source it after tools/install.sh, in the root of the repository.

# use_wine: exports the variables of a prefix below `target`, which it makes if need be
use_wine() {
    have wine || install_packages wine wine64 >&2
    # Without the preloader, Linux sometimes puts the heap at an address that Wine needs, and the
    # start of a program fails with error 1359. Debian has it in a package of its own.
    if [[ -e /usr/lib/wine/wine64 && ! -e /usr/lib/wine/wine64-preloader ]]; then
        install_packages wine64-preloader >&2
    fi
    export WINEPREFIX=$PWD/target/platforms/wine LC_ALL=C.UTF-8 WINEDEBUG=${WINEDEBUG:--all}
    # A new prefix would offer to download .NET and a browser, and write entries for the desktop's menu.
    export WINEDLLOVERRIDES='mscoree,mshtml,winemenubuilder.exe='
    mkdir -p "$WINEPREFIX"
    # Wine's services inherit the output of the first program, and a reader of that pipe would wait
    # for them. So they must outlast each pause of a script, such as a compilation: they end an hour
    # after the last program, or by stop_wine. If they run already, this fails.
    wineserver -p3600 </dev/null &>/dev/null || true
    if [[ -e $WINEPREFIX/made ]]; then
        wine cmd /c exit </dev/null &>/dev/null
    else
        make_wine_prefix
    fi
}

make_wine_prefix() {
    local random=$WINEPREFIX/drive_c/windows/system32/bcryptprimitives.dll
    # Rust and Node need Windows 10.
    if ! { wineboot --init && winecfg -v win10; } </dev/null &>"$WINEPREFIX/log"; then
        cat "$WINEPREFIX/log" >&2
        echo "Wine could not make its prefix in $WINEPREFIX. WINEDEBUG=err+all shows why." >&2
        return 1
    fi
    if [[ ! -e $random ]]; then
        have x86_64-w64-mingw32-gcc || install_packages gcc-mingw-w64-x86-64-win32 >&2
        x86_64-w64-mingw32-gcc -shared -o "$random" tools/platforms/bcryptprimitives.c -ladvapi32
    fi
    touch "$WINEPREFIX/made"
}

# Ends all programs in the prefix of use_wine, and waits until its server has gone.
stop_wine() {
    local option
    for option in -k -w; do WINEPREFIX=$PWD/target/platforms/wine wineserver "$option" 2>/dev/null || true; done
}

# provide_for_windows PACKAGE=VERSION: installs the build for Windows from conda-forge, and prints its
# folder. It needs tools/conda.sh.
provide_for_windows() (
    set -e
    # shellcheck disable=SC2329 # provide_conda calls it
    conda_prefix() { echo "$KEPT/conda-win-64-${1//=/-}"; }
    CONDA_OPTION=--platform=win-64 provide_conda "$1" >&2
    conda_prefix "$1"
)
