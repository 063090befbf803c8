#!/usr/bin/env bash
# Tests tools/go-modules.sh in a copy of the tree, with scripts in place of the programs. It needs
# the program in LEASEHOLD_PROGRAM. check.sh runs it, and try-package.sh tries the real files.
set -euo pipefail
cd "$(dirname "$0")/../.."
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
tree=$work/tree program=$LEASEHOLD_PROGRAM downloaded=$(go env GOMODCACHE)
unset LEASEHOLD_PROGRAM
export GOMODCACHE=$work/modules GOPROXY=off GOSUMDB=off GOFLAGS="${GOFLAGS-} -modcacherw" LEASEHOLD_CACHE_DIR=$work/cache

mkdir -p "$tree"/{clients,tools,files}
cp -R clients/go clients/mixed "$tree/clients"
cp -R docs "$tree"
cp tools/go-modules.sh "$tree/tools"
example() { awk '/^```/ && inside { exit } inside; /^```go/ { inside = 1 }' "$tree/clients/go/README.md"; }
takes_a_lock() { go run . | grep 'writing with the fencing token [1-9]'; }
# The example of a release has its paths, and a program from before the release has the short paths.
mkdir "$work/old" "$work/new"
example | sed 's|leasehold "[^"]*"$|"leasehold"|; s|_ ".*"|_ "leasehold/embedded"|' >"$work/old/main.go"

release() { # release VERSION ADDRESS
    local platform
    printf 'version = "%s"\nrepository = "%s"\n' "$1" "$2" >"$tree/Cargo.toml"
    "$tree/tools/go-modules.sh" --address "$2"
    echo licences >"$work/LICENSE-THIRD-PARTY"
    for platform in linux-x86_64 linux-aarch64; do
        printf '#!/bin/sh\n# %s\nexec "%s" "$@"\n' "$platform" "$program" >"$work/leasehold-pipe"
        tar -czf "$tree/files/leasehold-pipe-$1-$platform.tar.gz" -C "$work" leasehold-pipe LICENSE-THIRD-PARTY
    done
}

# Go needs no web page to find a repository whose address ends with .git.
address=https://git.example/Team/leasehold.git modules=git.example/Team/leasehold.git/clients/go
release 1.0.0-rc.1 "$address"
cp -R "$tree/clients" "$work/first"
release 9.9.9 https://git.example/other/locks
grep -qx 'module git.example/other/locks/clients/go/embedded/v9' "$tree/clients/go/embedded/go.mod"
for file in lock.md examples/go/lock/main.go; do grep -q '_ "git.example/other/.*/embedded/v9"' "$tree/docs/$file"; done
gofmt -d "$tree"/{clients,docs} | (! grep '')
go -C "$tree/clients/go" list -deps -test ./... >/dev/null
go -C "$tree/clients/go" list -deps ../mixed/contender.go >/dev/null
go -C "$tree/clients/go/embedded" list -deps -test ./... >/dev/null
for adapter in leasehold{otel,prom}; do # check.sh has downloaded their dependencies
    path=$(GOMODCACHE=$downloaded go -C "$tree/clients/go/$adapter" list -deps . | tail -1)
    [[ $path == git.example/other/locks/clients/go/$adapter/v9 ]]
    grep -qxF "import \"$path\"" "$tree/clients/go/REFERENCE.md"
done

echo "A program with replace works after a release:"
cd "$work/old"
printf 'module old\n\ngo 1.21\n' >go.mod
eval "$("$tree/tools/go-modules.sh" --checkout "$tree/files" | grep '^go mod edit')"
printf 'package main\n\nimport (\n\t_ "leasehold/idempotency"\n\t_ "leasehold/leaseholdtest"\n)\n' >packages.go
go mod tidy
go mod vendor
takes_a_lock
grep -qx $'\tleasehold v0.0.0' "$tree/target/go-leaseholdotel/go.mod"

release 1.0.0-rc.1 "$address"
diff -r "$work/first" "$tree/clients"

echo "The README's line works with the folder for GOPROXY:"
python3 -m zipfile --extract "$("$tree/tools/go-modules.sh" "$tree/files")" "$work/proxy"
cd "$work/new"
printf 'module new\n\ngo 1.21\n' >go.mod
example >main.go
GOPROXY=file://$work/proxy bash -c "$(grep -m1 '^go get ' "$tree/clients/go/README.md")"
takes_a_lock
for platform in linux/arm64:program_linux_arm64.gz windows/amd64: android/arm64:; do
    IFS=/: read -r system processor file <<<"$platform"
    [[ $(GOFLAGS='' GOOS=$system GOARCH=$processor go list -f '{{join .EmbedFiles " "}}' "$modules/embedded") == "$file" ]]
done

echo "The tags give the modules with the same hashes:"
export GIT_CONFIG_GLOBAL=$work/gitconfig GIT_ALLOW_PROTOCOL=file
git config --global user.name Trial
git config --global user.email trial@git.example
git config --global "url.file://$tree.insteadOf" "${address%.git}"
git -C "$tree" init --quiet
git -C "$tree" add clients
git -C "$tree" commit --quiet --message Release
git -C "$tree" tag v1.0.0-rc.1
"$tree/tools/go-modules.sh" --tag "$tree/files"
[[ -z $(git -C "$tree" branch --contains clients/go/embedded/v1.0.0-rc.1) ]]
download=(go mod download -json "$modules"{,/embedded,/leaseholdotel,/leaseholdprom}@latest)
GOMODCACHE=$work/direct GOPROXY=direct GOINSECURE=git.example "${download[@]}" >"$work/tagged"
grep -c '"Ref": "refs/tags/clients/go/.*v1.0.0-rc.1"' "$work/tagged" | grep -x 4
GOPROXY=file://$work/proxy "${download[@]}" | grep -o '"h1:.*"' | diff - <(grep -o '"h1:.*"' "$work/tagged")
