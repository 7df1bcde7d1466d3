# lib_secure.sh: secure clusters of real processes. Source it after lib.sh.
#
# secure_init leaves consens.cfg, secret and ca.pem in $work, and root's token in $root_token.
# Node i is named n(i+1). url() then gives https://, and curl trusts ca.pem. Outside this file's
# functions curl sends no token.
# shellcheck shell=bash disable=SC2154,SC2034 # lib.sh sets work, ports and consens, and uses pids
unset CONSENS_TOKEN CONSENS_CA
export CURL_CA_BUNDLE=$work/ca.pem

secure_init() { # number of nodes
    free_ports "$1"
    (cd "$work" && "$consens" init "${ports[@]/#/127.0.0.1:}" >/dev/null 2>&1) || return 1
    root_token=$(root_token_of "$(grep -v '^#' "$work/secret")")
}

# root_token_of SECRET: computed without consens, as net/crypto/secret.h defines it.
root_token_of() {
    /usr/bin/python3 - "$1" <<'PYTHON'
import hmac, sys, zmq
from zmq.utils import z85
def derive(label):
    key = hmac.digest(b"", bytes.fromhex(sys.argv[1]), "sha256")
    return hmac.digest(key, b"consens 1 " + label + b"\x01", "sha256")
server_key = z85.decode(zmq.curve_public(z85.encode(derive(b"client port"))))
print("cs1_" + derive(b"root token").hex() + "_" + server_key.hex())
PYTHON
}

start() { # node index [OPTION...]
    CONSENS_ETCD="$(etcd_address "$1")" CONSENS_LOG_SEGMENT=40M spawn_node "$1" env -C "$work" "$consens" server \
        --config consens.cfg --node "n$(($1 + 1))" "${@:2}"
}

url() { echo "https://127.0.0.1:${ports[$1]}"; }

# found_all: the first start of all nodes. It founds their cluster, and waits until all are ready.
# With $bump set, its revisions begin there, and not at the clock.
found_all() { start_all && bootstrap_cluster --config consens.cfg ${bump:+--bump-revision "$bump"} && until_true 30 all_ready; }

# secure_cluster N: initializes and founds a cluster of N nodes.
secure_cluster() { secure_init "$1" && found_all; }
secure_etcd_cluster() { secure_init "$1" && with_etcd && found_all; }

as_root() { curl -sS -m 10 --oauth2-bearer "$root_token" "$@" 2>&1; }

field() { field_of "$(as_root "$(url "$1")/-/status")" "$2"; } # node, name: a field of /-/status
