#!/usr/bin/env bash
# The steps of the release workflow that follow tools/package.sh. See docs/releasing.md.
#     tools/publish.sh gather URL     adds the checksums, and an installer that downloads from URL
#     tools/publish.sh notes TAG      checks that the tag is this version, and prints its changes
#     tools/publish.sh image NAME     builds an image from each tarball for Linux, and pushes them
# The files are in target/release-files, or in RELEASE_FILES.
set -euo pipefail
cd "$(dirname "$0")/.."

files=${RELEASE_FILES:-target/release-files}
version=$(sed -n 's/^version = "\(.*\)"$/\1/p' Cargo.toml)

stop() {
    printf 'publish: %s\n' "$1" >&2
    exit 1
}

gather() {
    [[ $1 =~ ^[a-z]+://[A-Za-z0-9._~/:+-]+$ ]] || stop "$1 is not a plain URL"
    compgen -G "$files/leasehold-$version-*.tar.gz" >/dev/null ||
        stop "$files has no tarball of version $version: run tools/package.sh"
    sed "s|@VERSION@|$version|; s|@DOWNLOADS@|$1|" tools/package/install.sh >"$files/install.sh"
    cd "$files"
    rm -f SHA256SUMS
    local all=(*)
    sha256sum -- "${all[@]}" | tee SHA256SUMS
}

notes() {
    local text
    [[ $1 == "v$version" ]] || stop "the tag is $1, but Cargo.toml has version $version"
    text=$(awk -v version="$version" '/^## / { inside = $2 == version; next } inside' CHANGELOG.md)
    [[ -n $text ]] || stop "CHANGELOG.md has no section $version: tools/release.sh makes it"
    echo "$text"
}

# The image only copies the program, so one machine builds it for all processors.
image() {
    local name=${1,,} pair tag tags=(latest "$version") images=()
    # A version such as 1.0.0-rc.1 is not the latest.
    [[ $version != *-* ]] || tags=("$version")
    work=$(mktemp -d)
    trap 'rm -rf "$work"' EXIT
    for pair in x86_64:amd64 aarch64:arm64; do
        tar -xzf "$files/leasehold-$version-linux-${pair%:*}.tar.gz" -C "$work"
        cp "$work"/usr/share/doc/leasehold/LICENSE-* "$work/usr/bin"
        images+=("$name:$version-${pair#*:}")
        docker build --platform "linux/${pair#*:}" --file tools/package/Containerfile \
            --tag "${images[-1]}" "$work/usr/bin"
        docker push "${images[-1]}"
    done
    for tag in "${tags[@]}"; do
        docker buildx imagetools create --tag "$name:$tag" "${images[@]}"
    done
}

case $#:${1-} in
    2:gather) gather "$2" ;;
    2:notes) notes "$2" ;;
    2:image) image "$2" ;;
    *) sed -n '2,6s/^# //p' "$0" >&2 && exit 64 ;;
esac
