/*
 * json_heap.h - makes jansson allocate through base/alloc.h. It would otherwise report a failed
 * allocation as invalid JSON.
 *
 * Thread: main, before any other starts.
 */
#ifndef CONSENS_PROTOCOL_WIRE_JSON_HEAP_H
#define CONSENS_PROTOCOL_WIRE_JSON_HEAP_H

void json_heap_install(void);

#endif
