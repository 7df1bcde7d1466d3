#!/usr/bin/env bash
# The static program runs in an empty root, and loads nothing that other distributions configure. It needs root.
[ -n "${IS_CONTAINED:-}" ] || IS_CONTAINED=1 exec unshare -npf --mount-proc --kill-child bash "$0"
ip link set lo up
# shellcheck source=tests/deploy/lib_dist.sh
. "$(dirname "$0")/lib_dist.sh"
root=$work/root
ports=(3000 4000 5000)
export CURL_CA_BUNDLE=$root/ca.pem no_proxy='*'
url() { echo "https://127.0.0.1:${ports[$1]}"; }
traced=(strace -Dfqq -e 'trace=open,openat' -A -o "$work/opened" chroot)
inside() { "${traced[@]}" "$root" /consens "$@" 2>&1; }
new_root() { rm -rf "$root" "$work/opened" && install -D "$consens" "$root/consens"; }

serves() { # WHAT, three hosts: a secure cluster in the root
    local i token
    inside init "$2:3000" "$3:4000" "$4:5000" >/dev/null
    for i in 0 1 2; do
        CONSENS_ETCD=127.0.0.1:$((2379 + i)) spawn_with_new_log "$i" "${traced[@]}" "$root" /consens server \
            --config consens.cfg --node n$((i + 1))
    done
    passes "$1: the cluster is founded" inside bootstrap --config consens.cfg
    passes "$1: three nodes are ready" until_true 60 all_ready
    token=$(inside token root --config consens.cfg)
    is "$1: ZeroMQ" created "$(inside put key value --config consens.cfg)"
    is "$1: HTTPS" value "$(insist "$(url 1)/key" --oauth2-bearer "$token")"
    is "$1: gRPC" value "$(etcdctl --endpoints https://127.0.0.1:2381 --cacert "$root/ca.pem" --user "root:$token" \
        --dial-timeout 30s --command-timeout 30s get key --print-value-only 2>&1)"
    passes "$1: a backup" inside snapshot save backup --config consens.cfg
    for i in 0 1 2; do
        kill "${pids[i]}"
        passes "$1: node $i stops" wait "${pids[i]}"
    done
}

new_root
serves 'an empty root' localhost localhost localhost

dnsmasq --keep-in-foreground --conf-file=/dev/null --pid-file= --no-resolv --no-hosts --local=/test/ \
    --host-record=dns.test,127.0.0.1 &
helpers+=($!)
while IFS='|' read -ru 3 name hosts users; do
    new_root
    mkdir -p "$root"/{etc,usr/lib/ssl}
    printf 'hosts: %s\npasswd: %s\n' "$hosts" "$users" >"$root/etc/nsswitch.conf"
    echo '127.0.0.1 file.test' >"$root/etc/hosts"
    echo 'nameserver 127.0.0.1' >"$root/etc/resolv.conf"
    echo 'keeper:x:1001:1001::/:' >"$root/etc/passwd"
    printf '%s\n' 'openssl_conf = init' 'config_diagnostics = 1' '[init]' 'providers = providers' '[providers]' 'fips = fips' \
        '[fips]' 'activate = 1' >"$root/usr/lib/ssl/openssl.cnf"
    serves "$name" file.test dns.test dns.test
    like "$name: an unknown host" 'nowhere.test' "$(inside get key --endpoints tcp://nowhere.test:23000 --timeout 1s)"
    for pair in 1001:keeper 1002:1002; do
        install -d -o "${pair%:*}" -m 700 "$root/foreign"
        like "$name: the owner of a directory" "${pair#*:}" \
            "$("${traced[@]}" --userspec=+1003:+1003 --groups= "$root" /consens server --data foreign 2>&1)"
    done
    like "$name: the trace has the lookups" /etc/hosts "$(cat "$work/opened")"
    is "$name: but no module and no configuration of OpenSSL" '' "$(grep -E 'libnss|ossl-modules|\.cnf' "$work/opened" | head -n 3)"
done 3<<'FILES'
Fedora|myhostname files mdns4_minimal [NOTFOUND=return] resolve [!UNAVAIL=return] dns|sss files systemd
Flatcar|files usrfiles resolve [!UNAVAIL=return] myhostname dns|files usrfiles sss systemd
a malformed file|files [SOMETIMES=return] dns|compat
FILES
