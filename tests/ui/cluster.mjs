// Clusters of real nodes on loopback, each in a temporary directory. Processes are ended by their pid.
import { execFile, execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import fs from 'node:fs';
import http from 'node:http';
import https from 'node:https';
import os from 'node:os';
import path from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { promisify } from 'node:util';
import { root } from './modules.mjs';

export const DEADLINE_MS = 15_000;
const POLL_MS = 50;
const LOG_LINES = 15;

export const program = path.resolve(root, process.env.CONSENS ?? 'build/consens');
const environment = Object.fromEntries(
    Object.entries(process.env).filter(([name]) => !/^(CONSENS_.*|CLUSTER|PORT|JOIN)$/.test(name)));

const running = new Set();
process.on('exit', () => running.forEach((cluster) => cluster.destroy()));

/** Calls `check` until it neither throws nor returns false, and returns its result. Fails at the deadline. */
export async function until(check, deadlineMs = DEADLINE_MS) {
    const end = performance.now() + deadlineMs;
    for (;;) {
        try {
            const result = await check();
            if (result !== false) return result;
            throw new Error(`still false after ${deadlineMs} ms: ${check}`);
        } catch (error) {
            if (performance.now() >= end) throw error;
        }
        await pause(POLL_MS);
    }
}

/** Ports that no other test takes while this process runs. */
export function reservePorts(count) {
    const script = path.join(root, 'tests/system/ports.py');
    const ports = execFileSync('/usr/bin/python3', ['-S', script, `${process.pid}`, `${count}`], { encoding: 'utf8' });
    return ports.trim().split('\n').map(Number);
}

class Node {
    #cluster;
    #child = null;

    constructor(cluster, name, port) {
        this.#cluster = cluster;
        this.name = name;
        this.port = port;
        this.url = `${cluster.secure ? 'https' : 'http'}://127.0.0.1:${port}`;
        this.log = path.join(cluster.directory, `${name}.log`);
    }

    get isRunning() {
        return this.#child !== null;
    }

    /** Starts the process, also after kill(). It does not wait: see ready(). */
    start() {
        if (this.isRunning) throw new Error(`${this.name} is running already`);
        const log = fs.openSync(this.log, 'a');
        const child = spawn(program, ['server', '--config', 'consens.cfg', '--node', this.name],
            { cwd: this.#cluster.directory, env: environment, stdio: ['ignore', log, log] });
        fs.closeSync(log);
        this.#child = child.once('exit', () => { this.#child = null; });
    }

    ready() {
        return until(async () => (await this.request('GET', '/-/ready')).status === 200, 2 * DEADLINE_MS);
    }

    /** Sends a signal, such as SIGSTOP or SIGCONT. */
    signal(name) {
        this.#child?.kill(name);
    }

    /** Ends the process, and waits for that. */
    async kill(signal = 'SIGKILL') {
        if (!this.isRunning) throw new Error(`${this.name} is not running`);
        const exit = once(this.#child, 'exit');
        this.signal(signal);
        await exit;
    }

    /**
     * Sends `target` as it is, on a secure cluster with the admin's token unless `token` gives another or null.
     * `waitMs` is the wait of a long poll. Resolves to {status, headers, bytes, text, json()}.
     */
    async request(method, target, { body, headers = {}, token = this.#cluster.adminToken, waitMs = 0 } = {}) {
        const request = (this.#cluster.secure ? https : http).request({
            host: '127.0.0.1', port: this.port, method, path: target, ca: this.#cluster.ca, agent: false,
            headers: { ...(token ? { Authorization: `Bearer ${token}` } : {}), ...headers },
            signal: AbortSignal.timeout(DEADLINE_MS + waitMs),
        });
        const response = await new Promise((resolve, reject) => {
            request.on('response', resolve).on('error', reject).end(body);
        });
        const chunks = [];
        for await (const chunk of response) chunks.push(chunk);
        const bytes = Buffer.concat(chunks);
        const text = bytes.toString();
        return { status: response.statusCode, headers: response.headers, bytes, text, json: () => JSON.parse(text) };
    }

    /** As request(), but fails unless the status is 2xx. */
    async must(method, target, options) {
        const response = await this.request(method, target, options);
        if (response.status >= 300) throw new Error(`${method} ${target}: ${response.status} ${response.text}`);
        return response;
    }
}

export class Cluster {
    adminToken = null;

    /** `settings` is appended to consens.cfg. The nodes are n1, n2 and so on. */
    constructor({ nodes = 3, secure = false, settings = '' } = {}) {
        this.secure = secure;
        this.directory = fs.mkdtempSync(path.join(os.tmpdir(), 'consens-ui.'));
        this.nodes = reservePorts(nodes).map((port, i) => new Node(this, `n${i + 1}`, port));
        running.add(this);
        const file = path.join(this.directory, 'consens.cfg');
        if (secure) {
            execFileSync(program, ['init', ...this.nodes.map((node) => `127.0.0.1:${node.port}`)],
                { cwd: this.directory, env: environment, stdio: 'pipe' });
            this.ca = fs.readFileSync(path.join(this.directory, 'ca.pem'));
        } else {
            const members = this.nodes.map(
                (node) => `        ${node.name}\n            http = "127.0.0.1:${node.port}"`);
            fs.writeFileSync(file, `cluster\n    node\n${members.join('\n')}`);
        }
        fs.appendFileSync(file, `\n${settings}\n`);
    }

    /** The first start of all nodes. It founds their cluster, and waits until they are ready. */
    async start() {
        this.nodes.forEach((node) => node.start());
        if (this.secure) await this.command('bootstrap');
        await Promise.all(this.nodes.map((node) => node.ready()));
        if (this.secure) this.adminToken = await this.addToken('admin', '--admin');
        return this;
    }

    /** Ends all nodes, and deletes their data. */
    async wipe() {
        await Promise.all(this.nodes.map((node) => node.kill()));
        for (const entry of fs.readdirSync(this.directory, { withFileTypes: true })) {
            if (entry.isDirectory()) fs.rmSync(path.join(this.directory, entry.name), { recursive: true });
        }
    }

    /** Runs a client command of consens against this cluster, and returns its output. */
    async command(...words) {
        const { stdout } = await promisify(execFile)(program, [...words, '--config', 'consens.cfg'],
            { cwd: this.directory, env: environment, timeout: DEADLINE_MS });
        return stdout;
    }

    /** Returns a new token. `rights` are the options of `consens token add`, such as '--read', 'web/'. */
    async addToken(name, ...rights) {
        return (await this.command('token', 'add', name, ...rights)).trim();
    }

    /** Waits for a leader, and returns that node. */
    leader() {
        return until(async () => {
            for (const node of this.nodes.filter((each) => each.isRunning)) {
                if ((await node.must('GET', '/-/status')).json().role === 'leader') return node;
            }
            return false;
        });
    }

    /** The last lines that each node logged. */
    logs() {
        const tail = (file) => fs.readFileSync(file, 'utf8').trimEnd().split('\n').slice(-LOG_LINES).join('\n');
        return this.nodes.filter((node) => fs.existsSync(node.log))
            .map((node) => `--- ${node.name}\n${tail(node.log)}`).join('\n');
    }

    /** Copies the whole logs to build/failures, and returns their directory. */
    keepLogs() {
        const kept = path.join(root, 'build/failures', path.basename(this.directory));
        fs.mkdirSync(kept, { recursive: true });
        for (const { log } of this.nodes.filter((node) => fs.existsSync(node.log))) {
            fs.copyFileSync(log, path.join(kept, path.basename(log)));
        }
        return kept;
    }

    destroy() {
        this.nodes.forEach((node) => node.signal('SIGKILL'));
        fs.rmSync(this.directory, { recursive: true, force: true, maxRetries: 5 });
        running.delete(this);
    }
}
