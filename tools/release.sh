#!/usr/bin/env bash
# Prepares a release: version, changelog, packages, checksums. See docs/releasing.md.
#     tools/release.sh VERSION ADDRESS [TARGET…]   changes the tree, commits and tags; it publishes nothing
#     tools/release.sh --dry-run                   does the same in a copy, without git and without compiling
# ADDRESS is that of the repository, as in https://git.example/team/leasehold. The packages are made
# for each TARGET of tools/build.sh, or else for this machine.
set -euo pipefail
cd "$(dirname "$0")/.."

readonly MANIFESTS=(crates/*/Cargo.toml crates/*/*/Cargo.toml)
# pip and npm read these files, and not Cargo.toml.
readonly CLIENTS=(
    clients/python/leasehold_client/version.py clients/python/pyproject.toml clients/node/package.json
)

stop() {
    printf 'release: %s\n' "$1" >&2
    exit 1
}

current_version() { sed -n 's/^version = "\(.*\)"$/\1/p' Cargo.toml; }

published_crates() {
    grep -L '^publish = false' "${MANIFESTS[@]}" | xargs grep -hm1 '^name = ' | cut -d'"' -f2
}

check_version() {
    [[ $1 =~ ^[0-9]+\.[0-9]+\.[0-9]+(-[0-9A-Za-z.]+)?$ ]] || stop "$1 is not a version like 1.2.3"
}

check_tree() {
    [[ -z $(git status --porcelain) ]] || stop "there are changes that are not committed"
    ! git rev-parse --quiet --verify "refs/tags/v$1" >/dev/null || stop "the tag v$1 exists already"
}

set_version() { # set_version OLD NEW
    sed -i "s/^version = \"$1\"$/version = \"$2\"/; /^leasehold/s/version = \"$1\"/version = \"$2\"/" \
        Cargo.toml "${MANIFESTS[@]}"
    cargo update --quiet --workspace --offline
    [[ $(current_version) == "$2" ]] || stop "Cargo.toml still has version $(current_version)"
    local file
    for file in "${CLIENTS[@]}"; do
        sed -i "s/^\(__version__ = \|  \"version\": \)\"$1\"/\1\"$2\"/; s/-native==$1\"/-native==$2\"/" "$file"
        grep -qF "$2\"" "$file" || stop "$file does not have version $1"
    done
    sed -i "s/^\(  <version>\|    <leasehold.version>\)$1</\1$2</" \
        clients/java/{,examples/,examples/spring-boot/,spring-boot-starter/}pom.xml
    sed -i "/leasehold/s/\([>:]\)$1\([<\"]\)/\1$2\2/" clients/java/{,spring-boot-starter/}README.md
}

# Registries show the address, and the pages of the clients without the rest of the repository.
set_address() { # set_address ADDRESS
    [[ $1 =~ ^https://[A-Za-z0-9._~/-]+[A-Za-z0-9]$ ]] ||
        stop "give the address of the repository, as in https://git.example/team/leasehold"
    local old page
    old=$(sed -n 's/^repository = "\(.*\)"$/\1/p' Cargo.toml)
    if [[ -n $old ]]; then
        sed -i "s|$old|$1|g" Cargo.toml clients/node/package.json clients/python/pyproject.toml clients/*/README.md
        return
    fi
    sed -i "s|^license = .*|&\nrepository = \"$1\"|" Cargo.toml
    sed -i 's|^license.workspace = true$|&\nrepository.workspace = true|' "${MANIFESTS[@]}"
    sed -i "s|^  \"license\": .*|&\n  \"repository\": \"$1\",|" clients/node/package.json
    printf '\n[project.urls]\nRepository = "%s"\n' "$1" >>clients/python/pyproject.toml
    sed -i "s|](\.\./\.\./|]($1/blob/main/|g" clients/*/README.md
    for page in clients/*/REFERENCE.md; do
        sed -i "s|](REFERENCE\.md|]($1/blob/main/$page|g" "${page%/*}/README.md"
    done
}

# The registries show these pages, and an uploaded page cannot be corrected.
set_install_commands() {
    local old='The packages are not published yet, so build them' pages=(clients/{python,node,go}/README.md crates/cli/README.md)
    sed -i "s/$old/Run \`pip install 'leasehold-client[native]'\`, or build the packages/" clients/python/README.md
    sed -i "s/$old/Run \`npm install leasehold-client leasehold-client-native\`, or build the packages/" clients/node/README.md
    sed -i 's/^\(. cargo install --locked\) .* in a checkout$/\1 leasehold-cli    # pipx and npm have the same package/' crates/cli/README.md
    ! grep -n 'not published\|--path crates' "${pages[@]}" || stop "these lines do not apply to a published package"
}

# The first section has the changes since the last release. Its heading gets the version and a date.
set_changelog() { # set_changelog VERSION
    [[ $(grep -m1 '^## ' CHANGELOG.md) != *' - '* ]] ||
        stop "the first section of CHANGELOG.md has a date already: add a section for $1"
    [[ -n $(awk '/^## / { section++ } section == 1 && /^- /' CHANGELOG.md) ]] ||
        stop "the first section of CHANGELOG.md is empty"
    sed -i "0,/^## .*/s//## $1 - $(date -u +%F)/" CHANGELOG.md
}

# `tools/publish.sh crates` compiles each crate before it uploads any, so this does not.
package() { # package VERSION
    local version=$1 names=() name
    for name in $(published_crates); do names+=(-p "$name"); done
    cargo package --quiet --locked --no-verify --allow-dirty "${names[@]}"
    rm -rf target/release-files
    mkdir -p target/release-files
    for name in $(published_crates); do
        cp "target/package/$name-$version.crate" target/release-files/
    done
    (cd target/release-files && sha256sum -- *.crate >SHA256SUMS && cat SHA256SUMS)
}

dry_run() {
    local copy version
    copy=$(mktemp -d)
    # shellcheck disable=SC2064 # the variable is gone when the trap runs
    trap "rm -rf '$copy'" EXIT
    # Without what git ignores, and with the changes that are not committed yet.
    tar --exclude=./target --exclude=./.git --exclude=node_modules -c . | tar -x -C "$copy"
    cd "$copy"
    unset CARGO_TARGET_DIR
    version=$(current_version)
    set_version "$version" "$version-dry.run"
    set_address https://git.example/team/leasehold
    tools/go-modules.sh --address https://git.example/team/leasehold
    set_install_commands
    set_changelog "$version-dry.run"
    package "$version-dry.run"
}

release() { # release VERSION ADDRESS [TARGET…]
    local target targets=("${@:3}")
    check_version "$1"
    check_tree "$1"
    set_address "$2"
    set_version "$(current_version)" "$1"
    tools/go-modules.sh --address "$2"
    set_install_commands
    set_changelog "$1"
    package "$1"
    for target in "${targets[@]:-}"; do tools/package.sh --clients "$target"; done
    tools/publish.sh gather "$2/releases/download/v$1"
    git commit --quiet --all --message "Release $1"
    git tag --annotate "v$1" --message "leasehold $1"
    echo "Committed and tagged. The files of the release are in target/release-files."
    echo "Next: docs/releasing.md, from the step 'Publish'."
}

case ${1-} in
    --dry-run) dry_run ;;
    '' | -*) sed -n '2,6s/^# //p' "$0" >&2 && exit 64 ;;
    *) release "$1" "${2-}" "${@:3}" ;;
esac
