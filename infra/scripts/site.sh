#!/usr/bin/env bash
# Builds the manual as a static site in dist/site. The generator and its packages stay in .local/site.
set -euo pipefail

root=$(cd "$(dirname "${BASH_SOURCE[0]}")/../.." && pwd)
readonly root work="$root/.local/site"
mkdir -p "$work" "$root/dist"
cd "$work"

cp -R "$root/infra/site/." .
if ! cmp -s package-lock.json node_modules/.conclave-lock; then
  npm ci --ignore-scripts
  cp package-lock.json node_modules/.conclave-lock
fi

rm -rf pages doc_build "$root/dist/site"
mkdir -p pages/public
cp -R "$root"/*.md "$root/docs" pages
cp "$root/LICENSE" pages/LICENSE.md
# The README is the home page.
mv pages/README.md pages/index.md
cp "$root/docs/llms.txt" pages/public
# For the pictures that are given in HTML.
mkdir -p pages/public/docs/guides
cp -R "$root/docs/guides/pictures" pages/public/docs/guides
# An example to which a page links becomes a page.
for example in $(grep -rhoE '\(\.\./\.\./examples/[^)]+' pages/docs | cut -c8- | sort -u); do
  mkdir -p "pages/$(dirname "$example")"
  printf '# %s\n\n````%s\n%s\n````\n' "$example" "${example##*.}" "$(cat "$root/$example")" >"pages/$example.md"
done
# Rspress takes the path of a picture for that of a package, unless it begins with a dot.
sed -i.old -E 's#\(\.\./\.\./README\.md#(../../index.md#; s#\((\.\./\.\./examples/[^)]+)#(\1.md#; s#\(([a-z][^():]*\.png)#(./\1#' \
  pages/*.md pages/docs/*/*.md
node_modules/.bin/rspress build
mv doc_build "$root/dist/site"
echo 'The site is in dist/site. Serve that folder with any web server.'
