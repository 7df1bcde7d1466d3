/*
 * wiring.c - the machines' addresses and address books, and the frames between them. An address is
 * a number; on a card it is the text "aN", or a URL with that host.
 */
#include "sim/machines.h"

#include "base/check.h"
#include "engine/wal/small_files.h"
#include "support/address_book.h"
#include "support/message_names.h"

#include <stdio.h>
#include <stdlib.h>

enum {
    LOSS_PERMILLE = 30,
    LATE_PERMILLE = 10, // such a frame may reach another directory, or a later Config
    DOUBLE_PERMILLE = 5,
    ADDRESS_BYTES = 16,
};

/* ---- settings and books ---- */

static void
list(struct address_book *book, uint32_t seat, const char *name, uint32_t address)
{
    char text[ADDRESS_BYTES];
    (void)snprintf(text, sizeof text, "a%u", address);
    address_book_list(book, seat, name, text);
}

void wiring_list_founders(struct machine *machine, uint32_t seat)
{
    machine->settings = (struct address_book){.own_index = seat};
    for (uint32_t i = 0; i < machine->machines->count; i++) {
        list(&machine->settings, i, report_name(i), i + 1);
    }
    (void)snprintf(machine->name, sizeof machine->name, "%s", report_name(seat));
    machine->seat = seat;
    machine->address = seat + 1;
}

void wiring_advertise(struct machine *machine, uint32_t address)
{
    struct address_book *book = &machine->settings;
    bool has_joined = book->infos[book->own_index].has_joined;
    list(book, book->own_index, machine->name, address);
    book->infos[book->own_index].has_joined = has_joined;
}

void wiring_edit_settings(struct machine *machine, const struct machine *moved)
{
    struct address_book *book = &machine->settings;
    for (uint32_t seat = 0; seat < PAXOS_MEMBERS_MAX; seat++) {
        if (seat != book->own_index && book->listed[seat][0] != '\0' &&
            strcmp(book->infos[seat].name, moved->name) == 0) {
            list(book, seat, moved->name, moved->address);
        }
    }
}

void wiring_list_members(struct machine *machine, const struct machine *known)
{
    struct address_book *book = &machine->settings;
    struct member_info own = book->infos[book->own_index];
    uint32_t members = replica_view(known->replica)->members;
    *book =
        (struct address_book){.own_index = PAXOS_MEMBERS_MAX - 1}; // if none is vacant
    for (uint32_t seat = PAXOS_MEMBERS_MAX; seat-- > 0;) {
        book->own_index = (members >> seat & 1) == 0 ? seat : book->own_index;
    }
    for (uint32_t seat = 0; seat < PAXOS_MEMBERS_MAX; seat++) {
        const struct member_info *card = replica_member_info(known->replica, seat);
        if ((members >> seat & 1) != 0 && card->name[0] != '\0') {
            address_book_list(book, seat, card->name, card->peer);
            book->listed[seat][0] = '\0';
            book->own_index =
                strcmp(card->name, machine->name) == 0 ? seat : book->own_index;
        }
    }
    address_book_list(book, book->own_index, machine->name, own.peer);
    book->infos[book->own_index].has_joined = true;
    machine->joins = true;
}

void wiring_follow_seat(struct machine *machine)
{
    struct address_book *book = &machine->settings;
    const struct member_info own = book->infos[book->own_index];
    if (book->own_index != machine->seat) {
        address_book_list(book, book->own_index, "", "");
        book->own_index = machine->seat;
        address_book_list(book, book->own_index, own.name, own.peer);
        book->infos[book->own_index].has_joined = own.has_joined;
    }
}

void wiring_list_peer(struct machine *machine, const struct machine *peer, uint32_t seat)
{
    if (seat != machine->settings.own_index && peer != machine) {
        list(&machine->settings, seat, peer->name, peer->address);
    }
}

void wiring_note_stop(struct machine *machine)
{
    static struct address_book book; // large
    struct cs_buffer bytes = {};
    if (members_file_read(&machine->files, &bytes)) {
        CHECK(address_book_unpack(view_of_buffer(&bytes), &book));
        address_book_note_stop(&book, replica_settings_of(machine->replica)->core.boot);
        address_book_pack(&bytes, &book);
        CHECK(members_file_write(&machine->files, view_of_buffer(&bytes)) == 0);
    }
    buffer_fini(&bytes);
}

/* An edited address replaces the stored one (Z9). */
static void take_edits(const struct address_book *settings, struct address_book *book)
{
    for (uint32_t seat = 0; seat < PAXOS_MEMBERS_MAX; seat++) {
        const char *listed = settings->listed[seat];
        if (listed[0] != '\0' &&
            strcmp(settings->infos[seat].name, book->infos[seat].name) == 0 &&
            strcmp(listed, book->listed[seat]) != 0) {
            memcpy(book->listed[seat], listed, MEMBER_ADDRESS_BYTES);
            memcpy(book->dialed[seat], listed, MEMBER_ADDRESS_BYTES);
        }
    }
}

uint32_t wiring_open_book(struct machine *machine,
                          const struct paxos_config *config,
                          struct address_book *out_book)
{
    const struct address_book *settings = &machine->settings;
    struct cs_buffer bytes = {};
    machine->home = (struct home){};
    if (config->member_count == 0 || !members_file_read(&machine->files, &bytes)) {
        *out_book = *settings;
    } else {
        CHECK(address_book_unpack(view_of_buffer(&bytes), out_book));
        machine->home =
            address_book_find_home(out_book, &settings->infos[settings->own_index]);
        take_edits(settings, out_book);
    }
    buffer_fini(&bytes);
    uint32_t seat = paxos_config_find(config, member_name_digest(machine->name));
    seat = machine->next_seat < PAXOS_MEMBERS_MAX ? machine->next_seat : seat;
    seat = seat < PAXOS_MEMBERS_MAX ? seat : out_book->own_index;
    machine->next_seat = PAXOS_MEMBERS_MAX;
    if (seat != out_book->own_index) {
        address_book_list(out_book, out_book->own_index, "", "");
    }
    const struct member_info *own = &settings->infos[settings->own_index];
    address_book_list(out_book, seat, own->name, own->peer);
    out_book->infos[seat].has_joined = own->has_joined;
    machine->seat = out_book->own_index = seat;
    uint32_t count = seat + 1;
    for (uint32_t i = count; i < PAXOS_MEMBERS_MAX; i++) {
        count = out_book->infos[i].name[0] != '\0' ? i + 1 : count;
    }
    bool is_founded = config->generation == 0 && seat < config->member_count;
    return is_founded ? config->member_count : count;
}

/* ---- frames ---- */

uint32_t wiring_number_of(const char *address)
{
    const char *host = strchr(address, 'a');
    return host == nullptr ? 0 : (uint32_t)strtoul(host + 1, nullptr, 10);
}

void wiring_route(void *context, uint32_t seat, const char *name, const char *address)
{
    struct machine *machine = context;
    TRACE(machine->machines->world, nullptr, "%s routes seat %u to %s at %s",
          machine_label(machine), seat, name != nullptr ? name : "-",
          address != nullptr ? address : "-");
    machine->routes[seat] = address == nullptr ? 0 : wiring_number_of(address);
}

void wiring_close(struct machine *machine)
{
    memset(machine->routes, 0, sizeof machine->routes);
}

static void
trace_frame(const struct machine *from, const struct machine *to, struct cs_view bytes)
{
    struct world *world = from->machines->world;
    const struct paxos_message *message = &world->judge.frame.core;
    if (wire_unpack(bytes, &world->judge.frame) == WIRE_OK &&
        world->judge.frame.kind == WIRE_CORE) {
        bool is_roster = message->type == PAXOS_CONFIG;
        report_event(world, nullptr, "%s sends %s to %s ballot=%s %s%s",
                     machine_label(from), paxos_message_name(message->type),
                     machine_label(to), report_ballot(message->ballot),
                     is_roster ? report_config(&message->config_message.config) : "",
                     is_roster && message->config_message.is_settled != 0 ? " settled"
                                                                          : "");
    }
}

static bool has_data(struct world *world, struct cs_view bytes)
{
    struct wire_frame *frame = &world->judge.frame;
    CHECK(wire_unpack(bytes, frame) == WIRE_OK);
    return frame->kind == WIRE_SNAPSHOT_PART ||
           (frame->kind == WIRE_CORE && frame->core.entry_count > 0);
}

static void carry(struct machine *from,
                  struct machine *to,
                  uint64_t to_life,
                  uint64_t left_us,
                  struct cs_view bytes)
{
    struct machines *machines = from->machines;
    struct random *random = &machines->random;
    bool is_lost = random_permille(random, LOSS_PERMILLE) && !machines->is_calm;
    bool is_doubled = random_permille(random, DOUBLE_PERMILLE) && !machines->is_calm;
    is_lost =
        is_lost || (to->defect == MACHINE_LAGGING && has_data(machines->world, bytes));
    if (machines->world->is_tracing) {
        trace_frame(from, to, bytes);
    }
    for (uint32_t i = is_lost;
         i < 1u + is_doubled && to->frame_count < MACHINE_FRAMES_MAX; i++) {
        bool is_late =
            (random_permille(random, LATE_PERMILLE) || i > 0) && !machines->is_calm;
        uint64_t delay_us = random_skewed(random, 1, is_late ? 3 * SECOND : 10 * MS);
        struct machine_frame *frame = &to->frames[to->frame_count++];
        frame->at_us = left_us + (machines->is_quick ? 1 : delay_us);
        frame->from = (uint32_t)(from - machines->at);
        frame->from_life = from->life;
        frame->to_life = to_life;
        frame->bytes.bytes = 0;
        buffer_append(&frame->bytes, bytes.data, bytes.bytes);
    }
}

static void
send(struct machine *from, uint32_t seat, bool is_urgent, struct cs_view frame)
{
    struct machines *machines = from->machines;
    const struct machine_hooks *hooks = &machines->hooks;
    for (uint32_t i = 0; i < MACHINES_MAX && from->routes[seat] != 0; i++) {
        if (machines->at[i].address != from->routes[seat]) {
            continue;
        }
        uint64_t left_us = machines->world->now_us;
        if (hooks->transmit != nullptr) {
            left_us = hooks->transmit(hooks->context, (uint32_t)(from - machines->at), i,
                                      is_urgent, frame.bytes);
        }
        if (left_us != NEVER) {
            carry(from, &machines->at[i], 0, left_us, frame);
        }
    }
}

void wiring_send(void *context, uint32_t seat, struct cs_buffer *frame)
{
    send(context, seat, false, view_of_buffer(frame));
}

void wiring_send_urgent(void *context, uint32_t seat, struct cs_view frame)
{
    send(context, seat, true, frame);
}

void wiring_reply(void *context, struct cs_view frame)
{
    struct machine *from = context;
    CHECK(from->frame != nullptr);
    carry(from, &from->machines->at[from->frame->from], from->frame->from_life,
          from->machines->world->now_us, frame);
}

static bool is_closed(const struct machine *machine, const struct machine_frame *frame)
{
    const struct machine *from = &machine->machines->at[frame->from];
    bool is_open = !from->needs_dialer || frame->to_life == 0;
    for (uint32_t seat = 0; seat < PAXOS_MEMBERS_MAX && !is_open; seat++) {
        is_open = machine->routes[seat] == from->address;
    }
    return !is_open;
}

void wiring_deliver(struct machine *machine)
{
    struct machines *machines = machine->machines;
    uint64_t now_us = machines->world->now_us;
    uint32_t own = (uint32_t)(machine - machines->at);
    uint32_t kept = 0;
    // A frame that it sends to its own address arrives in a later turn.
    for (uint32_t i = 0; i < machine->frame_count; i++) {
        struct machine_frame frame = machine->frames[i];
        bool is_cut = (machines->at[frame.from].cut >> own & 1) != 0;
        if (frame.at_us > now_us) {
            machine->frames[i] = machine->frames[kept];
            machine->frames[kept++] = frame;
        } else if (machine->replica != nullptr && !is_cut &&
                   !is_closed(machine, &frame) &&
                   (frame.to_life == 0 || frame.to_life == machine->life)) {
            machine->frame = &frame;
            replica_on_frame(machine->replica, view_of_buffer(&frame.bytes), nullptr,
                             now_us / MS);
            machine->frame = nullptr;
        }
    }
    machine->frame_count = kept;
}
