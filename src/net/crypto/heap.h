/*
 * heap.h - makes OpenSSL allocate through base/alloc.h. It would otherwise report a failed
 * allocation as a bad certificate or handshake.
 *
 * Thread: main, before any use of OpenSSL.
 */
#ifndef CONSENS_NET_CRYPTO_HEAP_H
#define CONSENS_NET_CRYPTO_HEAP_H

void crypto_heap_install(void);

#endif
