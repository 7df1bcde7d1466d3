#include "cli/remote/etcdctl.h"

#include "config/environment.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

static struct etcdctl_options given, completed;

static const char *choose(const char *option, const char *variable, char *storage)
{
    return option != nullptr ? option : environment_read(variable, storage);
}

void etcdctl_read(const struct etcdctl_options *options)
{
    static char texts[4][ENVIRONMENT_TEXT_BYTES];
    // A password is read verbatim. No other thread exists. NOLINTBEGIN(concurrency-mt-unsafe)
    const char *user = getenv("ETCDCTL_USER");
    const char *password = getenv("ETCDCTL_PASSWORD");
    // NOLINTEND(concurrency-mt-unsafe)
    given = completed = *options;
    completed.authority = choose(options->authority, "ETCDCTL_CACERT", texts[0]);
    completed.certificate = choose(options->certificate, "ETCDCTL_CERT", texts[1]);
    completed.key = choose(options->key, "ETCDCTL_KEY", texts[2]);
    if (user != nullptr && user[0] != '\0') {
        (void)snprintf(texts[3], sizeof texts[3], "%s%s%s", user,
                       password != nullptr ? ":" : "",
                       password != nullptr ? password : "");
        completed.login = texts[3];
        completed.has_colon = password != nullptr && strchr(user, ':') != nullptr;
    }
}

const struct etcdctl_options *etcdctl_find(bool has_variables)
{
    return has_variables ? &completed : &given;
}
