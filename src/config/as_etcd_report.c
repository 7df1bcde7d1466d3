/* as_etcd_report.c - refuses or logs the settings of etcd that have no effect (as_etcd_apply.h). */
#include "config/as_etcd_apply.h"

#include "base/log.h"

static bool is_harmless(const struct as_etcd_given *given, const struct as_etcd_row *row)
{
    const char *text = as_etcd_text(given, row->name);
    return text[0] == '\0' || (row->harmless != NULL && strcmp(text, row->harmless) == 0);
}

bool as_etcd_check_refused(const struct as_etcd_given *given, struct error *out_error)
{
    for (size_t i = 0; i < as_etcd_row_count(); i++) {
        const struct as_etcd_row *row = as_etcd_row(i);
        if (row->treatment == AS_ETCD_REFUSED && !is_harmless(given, row)) {
            return error_set(out_error, "%s is not supported. %s",
                             as_etcd_label(given, row->name).text, row->advice);
        }
    }
    return true;
}

void as_etcd_report(const struct as_etcd_given *given, const struct settings *settings)
{
    (void)settings;
    struct error names = {0};
    for (size_t i = 0; i < as_etcd_row_count(); i++) {
        const struct as_etcd_row *row = as_etcd_row(i);
        if (row->treatment > AS_ETCD_PROTECTS && !is_harmless(given, row)) {
            as_etcd_list_add(&names, row->name);
        }
    }
    if (names.text[0] != '\0') {
        log_line(LOG_LEVEL_INFO, "event=settings_ignored names=%s", names.text);
    }
}
