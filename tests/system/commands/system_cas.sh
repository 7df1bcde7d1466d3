#!/usr/bin/env bash
# needs: root
# A command without --cacert trusts the machine's CAs, also where Debian's OpenSSL does not look for them, as in the static
# program. Each distribution is a mount namespace with its bundle in an empty /etc, and without OpenSSL's own directory.
# shellcheck source=tests/system/lib.sh
. "$(dirname "$0")/../lib.sh"
cd "$work" || exit 1
unset SSL_CERT_FILE SSL_CERT_DIR
certify() { openssl req -x509 -newkey ec -pkeyopt group:P-256 -noenc -subj "/CN=$1" -keyout "$1.key" -out "$1.pem" "${@:2}" 2>out; }
certify ca
certify other
certify node -CA ca.pem -CAkey ca.key -addext subjectAltName=IP:127.0.0.1
mkdir hashed empty && cp ca.pem hashed && openssl rehash hashed
free_ports 2
secure=https://127.0.0.1:${ports[0]}
spawn_node 0 "$consens" etcd --listen-client-urls "$secure" --advertise-client-urls "$secure" \
    --listen-peer-urls "http://127.0.0.1:${ports[1]}" --cert-file node.pem --key-file node.key
until_true 60 grep -qs 'ready to serve' node-0.log
own=$(openssl version -d | cut -d '"' -f 2)

verdict() { # PATH=FILE...: the files that the machine has
    local said
    rm -f saved
    # shellcheck disable=SC2016 # the inner shell expands them
    said=$(unshare --mount bash -ec 'mount -t tmpfs none "$1"; mount -t tmpfs none /etc
        for each in "${@:4}"; do install -D "${each#*=}" "${each%=*}"; done
        exec "$2" snapshot save saved --endpoints "$3"' - "$own" "$consens" "$secure" "$@" 2>&1) && said=trusted
    [[ $said != *'certificate is refused'* ]] || said=refused
    echo "$said"
}
fedora=/etc/pki/ca-trust/extracted/pem/tls-ca-bundle.pem arch=/etc/ssl/certs/ca-certificates.crt
is 'a machine without CAs trusts no server' refused "$(verdict)"
is "Fedora's and RHEL's bundle is found" trusted "$(verdict $fedora=ca.pem)"
is "so is SUSE's" trusted "$(verdict /etc/ssl/ca-bundle.pem=ca.pem)"
is "and Arch's" trusted "$(verdict $arch=ca.pem)"
is "and Alpine's" trusted "$(verdict /etc/ssl/cert.pem=ca.pem)"
is 'a bundle without the CA does not do' refused "$(verdict $arch=other.pem)"
is 'a second bundle adds nothing' refused "$(verdict $fedora=other.pem /etc/ssl/cert.pem=ca.pem)"
is "OpenSSL's own bundle is used" trusted "$(verdict "$own/cert.pem=ca.pem")"
is '... and then no other' refused "$(verdict "$own/cert.pem=other.pem" $arch=ca.pem)"
is "... nor beside OpenSSL's own directory" refused "$(verdict "$own/certs/other.pem=other.pem" $arch=ca.pem)"
is 'SSL_CERT_FILE names the CAs' trusted "$(SSL_CERT_FILE=ca.pem verdict $arch=other.pem)"
is '... in place of the bundle' refused "$(SSL_CERT_FILE=other.pem verdict $arch=ca.pem)"
is '... unless it is empty' trusted "$(SSL_CERT_FILE='' verdict $arch=ca.pem)"
is 'so does SSL_CERT_DIR' trusted "$(SSL_CERT_DIR=hashed verdict $arch=other.pem)"
is '... in place of the bundle' refused "$(SSL_CERT_DIR=empty verdict $arch=ca.pem)"
is 'the bundle counts beside a directory' trusted "$(SSL_CERT_DIR=empty SSL_CERT_FILE=ca.pem verdict)"
openssl x509 -in ca.pem -addreject serverAuth -trustout -out rejected.pem
is 'its distrust wins over the directory' refused "$(SSL_CERT_DIR=hashed SSL_CERT_FILE=rejected.pem verdict)"
