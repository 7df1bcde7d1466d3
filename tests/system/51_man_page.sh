#!/usr/bin/env bash
# The examples of the man page run as they stand, and do what the page says.
. "$(dirname "$0")/lib.sh"
mapfile -t examples < <(sed -n 's/\\-/-/g; s/\\&//g; s/^\.Dl //p' "$here/../../config/consens.1")
is 'each example has its check below' 7 ${#examples[@]}

free_ports 1
start_all
until_true 20 all_ready
is 'the node is ready' 0 $?
unset CONSENS_FENCE
export CONSENS_ENDPOINTS=tcp://127.0.0.1:$((ports[0] + 20000)) PATH=$work:$PATH
cd "$work" || exit 1

# The programs that the examples name.
ln -s "$consens" consens
printf '#!/bin/sh\necho "$CONSENS_FENCE"; consens ls locks/\n' >deploy.sh
printf '#!/bin/sh\necho "$* for $CONSENS_KEY=$(cat)"\n' >systemctl
chmod +x deploy.sh systemctl || exit 1

# prints NUMBER PATTERN: all that the example prints, on one line, and its exit code.
prints() {
    local out
    out=$(eval "${examples[$1]}" 2>&1)
    like "${examples[$1]}" "$2" "${out//$'\n'/ } ($?)"
}

insist "$(url 0)/first" -XPUT -d 1 >/dev/null
is 'the next revision is 41' 39 "$(curl -sS -XPUT "$(url 0)/k[1-39]" -d 1 | grep -c created)"
prints 0 '^created \(0\)$'
prints 1 '^mydata \(0\)$'
prints 2 '^\{.*revision":41,.*\} \(0\)$'
prints 3 '^updated \(0\)$'
prints 3 'at revision 42.* \(3\)$'
prints 4 '^locks/deploy=43 locks/deploy locks/deploy/.consens-lock \(0\)$'
is 'the lock is free again' '' "$(consens ls locks/)"

(eval "exec ${examples[5]}") >reloads 2>&1 &
helpers+=($!)
is_watched() { consens put config/web old --quiet && [ -s reloads ]; }
until_true 10 is_watched
consens put config/website other --quiet
consens put config/web new --quiet
until_true 10 grep -q new reloads
is "${examples[5]}" $'reload web for config/web=old\nreload web for config/web=new' "$(uniq reloads)"

for key in $'app/a\nb' "app/c 'd"; do consens put "$key" "${#key}" --quiet; done
prints 6 '^78 \(0\)$'
