# Production gets a realm, node by node. Then n2 is stopped, and a fresh snapshot of it starts in staging. Without realms
# that would count as a move.
. "$(dirname "$0")/lib.sh"

set_realm() { sed -i "s/^cluster\$/&\n    realm = \"$2\"/" "$work/$1"; }
has_level() { [ "$(field "$1" cluster_level)" -ge 6 ] 2>/dev/null; }

for try in $tries; do
    form
    until_true 20 has_level 2
    set_realm c.cfg production
    for i in 0 1 2; do
        stop $i
        serve $i
        put_acknowledged $i "with-realm-$i" 1
    done

    stop 2
    clone_into staging 2
    config staging.cfg 0 1 5
    set_realm staging.cfg staging
    run 5 staging.cfg staging
    until_true 20 warns 0 "another cluster/realm than production"
    is "production warns" 0 $?
    never_lies 4 0 1
    is "the clone does not serve" 503 "$(code "$(url 5)/-/ready")"
    no_trace_of_clones
    serve 2
    all_is_well 2
    is "no original has lost its vote" "" "$(grep -h event=halt "$work"/node-[012].log)"
done
