#!/bin/sh
# install-manuals.sh DIRECTORY FILE...: installs manuals and examples, named relative to config, and adapts their links.
# The manuals are in one directory, as messages name them.
set -eu
to=$1
shift

# rewrite FILE UP DOWN: UP is the pattern for the way from the page's source to config, and DOWN the way from FILE to the manuals.
# A link to a file that is not installed becomes its path in the source tree.
rewrite() {
    link='\[([^][]*)\]\('
    sed -Ei -e "s,$link$2\.\./([^)#]*)[^)]*\),\1 (\`\2\` in the source tree),g" \
        -e "s,\]\($2(docs/|prometheus/|grafana/|(examples)),](@\2,g" \
        -e "s,$link$2([^):#@]+)(#[^)]*)?\),\1 (\`config/\2\` in the source tree),g" \
        -e "s,\]\(@,]($3,g; s,tests/interop/vectors,vectors,g" "$1"
}

for file; do
    name=${file#docs/}
    install -D -m 644 "config/$file" "$to/$name"
    case $file in
    *.md) rewrite "$to/$name" "$(echo "$file" | sed 's,[^/]*$,,; s,[^/]*/,[.][.]/,g')" \
        "$(echo "$name" | sed 's,[^/]*$,,; s,[^/]*/,../,g')" ;;
    esac
done
