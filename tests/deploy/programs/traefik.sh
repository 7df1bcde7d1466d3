#!/usr/bin/env bash
# Traefik takes a route from its etcd provider. The setting is a header of that route's responses.
set -u
put() { etcdctl --endpoints "${ENDPOINTS%%,*}" --user "$CONSENS_USER:$CONSENS_PASSWORD" --dial-timeout 30s put "$ROW/http/$1" "$2" >&2; }
# shellcheck disable=SC2016 # Traefik's quotes
put routers/web/rule 'Path(`/`)' && put routers/web/service noop@internal && put routers/web/middlewares/0 setting &&
    put middlewares/setting/headers/customResponseHeaders/Setting 0 || exit 1

traefik --global.checknewversion=false --global.sendanonymoususage=false --entrypoints.web.address=127.0.0.1:80 \
    --providers.etcd.endpoints="$ENDPOINTS" --providers.etcd.rootkey="$ROW" --log.level=info --log.nocolor \
    --providers.etcd.username="$CONSENS_USER" --providers.etcd.password="$CONSENS_PASSWORD" >&2 &
while kill -0 $! && sleep 2; do
    setting=$(curl -s -m 5 -o /dev/null -w '%header{setting}' http://127.0.0.1/)
    if [ "$setting" = 0 ]; then echo ready; else echo "saw $setting"; fi
done
