// Uses two generated clients as their manuals show, with no option but the node's URL and the token.
// test_generated_clients.mjs compiles it beside them, and runs it with these two arguments.
import createClient from 'openapi-fetch';
import { ApiError, KeysService, LocksService, OpenAPI } from './codegen';
import type { components, paths } from './schema';

declare const process: { argv: string[] };
declare function require(name: 'node:assert/strict'): {
    deepEqual(actual: unknown, expected: unknown): void;
    rejects(promise: Promise<unknown>, expected: object): Promise<void>;
};
const assert = require('node:assert/strict');
const [url, token] = process.argv.slice(2);
const headers = { Authorization: `Bearer ${token}` };

type Schemas = components['schemas'];
type Bytes = Schemas['Bytes'];

interface Client { // an error is thrown as its Problem
    put(body: Schemas['PutRequest']): Promise<Schemas['WriteResponse']>;
    get(body: Schemas['GetRequest']): Promise<Schemas['GetResponse']>;
    list(body: Schemas['ListRequest']): Promise<Schemas['ListResponse']>;
    increment(body: Schemas['IncrementRequest']): Promise<Schemas['IncrementResponse']>;
    lock(body: Schemas['LockRequest'], wait?: string): Promise<Schemas['LockResponse']>;
    renew(body: Schemas['RenewRequest']): Promise<unknown>;
    unlock(body: Schemas['UnlockRequest']): Promise<unknown>;
}

function withOpenapiFetch(): Client {
    const { POST } = createClient<paths>({ baseUrl: url, headers });
    const data = <T>(result: { data?: T, error?: Schemas['Problem'] }) => result.data ?? Promise.reject(result.error);
    return {
        put: async (body) => data(await POST('/-/json/put', { body })),
        get: async (body) => data(await POST('/-/json/get', { body })),
        list: async (body) => data(await POST('/-/json/list', { body })),
        increment: async (body) => data(await POST('/-/json/incr', { body })),
        lock: async (body, wait) => data(await POST('/-/json/lock', { body, params: { query: { wait } } })),
        renew: async (body) => data(await POST('/-/json/renew', { body })),
        unlock: async (body) => data(await POST('/-/json/unlock', { body })),
    };
}

function withCodegen(): Client {
    OpenAPI.BASE = url;
    OpenAPI.TOKEN = token;
    const problem = (error: ApiError) => Promise.reject(error.body);
    // Its enum for `consistency` is a type of its own.
    return {
        put: (body) => KeysService.putKey(body).catch(problem),
        get: (body) => KeysService.getKey({ ...body, consistency: undefined }).catch(problem),
        list: (body) => KeysService.listKeys({ ...body, consistency: undefined }).catch(problem),
        increment: (body) => KeysService.incrementKey(body).catch(problem),
        lock: (body, wait) => LocksService.acquireLock(body, undefined, wait).catch(problem),
        renew: (body) => LocksService.renewLock(body).catch(problem),
        unlock: (body) => LocksService.releaseLock(body).catch(problem),
    };
}

function bytesOf(bytes: Bytes): number[] {
    return typeof bytes === 'string' ? [...new TextEncoder().encode(bytes)]
        : [...atob(bytes.base64)].map((character) => character.charCodeAt(0));
}

function raw(key: Bytes, init: RequestInit = {}): Promise<Response> {
    const hex = bytesOf(key).map((byte) => byte.toString(16).padStart(2, '0')).join('');
    return fetch(`${url}/-/hex/${hex}`, { headers, ...init });
}

async function expectStored(key: Bytes, value: Bytes) {
    const response = await raw(key);
    assert.deepEqual([key, response.status, [...new Uint8Array(await response.arrayBuffer())]],
        [key, 200, bytesOf(value)]);
}

const KEYS: Bytes[] = ['color', '.', '..', 'a/../b', '/a//b/', '-/status', '100%', '%2F', 'a b+c', 'x?y#z&w', 'ü\0',
    { base64: '/wA=' }];
const VALUES: Bytes[] = ['red', '', '"quoted"', '{"b": 1.0, "a": 9007199254740993}', '007', 'null', 'one\r\ntwo\n',
    '😀\0', '{"base64":"AA=="}', ' ', '\ufeff', { base64: 'AP/+' }];

async function putAndGet(client: Client) {
    for (const [i, key] of KEYS.entries()) {
        const value = VALUES[i];
        const written = await client.put({ key, value, if_absent: true, keep: false });
        await expectStored(key, value);
        const read = await client.get({ key });
        assert.deepEqual([read.value, read.revision], [value, written.revision]);
        await assert.rejects(client.put({ key, value: 'late', if_revision: read.revision + 1 }), { status: 412 });
    }
    await assert.rejects(client.get({ key: 'none' }), { code: 'not_found' });
}

async function listInPages(client: Client) {
    let page = await client.list({ limit: 5 });
    const items = [...page.items];
    while (page.more) {
        page = await client.list({ limit: 5, after: items[items.length - 1].key, revision: page.store_revision });
        items.push(...page.items);
    }
    const pairs = (list: unknown[]) => list.map((pair) => JSON.stringify(pair)).sort();
    assert.deepEqual(pairs(items.map(({ key, value }) => [key, value])), pairs(KEYS.map((key, i) => [key, VALUES[i]])));
    assert.deepEqual((await client.list({ prefix: 'a ' })).items.map(({ key }) => key), ['a b+c']);
}

async function count(client: Client) {
    await raw('n', { method: 'PUT', body: '9007199254740992' });
    assert.deepEqual((await client.increment({ key: 'n' })).value, '9007199254740993');
    await assert.rejects(client.increment({ key: 'n', by: 2 ** 60 + 1 }), { code: 'malformed' });
    await expectStored('n', '9007199254740993');
}

async function lock(client: Client) {
    const key = 'locks/a b';
    const first = await client.lock({ key, value: 'first', ttl_ms: 60_000 });
    await assert.rejects(client.lock({ key, ttl_ms: 60_000 }), { code: 'precondition_failed' });
    const waiting = client.lock({ key, value: 'second', ttl_ms: 60_000 }, '30s');
    await client.renew({ key, token: first.token });
    await client.put({ key: 'guarded', value: 'in time', fence: { key, token: first.token } });
    await expectStored(key, 'first');
    await client.unlock({ key, token: first.token });
    const second = await waiting;
    await assert.rejects(client.put({ key: 'guarded', value: 'late', fence: { key, token: first.token } }),
        { status: 412 });
    await assert.rejects(client.renew({ key, token: first.token }), { status: 412 });
    await assert.rejects(client.unlock({ key, token: first.token }), { status: 412 });
    await expectStored(key, 'second');
    await expectStored('guarded', 'in time');
    await client.unlock({ key, token: second.token });
}

async function main() {
    for (const client of [withOpenapiFetch(), withCodegen()]) {
        for (const part of [putAndGet, listInPages, count, lock]) await part(client);
        await fetch(`${url}/-/txn`, { method: 'POST', headers, body: '{"then": [["clear", "", {"all": true}]]}' });
    }
    console.log('done');
}

main();
