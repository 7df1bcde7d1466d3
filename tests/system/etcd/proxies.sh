#!/usr/bin/env bash
# gRPC, JSON and health checks work behind nginx, HAProxy and Caddy, with the lines of etcd.md.
# needs: tools
# shellcheck source=tests/system/lib.sh
. "$(dirname "$0")/../lib.sh"
# shellcheck source=tests/system/lib_secure.sh
. "$here/lib_secure.sh"
with_threads 1
export ETCDCTL_API=3 no_proxy='*' PATH=$PATH:/usr/sbin
cd "$work" || exit 1
secure_etcd_cluster 1
is 'the secure node is ready' 0 $?
secure=$(etcd_address 0)
mapfile -t more < <(/usr/bin/python3 -S "$here/ports.py" $$ 8)
plain=127.0.0.1:${more[7]}
mkdir plain
PORT=${more[6]} spawn_node 1 env -C plain "$consens" server --etcd "$plain"

# Each proxy has one port for the secure node, and the next for the plain one.
cat >nginx.conf <<END
daemon off; master_process off; pid nginx.pid; events {}
http {
    access_log off; client_body_temp_path t; proxy_temp_path t; fastcgi_temp_path t; uwsgi_temp_path t; scgi_temp_path t;
    server { listen 127.0.0.1:${more[0]} http2; location / { grpc_pass grpcs://$secure; } }
    server { listen 127.0.0.1:${more[1]} http2; location / { grpc_pass grpc://$plain; } }
}
END
cat >haproxy.cfg <<END
defaults
    mode http
    option httpchk GET /health
listen secure
    bind 127.0.0.1:${more[2]} proto h2
    server n1 $secure ssl ca-file ca.pem alpn h2,http/1.1 check check-alpn h2
listen plain
    bind 127.0.0.1:${more[3]} proto h2
    server n1 $plain proto h2 check check-proto h2
END
cat >Caddyfile <<END
{
    admin off
    servers {
        protocols h1 h2c
    }
}
http://127.0.0.1:${more[4]} {
    bind 127.0.0.1
    reverse_proxy https://$secure
}
http://127.0.0.1:${more[5]} {
    bind 127.0.0.1
    reverse_proxy h2c://$plain
}
END
fetch() { curl -sf -m 10 --http2-prior-knowledge -H "Authorization: $root_token" "http://$1" "${@:2}"; }
until_true 30 fetch "$plain/health" -o /dev/null
nginx -p "$work" -c nginx.conf -e stderr >nginx.log 2>&1 &
helpers+=($!)
haproxy -db -f haproxy.cfg >haproxy.log 2>&1 &
helpers+=($!)
HOME=$work XDG_CONFIG_HOME=$work XDG_DATA_HOME=$work SSL_CERT_FILE=ca.pem caddy run >caddy.log 2>&1 &
helpers+=($!)

names=({nginx,HAProxy,Caddy}' to a '{secure,plain}' node')
for i in "${!names[@]}"; do
    proxy=127.0.0.1:${more[i]} key=$(printf 'k%d' "$i" | base64)
    control=(etcdctl --endpoints "$proxy" --dial-timeout 10s --command-timeout 10s)
    ((i % 2)) || control+=(--user "root:$root_token")
    until_true 30 fetch "$proxy/health" -o /dev/null
    is "${names[i]}: /health" 0 $?
    "${control[@]}" watch --rev 1 "k$i" >grpc-watch 2>&1 &
    helpers+=($!)
    curl -sN -m 60 --http2-prior-knowledge -H "Authorization: $root_token" "http://$proxy/v3/watch" \
        -d "{\"create_request\":{\"key\":\"$key\",\"start_revision\":1}}" >json-watch &
    helpers+=($!)
    is "${names[i]}: a put of 500 kB over gRPC" OK "$(head -c 500000 /dev/zero | tr '\0' x | "${control[@]}" put "k$i" 2>&1)"
    is "${names[i]}: its value as JSON" 666668 "$(fetch "$proxy/v3/kv/range" -d "{\"key\":\"$key\"}" | jq '.kvs[0].value | length')"
    fetch "$proxy/v3/kv/put" -d "{\"key\":\"$key\",\"value\":\"bGFzdA==\"}" -o /dev/null
    until_true 10 grep -q last grpc-watch && until_true 10 grep -q bGFzdA== json-watch
    is "${names[i]}: both kinds of watch see a put as JSON" 0 $?
    kill "${helpers[@]: -2}"
done
is 'no proxy has broken HTTP/2 or failed a health check' '' "$(grep -h 'grpc_goaway\|is DOWN' node-*.log haproxy.log)"
is 'a page of another site is refused over HTTP/2' 403 \
    "$(fetch "$plain/v3/kv/range" -d '{}' -H 'Origin: http://evil.test' -w '%{http_code}')"
is 'and so is a foreign host name' 403 \
    "$(fetch "$plain/v3/kv/range" -d '{}' -H 'Origin: http://evil.test' -H 'Host: evil.test' -w '%{http_code}')"
like 'but not the own origin' '"header"' "$(fetch "$plain/v3/kv/range" -d '{"key":"YQ=="}' -H "Origin: http://$plain")"
