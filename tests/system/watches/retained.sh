#!/usr/bin/env bash
# A watch delivers every retained change without any option, and its lines can be fed to the next command.
# shellcheck source=tests/system/lib.sh
. "$(dirname "$0")/../lib.sh"
cd "$work" || exit 1
free_ports 1
start 0 && until_true 30 all_ready
CONSENS_ENDPOINTS=$(url 0)
export CONSENS_ENDPOINTS
put 0 start 0 >out
for change in a=1 b=2 a=3 b=4 a=5; do put 0 "jobs/${change%=*}" "state${change#*=}" >out; done
states() { grep -oP 'state\K\d' "$1" | xargs; }
has_all() { grep -q state4 "$1" && grep -q state5 "$1"; }
# hears WHAT STATES COMMAND...
hears() {
    "${@:3}" >heard 2>err </dev/null &
    helpers+=($!)
    until_true 20 has_all heard
    is "$1" "$2" "$(states heard)"
    kill "${helpers[-1]}" && wait "${helpers[-1]}" 2>err
    rm heard
}
touch heard
hears 'the command resumes with every change' '1 2 3 4 5' "$consens" watch jobs/ --since 1
hears '... and runs a slow command for each' '1 2 3 4 5' "$consens" watch jobs/ --since 1 -- sh -c 'sleep 0.05; cat'
hears 'so does HTTP' '1 2 3 4 5' curl -sNm 20 "$(url 0)/jobs/?watch&since=1"
hears '... and EventSource' '1 2 3 4 5' curl -sNm 20 "$(url 0)/jobs/?watch" -H 'Accept: text/event-stream' -H 'Last-Event-ID: 1'
hears '--latest skips to the latest values' '5 4' "$consens" watch jobs/ --since 1 --latest
hears '... as over HTTP' '5 4' curl -sNm 20 "$(url 0)/jobs/?watch&since=1&latest"
like 'but not together with --every' 'exclude each other' "$("$consens" watch jobs/ --latest --every 2>&1)"

odd=$'odd/a b\\n\t\n\xff1*' long=$(printf 'v \\\n%0300d' 0)
"$consens" put "$odd" "$long" --quiet
read -r _ _ key value < <("$consens" watch odd/ --since 6)
is 'printf decodes a key and a whole value from a line' "$odd=$long" "$(printf %b "$key=$value")"
is '... and those of history' "$odd=$long" \
    "$(printf %b "$("$consens" history --prefix odd/ | cut -f5)=$("$consens" history "$odd" | cut -f4)")"

# A command that is stuck gets every change later, and the watch holds only a few of them.
head -c 1000000 /dev/zero >value
revision=$(field 0 revision)
code -XPUT "$(url 0)/large?timeout=[10001-10100]ms" --data-binary @value >out
"$consens" watch large --since "$revision" -- sh -c 'until [ -e go ]; do sleep 0.05; done; wc -c' >sizes </dev/null &
helpers+=($!)
peak_mib() { awk '/^VmHWM/ { print int($2 / 1024) }' "/proc/${helpers[-1]}/status"; }
is_held_back() { [ "$(peak_mib)" -gt 24 ]; }
has_run() { [ "$(grep -c 1000000 sizes)" = 100 ]; }
until_true 20 is_held_back && touch go && until_true 60 has_run
is 'a slow command gets all of 100 MB' 0 $?
below '... in so many MiB' 80 "$(peak_mib)"
