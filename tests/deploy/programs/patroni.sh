#!/usr/bin/env bash
# patroni.sh PACKAGE: a primary and a standby under the Patroni of that unpacked package. SIGUSR1 crashes the primary.
patroni_options='{"username": "'$CONSENS_USER'", "password": "'$CONSENS_PASSWORD'"}' # lib.sh unsets these
. tests/system/lib.sh
cp -r "$1/usr" "$work" # where the user postgres can read it
export PATH=$work/usr/bin:$PATH PYTHONPATH=$work/usr/lib/python3/dist-packages
echo 'import random; random.shuffle = list.sort' >"$PYTHONPATH/sitecustomize.py" # Patroni draws the first node
etcd_urls=$ENDPOINTS patience_s=240
patroni_settings='{"scope": "'$ROW'", "bootstrap": {"dcs": {"ttl": 30, "loop_wait": 10, "retry_timeout": 10}}}' # the defaults
. "$here/etcd/lib_patroni.sh"

tail -F "$work"/node-pg{0,1}.log >&2 &
helpers+=($!)
start_databases
api 0 /patroni | jq .patroni.version
trap 'is_over=1' USR1
echo ready
until [ -n "${is_over:-}" ]; do
    [ "$(primaries)" = pg0 ] || echo "lost: the primaries were $(primaries)"
    setting=$(sql 0 'show work_mem')
    [ "$setting" != "$(sql 1 'show work_mem')" ] || echo "saw $setting"
    nap 2
done
crash 0
until [[ $(primaries) == *pg1 ]]; do nap 1; done
echo promoted
