#include "node/declared_tools.h"

#include "base/log.h"
#include "node/boot.h"

enum {
    SEEN_MS = 1500, // nodes send Hello at least once a second (G4)
    STABLE_MS = 1000,
};

enum declared_step declared_await(struct declared_timer *timer,
                                  struct declared_verdict verdict,
                                  uint64_t now_ms)
{
    if (verdict.step != timer->verdict.step ||
        verdict.after_ms < timer->verdict.after_ms) {
        timer->since_ms = now_ms;
    }
    timer->verdict = verdict;
    return now_ms >= timer->since_ms + verdict.after_ms ? verdict.step : DECLARED_NONE;
}

void declared_notify(struct declared_notice *notice,
                     const char *event,
                     const struct error *text,
                     uint64_t now_ms)
{
    if (strcmp(text->text, notice->shown.text) != 0) {
        *notice = (struct declared_notice){.shown = *text, .changed_ms = now_ms};
    }
    if (!notice->is_logged && text->text[0] != '\0' &&
        now_ms >= notice->changed_ms + STABLE_MS) {
        notice->is_logged = true;
        log_line(LOG_LEVEL_WARN, "event=%s", event);
        log_message("%s", text->text);
    }
}

struct paxos_sight
declared_see(const struct engine *engine, uint32_t seat, uint64_t now_ms)
{
    const struct paxos_sight sight = paxos_sight_of(replica_core(engine->replica), seat);
    return now_ms <= sight.seen_ms + SEEN_MS ? sight : (struct paxos_sight){0};
}

/* ---- the data directory ---- */

enum engine_exit declared_replace(struct engine *engine,
                                  struct datadir_change *change,
                                  struct error *out_error)
{
    struct error why = {0};
    bool is_replaced = datadir_replace(&engine->files, change, &why);
    declared_reload_book(engine);
    return is_replaced
               ? ENGINE_EXIT_OK
               : directory_fail(engine->settings->data_directory, why.text, out_error);
}

void declared_reload_book(struct engine *engine)
{
    book_store_fini(&engine->book_store);
    engine->book_store = (struct book_store){0};
    book_store_load(&engine->book_store, &engine->files,
                    &engine->membership.sources.stored);
}
