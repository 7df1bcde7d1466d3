# shellcheck shell=bash
# lib_examples.sh: for tests that compare an example's output with its page. A reader sees stdout and stderr on one
# terminal, so such a test captures both in one place, with 2>&1.

# Takes that place for a terminal: curl shows its progress meter only if the body goes elsewhere.
curl_as_on_terminal() {
    local options=(-m 10)
    [[ ! /dev/stdout -ef /dev/stderr || " $* " == *' -'[oO]' '* ]] || options+=(--no-progress-meter)
    command curl "${options[@]}" "$@"
}

# shown TEXT: what these commands show, in a shell of their own.
shown() {
    timeout 60 bash -ec "$(declare -f curl_as_on_terminal)"$'\ncurl() { curl_as_on_terminal "$@"; }\n'"$1" </dev/null 2>&1
}
