/* as_etcd_yaml.c - etcd's configuration file (as_etcd_given.h). */
#include "config/as_etcd_given.h"

bool as_etcd_read_yaml(struct cs_view text,
                       struct as_etcd_given *given,
                       struct error *out_error)
{
    (void)text;
    (void)given;
    return error_set(out_error, "1: a file cannot be read; use flags or variables");
}
