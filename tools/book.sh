#!/usr/bin/env bash
# Builds the pages of docs/README.md and docs/development.md as a book with search, and checks its
# links and anchors.
#     tools/book.sh [FOLDER]        the default is target/book
set -euo pipefail
root=$(realpath "$(dirname "$0")/..")
book=$(realpath --canonicalize-missing "${1:-${CARGO_TARGET_DIR:-$root/target}/book}")

if ! command -v mdbook >/dev/null; then
    echo "mdbook is missing. Install it from conda-forge, or by: cargo install --locked mdbook" >&2
    exit 1
fi
# mdBook empties the folder.
if [[ -e $book && ! -e $book/toc.html && -n $(ls -A "$book") ]]; then
    echo "$book has other files than a book. Name an empty or a new folder." >&2
    exit 1
fi

stage=$(mktemp -d)
trap 'rm -rf "$stage"' EXIT
python3 "$root/tools/book/gather.py" "$root" "$stage"
# A warning of mdBook means that a page lost text, such as a <WORD> outside of backquotes.
if ! said=$(MDBOOK_LOG=warn mdbook build "$stage" --dest-dir "$book" 2>&1) || [[ -n $said ]]; then
    echo "$said" >&2
    exit 1
fi
python3 "$root/tools/book/check.py" "$book"
echo "The book is $book/index.html"
