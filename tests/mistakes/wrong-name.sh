# On another machine somebody starts the server with `--node n2`, an empty folder and the cluster's file, for two
# seconds. The real n2 was never touched.
. "$(dirname "$0")/lib.sh"

all_hear_each_other() {
    hears 0 1 && hears 0 2 && hears 1 0 && hears 1 2 && hears 2 0 && hears 2 1
}

for try in $tries; do
    form
    put_acknowledged 0 order paid
    config stray.cfg 0 1 5
    run 5 stray.cfg stray
    holds_within 2 has_ended 5
    kill_nine 5
    until_true 10 all_hear_each_other
    is "the three hear each other" 0 $?
    votes 2
    kill_nine 2
    serve 2
    all_is_well 2
done
