/*
 * json_heap.h - makes jansson allocate through base/alloc.h. It would otherwise report a failed
 * allocation as invalid JSON.
 *
 * Thread: main, before any other starts.
 */
#ifndef CONSENS_WIRE_JSON_HEAP_H
#define CONSENS_WIRE_JSON_HEAP_H

void json_heap_install(void);

#endif
