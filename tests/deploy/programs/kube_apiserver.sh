#!/usr/bin/env bash
# An API server with its watch cache, from which resourceVersion=0 is served.
. tests/system/lib.sh
. tests/deploy/kubernetes/lib.sh
etcd_urls=http://${ENDPOINTS//,/,http://}
maps=/api/v1/namespaces/default/configmaps

start_api $CACHED
tail -F "$work/node-api$CACHED.log" >&2 &
helpers+=($!)
until_true 280 has_status 200 $CACHED /readyz || exit 1
echo ready
while nap 2; do
    [[ $(ask $CACHED "$maps/setting?resourceVersion=0&pretty=false") =~ \"n\":\"(.) ]] && echo "saw ${BASH_REMATCH[1]}"
    code=$(status $CACHED $maps -m 10 -d '{"metadata": {"generateName": "written-"}}')
    if [ "$code" = 201 ]; then echo wrote; else echo "failed: $code"; fi
done
