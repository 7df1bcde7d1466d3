#include "node/declared.h"

#include "node/boot.h"
#include "node/takeover.h"
#include "node/takeover_import.h"

enum { WATCH_EVERY_MS = 100 };

void declared_resume(struct engine *engine, const struct declared *declared)
{
    engine->declared = *declared;
}

void declared_save(const struct engine *engine, struct declared *out_declared)
{
    *out_declared = engine->declared;
}

enum engine_exit declared_prepare(struct engine *engine, struct error *out_error)
{
    struct declared *declared = &engine->declared;
    enum declared_step step = declared->step;
    declared->step = DECLARED_NONE;
    declared->restore.timer = declared->recover.timer = (struct declared_timer){0};
    enum engine_exit code = declared_recover_prepare(engine, step, out_error);
    declared->holds_forming = engine->settings->restore[0] != '\0' ||
                              declared_recover_is_outside(engine) ||
                              takeover_is_listening(engine->settings);
    code =
        code == ENGINE_EXIT_OK ? takeover_import_prepare(engine, step, out_error) : code;
    return code == ENGINE_EXIT_OK ? declared_restore_prepare(engine, step, out_error)
                                  : code;
}

void declared_watch(struct engine *engine, uint64_t now_ms)
{
    struct declared *declared = &engine->declared;
    if (now_ms < declared->next_ms || engine->exit_code != ENGINE_EXIT_OK ||
        replica_halt(engine->replica) != PAXOS_HALT_NONE ||
        replica_received(engine->replica)->slot != 0 ||
        atomic_load(&engine->is_stop_requested)) {
        return;
    }
    declared->next_ms = now_ms + WATCH_EVERY_MS;
    declared->step = declared_recover_watch(engine, now_ms);
    if (declared->step == DECLARED_NONE) {
        declared->step = declared_restore_watch(engine, now_ms);
    }
    if (declared->step == DECLARED_NONE) {
        declared->step = takeover_import_watch(engine, now_ms);
    }
    if (declared->step != DECLARED_NONE) {
        engine->exit_code = ENGINE_EXIT_AGAIN;
    }
}
