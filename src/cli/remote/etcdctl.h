/*
 * etcdctl.h - etcdctl's options for TLS, and its variables for TLS and for the user.
 *
 * The options apply to every https:// URL. The variables may be meant for another cluster, so they
 * count only at a client URL of etcd's API, and at a port that demands a client certificate.
 *
 * Thread: main calls etcdctl_read() before any client exists; then any.
 */
#ifndef CONSENS_CLI_REMOTE_ETCDCTL_H
#define CONSENS_CLI_REMOTE_ETCDCTL_H

struct etcdctl_options {     // NULL: not given
    const char *authority;   // --cacert
    const char *certificate; // --cert
    const char *key;         // --key
    bool trusts_any;         // --insecure-skip-tls-verify
    const char *login;       // NAME or NAME:PASSWORD; only the variables have it
    bool has_colon;          // in NAME, so the login cannot be sent
};

/* The options must outlive all clients. */
void etcdctl_read(const struct etcdctl_options *options);
/* The options, completed by the variables if these count. */
const struct etcdctl_options *etcdctl_find(bool has_variables);

/* If so, as in etcdctl, an endpoint without a scheme is https://. */
static inline bool etcdctl_has_tls(const struct etcdctl_options *options)
{
    return options->authority != nullptr || options->certificate != nullptr ||
           options->trusts_any;
}

#endif
