#!/usr/bin/env bash
# Makes the modules for Go. FILES is a folder with archives of tools/pipe.sh. See docs/releasing.md.
#     tools/go-modules.sh FILES               adds leasehold-VERSION-goproxy.zip, a folder for GOPROXY=file://
#     tools/go-modules.sh --tag FILES         makes the tags by which `go get` finds what that zip has
#     tools/go-modules.sh --address ADDRESS   gives the modules in the tree their paths, and the version of Cargo.toml
#     tools/go-modules.sh --checkout [FILES]  writes the modules with their short paths to target/go-*;
#                                             without FILES, it compiles the program for this machine
# It needs no Go.
set -euo pipefail
root=$(cd "$(dirname "$0")/.." && pwd)
version=$(sed -n 's/^version = "\(.*\)"$/\1/p' "$root/Cargo.toml")
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT

# The name of each platform in an archive, and in Go.
readonly PLATFORMS=(
    linux-x86_64:linux_amd64 linux-aarch64:linux_arm64 darwin-x86_64:darwin_amd64 darwin-arm64:darwin_arm64
    windows-x86_64:windows_amd64
)
# The folders of the modules that depend on other libraries. They are published as they are.
readonly ADAPTERS=(leaseholdotel leaseholdprom)
# `go get` refuses a path without a host, so the zip of a tree without an address gets this address.
readonly NO_ADDRESS=https://git.example/team/leasehold

stop() {
    printf 'go-modules: %s\n' "$1" >&2
    exit 1
}

# The sed of macOS has another -i.
edit() { # edit SCRIPT FILE
    sed -E "$1" "$2" >"$work/edited"
    cmp -s "$work/edited" "$2" || cat "$work/edited" >"$2"
}

# Sets the variables `client` and `embedded` to the paths of the modules.
paths_at() { # paths_at ADDRESS
    [[ $1 =~ ^https://[a-z0-9-]+(\.[a-z0-9-]+)+(/[A-Za-z0-9._~-]+)+$ ]] ||
        stop "$1 gives no path of a module: give an address like $NO_ADDRESS"
    local major=${version%%.*} suffix=
    ((major < 2)) || suffix=/v$major # https://go.dev/ref/mod#major-version-suffixes
    client=${1#https://}/clients/go$suffix embedded=${1#https://}/clients/go/embedded$suffix
}

path_of() { # path_of ADAPTER
    printf '%s\n' "${embedded%/embedded*}/$1${embedded##*/embedded}"
}

# Puts `client`, `embedded` and the paths of the adapters in place of any earlier paths.
rename_in() { # rename_in FOLDER…
    local file tab=$'\t' name='leasehold '
    local any='(leasehold|[a-z0-9.-]+\.[a-z0-9-]+/[^ "]*/clients/go)' major='(/v[0-9]+)?'
    [[ $client != leasehold ]] || name=
    local imports="s#^($tab|import )(leasehold )?\"$any$major\"#\\1$name\"$client\"#
        s#^$tab\"$any$major/(idempotency|leaseholdtest|internal/[a-z]+)\"#$tab\"$client/\\3\"#
        s#^($tab|import )(_ )?\"$any/embedded$major\"#\\1\\2\"$embedded\"#"
    local adapter adapters=
    for adapter in "${ADAPTERS[@]}"; do
        adapters+="s#^(module |import \")$any/$adapter$major#\\1$(path_of "$adapter")#;"
    done
    while IFS= read -r file; do
        case $file in
            *.go | "$root"/docs/*.md) edit "$imports" "$file" ;;
            */go.mod)
                edit "$adapters
                    s#^(module |require |replace |$tab)$any$major( |\$)#\\1$client\\4#
                    s#^(module |require |replace |$tab)$any/embedded$major( |\$)#\\1$embedded\\4#
                    s#^((require |$tab)($client|$embedded)) v[^ ]+#\\1 v$version#" "$file"
                ;;
            # The section about a checkout keeps the short paths, which work with `replace`.
            */go/README.md | */go/REFERENCE.md | */client/README.md | */client/REFERENCE.md)
                edit "/^The modules are not published yet/d
                    /^## Build from a checkout/,/^## /b
                    $imports
                    $adapters
                    s#(go get |go run |import _ \")$any/embedded$major#\\1$embedded#g
                    s#(go doc -all )$any$major#\\1$client#" "$file"
                ;;
        esac
    done < <(find "$@" -type f)
}

set_address() { # set_address ADDRESS
    paths_at "$1"
    rename_in "$root/clients/go" "$root/clients/mixed" "$root/docs"
    grep -qxF "module $client" "$root/clients/go/go.mod" || stop "clients/go/go.mod did not get the path $client"
}

# Go leaves the folders of other modules out of a module.
copy_client() { # copy_client FROM TO
    local other
    cp -R "$1" "$2"
    for other in $(cd "$2" && find . -mindepth 2 -name go.mod); do rm -rf "${2:?}/${other%/go.mod}"; done
    find "$2" -type d -empty -delete
}

copy_adapters() {
    local adapter
    for adapter in "${ADAPTERS[@]}"; do
        cp -R "$root/clients/go/$adapter" "$work/$adapter"
        rename_in "$work/$adapter"
    done
}

# The tests stay behind, because they put programs of their own in.
make_embedded() { # make_embedded FILES TO
    local pair archive count=0
    cp -R "$root/clients/go/embedded" "$2"
    rm -f "$2"/*_test.go
    edit '/^replace /d' "$2/go.mod"
    cp "$root"/clients/go/LICENSE-* "$2"
    for pair in "${PLATFORMS[@]}"; do
        archive=$1/leasehold-pipe-$version-${pair%:*}.tar.gz
        [[ -e $archive ]] || continue
        add_program "$archive" "${pair#*:}" "$2"
        count=$((count + 1))
    done
    ((count)) || stop "$1 has no leasehold-pipe-$version-PLATFORM.tar.gz: run tools/pipe.sh"
    rename_in "$2"
}

add_program() { # add_program ARCHIVE GOOS_GOARCH TO
    local from=$work/$2 program=leasehold-pipe hash
    [[ $2 != windows_* ]] || program+=.exe
    mkdir "$from"
    tar -xzf "$1" -C "$from"
    [[ -s $from/$program ]] || stop "$1 has no $program"
    hash=$(if command -v sha256sum >/dev/null; then sha256sum; else shasum -a 256; fi <"$from/$program")
    gzip -n <"$from/$program" >"$3/program_$2.gz"
    cp "$from/LICENSE-THIRD-PARTY" "$3/LICENSE-THIRD-PARTY-$2"
    # To Go, a file for Linux is also one for Android, and a file for macOS is also one for iOS.
    cat >"$3/program_$2.go" <<GO
// Code generated by tools/go-modules.sh. DO NOT EDIT.

//go:build !android && !ios

package embedded

import _ "embed"

//go:embed program_$2.gz
var gzipped string

var _ = carry(gzipped, "${hash%% *}")
GO
}

for_checkout() { # for_checkout [FILES]
    local files=${1:-$work/files} name to replaces=
    [[ -n ${1-} ]] || { mkdir "$files" && "$root/tools/pipe.sh" "$files"; }
    client=leasehold embedded=leasehold/embedded
    # In a release, the client imports its own packages by their published paths.
    copy_client "$root/clients/go" "$work/client"
    rename_in "$work/client"
    make_embedded "$files" "$work/embedded"
    copy_adapters
    mkdir -p "$root/target"
    rm -rf "$root/target/go-client"
    mv "$work/client" "$root/target/go-client"
    for name in embedded "${ADAPTERS[@]}"; do
        # A major version from 2 on would need a suffix, and the user's `replace` makes the number idle.
        edit 's/^(require |[[:blank:]])leasehold .*/\1leasehold v0.0.0/' "$work/$name/go.mod"
        to=$root/target/go-$name
        rm -rf "$to"
        mv "$work/$name" "$to"
        replaces+=" -replace 'leasehold/$name=$to'"
    done
    echo "Wrote $root/target/go-*. In the folder of your module, run:"
    echo "go mod edit -replace 'leasehold=$root/target/go-client'$replaces"
}

published_paths() {
    local address
    address=$(sed -n 's/^repository = "\(.*\)"$/\1/p' "$root/Cargo.toml")
    paths_at "${address:-$NO_ADDRESS}"
}

# The formats are those of https://go.dev/ref/mod#goproxy-protocol and #zip-files.
make_proxy() { # make_proxy FILES
    local zip=$1/leasehold-$version-goproxy.zip adapter modules
    published_paths
    copy_client "$root/clients/go" "$work/client"
    rename_in "$work/client"
    make_embedded "$1" "$work/embedded"
    copy_adapters
    modules=("$client" "$work/client" "$embedded" "$work/embedded")
    for adapter in "${ADAPTERS[@]}"; do modules+=("$(path_of "$adapter")" "$work/$adapter"); done
    python3 - "$work/proxy.zip" "v$version" "${modules[@]}" <<'PYTHON'
import io, json, pathlib, re, sys, zipfile

def escape(text: str) -> str:
    return re.sub("[A-Z]", lambda letter: "!" + letter[0].lower(), text)

def add(archive: zipfile.ZipFile, name: str, content: bytes) -> None:
    entry = zipfile.ZipInfo(name)  # it has a fixed date, so equal modules give equal files
    entry.external_attr = 0o100644 << 16
    archive.writestr(entry, content, zipfile.ZIP_DEFLATED)

target, version, *modules = sys.argv[1:]
with zipfile.ZipFile(target, "w") as proxy:
    for path, folder in zip(modules[::2], map(pathlib.Path, modules[1::2])):
        packed = io.BytesIO()
        with zipfile.ZipFile(packed, "w") as module:
            for file in sorted(filter(pathlib.Path.is_file, folder.rglob("*"))):
                add(module, f"{path}@{version}/{file.relative_to(folder).as_posix()}", file.read_bytes())
        stem = escape(f"{path}/@v/{version}")
        add(proxy, escape(f"{path}/@v/list"), f"{version}\n".encode())
        add(proxy, f"{stem}.info", json.dumps({"Version": version}).encode())
        add(proxy, f"{stem}.mod", (folder / "go.mod").read_bytes())
        add(proxy, f"{stem}.zip", packed.getvalue())
PYTHON
    mv "$work/proxy.zip" "$zip"
    echo "$zip"
}

# Go finds the version of a module in a subfolder by the tag FOLDER/vVERSION, which may be on any
# commit (https://go.dev/ref/mod#vcs-version). So the programs are in a commit that no branch has.
# The tags give the same files as the zip, because go.sum has one hash for both.
make_tags() { # make_tags FILES
    local zip=$1/leasehold-$version-goproxy.zip tags=(clients/go{/embedded,}/"v$version") module tag commit
    for module in "${ADAPTERS[@]}"; do tags+=("clients/go/$module/v$version"); done
    [[ -e $zip ]] || stop "$zip is missing: take it from the release, or run tools/go-modules.sh $1"
    published_paths
    python3 -m zipfile --extract "$zip" "$work/proxy"
    for module in $(cd "$work/proxy" && find . -name '*.zip'); do
        python3 -m zipfile --extract "$work/proxy/$module" "$work/modules"
    done
    cd "$root"
    git rev-parse --quiet --verify "refs/tags/v$version" >/dev/null || stop "the tag v$version is missing: run tools/release.sh"
    for tag in "${tags[@]}"; do
        ! git rev-parse --quiet --verify "refs/tags/$tag" >/dev/null || stop "the tag $tag exists already"
    done
    mkdir -p "$work/released" "$work/tree/clients/go"
    git archive "v$version" clients/go | tar -x -C "$work/released"
    copy_client "$work/released/clients/go" "$work/client"
    diff -r "$work/client" "$work/modules/$client@v$version" >&2 ||
        stop "the client in $zip is not that of the tag v$version: make the zip in a clean checkout of that tag"
    for module in "${ADAPTERS[@]}"; do
        diff -r "$work/released/clients/go/$module" "$work/modules/$(path_of "$module")@v$version" >&2 ||
            stop "$module in $zip is not that of the tag v$version: make the zip in a clean checkout of that tag"
    done

    mv "$work/modules/$embedded@v$version" "$work/tree/clients/go/embedded"
    GIT_INDEX_FILE=$work/index git -c core.autocrlf=false --work-tree="$work/tree" add --force clients
    commit=$(git commit-tree -m "The module $embedded $version, with its programs" "$(GIT_INDEX_FILE=$work/index git write-tree)")
    git tag "${tags[0]}" "$commit"
    for tag in "${tags[@]:1}"; do git tag "$tag" "v$version^{commit}"; done
    echo "To publish the modules, which cannot be undone: git push origin ${tags[*]}"
}

case $#:${1-} in
    2:--address) set_address "$2" ;;
    2:--tag) make_tags "$2" ;;
    [12]:--checkout) for_checkout "${2-}" ;;
    1:[!-]*) make_proxy "$1" ;;
    *) sed -n '2,8s/^# //p' "$0" >&2 && exit 64 ;;
esac
