#!/bin/bash
# What the docs name is there: paths, the targets of links, their headings and, in ARCHITECTURE.md, functions and structs.
# Releases are named by their numbers, and only upgrading.md has their commits.
cd "$(dirname "$0")/../.." || exit
status=0
names=$(find .ci bench core docs io net replication tests tuning -type f ! -path '*/node_modules/*')
pages=(README.md bench/README.md tests/README.md docs/*.md docs/decisions/*.md)
for page in "${pages[@]}"; do
    while read -r link; do
        [ -e "$(dirname "$page")/${link%%#*}" ] || { echo "$page: a link to $link, which is not there"; status=1; }
    done < <(grep -oE '\]\([^)]+\)' "$page" | sed 's/^](//; s/)$//' | grep -vE '^(https?:|#)')
    while read -r file; do
        grep -qE "(^|/)${file//./\\.}$" <<<"$names" || { echo "$page: $file, which is not there"; status=1; }
    done < <(grep -oE '`[A-Za-z0-9_]+/[A-Za-z0-9_/]+\.(c|h|sh|py|go|def|list)\b' "$page" | tr -d '`' | sort -u)
done
commits=$(sed -nE 's/^\| [0-9.]+ \| ([0-9a-f]{7,}) \|.*/\1/p' docs/upgrading.md)
[ -n "$commits" ] || { echo "docs/upgrading.md: no table of releases"; exit 1; }
while read -r found; do
    echo "$found is a release's commit; use its number from docs/upgrading.md"
    status=1
done < <(grep -noF "$commits" --exclude=upgrading.md "${pages[@]}")
words=$(grep -oE '\b(struct )?[a-z]+(_[a-z]+)+\b' docs/ARCHITECTURE.md | sed 's/^struct //' | sort -u)
known=$(find core io net replication -name '*.[ch]' -exec cat {} + | grep -oE '\b[a-z]+(_[a-z]+)+\b' | sort -u)
while read -r word; do
    echo "docs/ARCHITECTURE.md: $word, which no file of the product has"
    status=1
done < <(comm -23 <(echo "$words") <(echo "$known") | grep .)
python3 tests/lint/anchors.py || status=1
exit $status
