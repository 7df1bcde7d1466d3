#!/usr/bin/env bash
# A terminal gets headings, units, wrapped messages and color, and a pipe gets none of them.
# shellcheck source=tests/system/lib.sh
. "$(dirname "$0")/../lib.sh"
# shellcheck source=tests/system/lib_secure.sh
. "$here/lib_secure.sh"
cd "$work" || exit 1
secure_cluster 3 || exit 1
export CONSENS_CONFIG=consens.cfg TERM=xterm TZ=UTC NO_COLOR=
esc=$'\e'

on_terminal() { # ARGUMENT...: the output at a width of `columns`, without the progress line
    /usr/bin/python3 -uS "$here/terminal.py" show sh -c "stty cols ${columns:-80} rows 50"' && exec "$@"' sh "$consens" "$@" |
        sed 's/.*\r//'
}
plain() { NO_COLOR=1 on_terminal "$@" | tr -s ' ' | paste -sd'|'; }
colored() { on_terminal "$@" | sed "s/$esc\[0m/>/g; s/$esc\[\([0-9]*\)m/<\1 /g" | tr -s ' ' | paste -sd'|'; }
piped() { "$consens" "$@" 2>/dev/null | paste -sd'|'; }
first_top() { # prints the first report of `top` that has a caller
    /usr/bin/python3 -uS "$here/terminal.py" show "$consens" top >top.out &
    local pid=$!
    until_true 15 grep -q 'root@' top.out
    kill $pid
    cat top.out
}

long='# The settings of the billing service, by hand'
"$consens" put app/color blue >out
"$consens" put app/file "$long"$'\npool: 20\n' >out
past=$(field_of "$("$consens" get app/file --json)" item_revision)
"$consens" put app/color red >out
"$consens" put app/file "$long"$'\npool: 0\n' >out
"$consens" put app/new "$(printf %02000d 0)" >out
"$consens" put $'odd/\e[31m\t' $'\e[2J\xc2\x9b' >out
"$consens" token add web --write web/ --read $'\e[31m' --partial >out

# ---- words, units and color
is_healthy() { [[ $(colored status) == '<32 All 3 nodes are healthy'* ]]; }
until_true 30 is_healthy
is 'a healthy status begins in green' 0 $?
members="NAME ROLE STATE LAG SILENT FOR URL RELEASE\|n1 (leader|follower) up (none|[0-9]+ slots?) - $(url 0) [0-9.]+\|"
like 'status has the words of the web page, and the URL' "$members" "$(plain status)"
like '... and sizes in units' ' keys, [0-9.]+ KiB of [0-9.]+ [MGT]iB\|' "$(plain status)"
like '--all adds the peers, the slots and the fields' 'PEER ADDRESS STORED SLOT COMMITTED SLOT\|n1 tcp:.*\|cluster_id: ' "$(plain status --all)"
like 'member ls has the same table' "^$members" "$(plain member ls)"
like '... and omits columns on a narrow terminal' '^NAME ROLE STATE LAG URL\|' "$(columns=56 plain member ls)"
when='20[-0-9T:]+(Z|\+00:00) [0-9]+ s'
like 'history has a heading and ages' "^REVISION TIME AGE EVENT USER VALUE\|[0-9]+ $when put root red\|[0-9]+ $when put root blue$" "$(plain history app/color)"
like '... also for a prefix' "^REVISION TIME AGE EVENT USER KEYS\|[0-9]+ $when put root app/new\|" "$(plain history --prefix app/)"
"$consens" put long "$(printf %05000d 0)" >/dev/null
like '... and cuts a long value' ' put root 0{200}\.\.\. \(--json shows all\)$' "$(plain history long)"
like '... but not in a pipe' '0{250}$' "$("$consens" history long)"
like 'token ls has a heading' '^NAME RIGHTS\|.*web read .*, write "web/"' "$(plain token ls)"
is 'ls --sizes has units' 'SIZE KEYS NAME| 2.0 KiB 3 app/' "$(plain ls --sizes app | sed 's/^ //')"
like 'top has units' 'REQUESTS/S.* WORK .*COSTLIEST.*root@.*% +[0-9.]+ (Ki)?B ' "$(NO_COLOR=1 first_top | paste -s)"
preview=$(colored rollback app/ --revision "$past")
like 'a preview colors both values' '<1 update> app/color: "<31 red>" -> "<32 blue>"' "$preview"
like '... and changed lines' '\|<31 -2: pool: 0>\|<32 \+2: pool: 20>\|<31 delete> app/new' "$preview"

# ---- color is optional, and only ours
for command in status 'member ls' 'history --prefix odd/' 'token ls' 'ls -l odd/' 'ls --sizes odd/' "rollback odd/ --revision $past --force"; do
    read -ra words <<<"$command"
    like "$command has color" "$esc\[(1|3[123])m" "$(on_terminal "${words[@]}")"
    is '... but not with NO_COLOR, TERM=dumb or a pipe' '' \
        "$({ NO_COLOR=1 on_terminal "${words[@]}"; TERM=dumb on_terminal "${words[@]}"; "$consens" "${words[@]}" 2>&1; } | grep -a "$esc")"
done
is 'top sends a dumb terminal no sequence' '' "$(TERM=dumb first_top | grep -a "$esc")"
like 'a value is escaped' ' put root \\x1b\[2J\\xc2\\x9b$' "$(plain history $'odd/\e[31m\t')"
is 'color changes no text' "$(NO_COLOR=1 on_terminal rollback app/ --revision "$past")" \
    "$(on_terminal rollback app/ --revision "$past" | sed "s/$esc\[[0-9]*m//g")"

# ---- pipes
like 'a pipe gets the fields of members' '^NAME  ROLE      ADDRESS +DURABLE  DECIDED  BEHIND  UNHEARD  MEMBERSHIP\|n1    ' "$(piped member ls)"
like '... a history with tabs' $'^[0-9]+\t20[^\t]+\tput\tred\\|' "$(piped history app/color)"
like '... also of a prefix' $'^[0-9]+\t20[^\t]+\tput\t1 key\tapp/new\\|' "$(piped history --prefix app/)"
like '... tokens without a heading' '^(root +admin\|)?web {13}read ' "$(piped token ls)"
like '... sizes in bytes' $'^2[0-9]{3}\t3\tapp/$' "$(piped ls --sizes app)"
like '... and all columns of top' '  REQ/S DENY/S WORK%   KB/S WATCHES WAITS CONNS   MB  COSTLIEST' "$(piped top)"
like 'JSON has no heading on a terminal' '^\{"revision"' "$(plain history app/color --json)"

# ---- faults and messages
too_wide() { NO_COLOR=1 columns=60 on_terminal "$@" | grep -v '[`"]' | grep -E '^.{61}' | grep '[^ ] '; } # lines that could break
shows() { [[ $(colored status) =~ $1 ]]; }
kill_nine 2
until_true 30 shows '^<33 .*\|n3 voter <31 unreachable> - [0-9]+ s .*<33 warning:> '
is 'a node that is down is named so, and colored' 0 $?
kill_nine 1
until_true 30 shows '^<31 .*\|n1 [a-z]+ <31 cannot serve> '
is 'so is a lost majority' 0 $?
is 'warnings wrap' '' "$(too_wide status)"
is 'errors wrap' '' "$(too_wide get k --timeout 1s)"
is '... but not in a pipe' 1 "$("$consens" get k --timeout 1s 2>&1 | wc -l)"
is '... and lose no word' "$("$consens" member x 2>&1)" "$(columns=20 on_terminal member x | paste -sd' ')"
like '... and keep a command whole' '^"consens server --join=URL"$' "$(columns=20 on_terminal member x)"
is 'a password is masked although it has spaces' '' \
    "$(columns=10 on_terminal get k --endpoints 'ftp://u:sesame open wide@127.0.0.1' | grep -E 'sesame|wide')"
