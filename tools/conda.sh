# shellcheck shell=bash
# Installs programs from conda-forge. It needs tools/install.sh.

# The testbed looks here (`kept.rs`). The user of a server may have no access to the repository.
KEPT=/var/tmp/leasehold-kept-$EUID

conda_prefix() { echo "$KEPT/conda-${1//=/-}"; }

make_cache() {
    [[ -e $KEPT ]] || mkdir -m 755 "$KEPT"
    if [[ -L $KEPT || ! -O $KEPT || -n $(find "$KEPT" -maxdepth 0 -perm /022) ]]; then
        echo "$KEPT belongs to somebody else: delete it"
        return 1
    fi
}

# provide_conda PACKAGE=VERSION…: each in an environment of its own. CONDA_OPTION is an option of micromamba.
provide_conda() {
    local package prefix
    (($#)) || return 0
    make_cache || return
    for package in "$@"; do
        prefix=$(conda_prefix "$package")
        [[ ! -e $prefix/installed ]] || continue
        if ! have micromamba; then
            echo "micromamba is missing. It installs $package and other programs from conda-forge. See"
            echo "https://mamba.readthedocs.io, or run ./test without options, which does not need it."
            return 1
        fi
        echo "installing $package from conda-forge"
        rm -rf "$prefix"
        (umask 022 && micromamba create --quiet --yes --prefix "$prefix" --override-channels -c conda-forge \
            ${CONDA_OPTION:+"$CONDA_OPTION"} "$package")
        touch "$prefix/installed"
    done
}
