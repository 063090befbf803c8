# shellcheck shell=bash
# A part of `./test --platforms`: the last commit, as Git for Windows checks it out.

part_checkout() {
    section "checkout: names" check_names
    section "checkout: as on Windows" check_clone
}

# https://learn.microsoft.com/windows/win32/fileio/naming-a-file
check_names() {
    local names unfit
    names=$(git -c core.quotePath=false ls-tree -r -t --name-only HEAD)
    unfit=$(
        # macOS also takes two spellings of an accent for one name, so all names are ASCII.
        LC_ALL=C grep -iE '[<>:"|?*\\]|[^ -~]|[. ]$|(^|/)(con|prn|aux|nul|com[0-9]|lpt[0-9])(\.|$)' <<<"$names"
        # Both systems ignore case.
        tr '[:upper:]' '[:lower:]' <<<"$names" | sort | uniq -d
        # Of the 260 characters of a path, this leaves 125 for the folder of the checkout.
        awk 'length > 135' <<<"$names"
    )
    [[ -n $unfit ]] || return 0
    printf 'Windows or macOS cannot check these out:\n%s\n' "$unfit"
    return 1
}

check_clone() {
    local clone=$BUILDS/checkout/clone unfit
    rm -rf "$clone"
    git clone --quiet -c core.symlinks=false -c core.autocrlf=true . "$clone"
    cd "$clone" || return
    unfit=$(git ls-files --eol | awk '$1 == "i/lf" && $2 != "w/lf" && !/\.cmd$/ { print $NF }')
    if [[ -n $unfit ]]; then
        printf 'These files get other line ends. See .gitattributes.\n%s\n' "$unfit"
        return 1
    fi
    # No build reads a licence. So only the library has a link that can break a build.
    unfit=$(git ls-files --stage | awk '$1 == 120000 && $4 !~ /\/LICENSE-[A-Z]*$|^crates\/leasehold\/docs$/ { print $4 }')
    if [[ -n $unfit ]]; then
        printf 'These symbolic links become small files:\n%s\n' "$unfit"
        return 1
    fi
    CARGO_TARGET_DIR=$BUILDS/checkout cargo check --locked -p leasehold --no-default-features --features metrics
}
