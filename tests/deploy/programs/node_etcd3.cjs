// Holds a lock, watches and writes with Node's etcd3, and leaves all retries to the library.
// These are three clients, so none renews the login of another.
const { Etcd3 } = require('etcd3');
const { ConnectionPool } = require('etcd3/lib/connection-pool');
const { setTimeout: sleep } = require('node:timers/promises');

const { ROW, ENDPOINTS, CONSENS_USER: username, CONSENS_PASSWORD: password } = process.env;
const connect = () => new Etcd3({ hosts: ENDPOINTS.split(','), auth: username && { username, password } });

// The library draws a host for each call. Here they take turns, so that consens and etcd have the same luck.
ConnectionPool.prototype.shuffledHosts = function* () {
    for (;;) {
        this.turn = ((this.turn ?? -1) + 1) % this.hosts.length;
        yield this.hosts[this.turn];
    }
};

async function main() {
    const { lease } = await connect().lock(`${ROW}/lock`).acquire();
    lease.on('lost', error => console.log(`lost: ${error}`));
    lease.on('keepaliveFailed', error => console.log(`no renewal: ${error}`));
    await new Promise(resolve => lease.once('keepaliveSucceeded', resolve));

    const watcher = connect().watch().key(`${ROW}/setting`).watcher();
    watcher.on('connected', () => console.log('ready'));
    watcher.on('put', ({ value }) => console.log(`saw ${value}`));
    watcher.on('disconnected', error => console.log(`no watch: ${error}`));
    watcher.on('error', error => console.log(`the watch has ended: ${error}`));

    const client = connect();
    for (;;) {
        await client.put(`${ROW}/written`).value('x').then(() => console.log('wrote'), error => console.log(`failed: ${error}`));
        await sleep(1000);
    }
}

main();
