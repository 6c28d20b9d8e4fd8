// Starts workerd, with the counters as Durable Objects. It runs their code itself, and keeps an SQLite file for each.
// It has no replication or failover, and this is not the storage of Cloudflare's service.

import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { httpCounters } from './http-counters.js';
import { requireIn, versionIn, WORKERD } from './peers.js';
import type { System } from './system.js';

const WORKER = `import { DurableObject } from 'cloudflare:workers';

export class Counter extends DurableObject {
  async add() {
    const count = ((await this.ctx.storage.get('n')) ?? 0) + 1;
    this.ctx.storage.put('n', count);
    return count;
  }

  async read() {
    return (await this.ctx.storage.get('n')) ?? 0;
  }
}

export default {
  async fetch(request, env) {
    const [, , cell, method] = new URL(request.url).pathname.split('/');
    return new Response(String(await env.COUNTER.get(env.COUNTER.idFromName(cell))[method]()));
  },
};
`;

/** The empty `internet` service replaces the default one, so the worker can reach no address. */
const configuration = (endpoint: string): string => `using Workerd = import "/workerd/workerd.capnp";

const config :Workerd.Config = (
  services = [
    (name = "disk", disk = (path = "objects", writable = true)),
    (name = "internet", network = (allow = [])),
    (name = "main", worker = (
      compatibilityDate = "2025-01-01",
      modules = [(name = "worker.js", esModule = embed "worker.js")],
      durableObjectNamespaces = [(className = "Counter", uniqueKey = "counter", enableSql = true)],
      durableObjectStorage = (localDisk = "disk"),
      bindings = [(name = "COUNTER", durableObjectNamespace = "Counter")]
    ))
  ],
  sockets = [(name = "http", address = "${endpoint}", http = (), service = "main")]
);
`;

export const workerdIn = (peers: string): System => ({
  title: `workerd ${versionIn(peers, WORKERD)}`,
  protocol: 'http',
  async start(processes) {
    const endpoint = await processes.freeEndpoint();
    mkdirSync(join(processes.folder, 'objects'));
    writeFileSync(join(processes.folder, 'worker.js'), WORKER);
    writeFileSync(join(processes.folder, 'config.capnp'), configuration(endpoint));
    processes.start(requireIn<{ default: string }>(peers, WORKERD).default, ['serve', 'config.capnp']);
    using counters = httpCounters(endpoint);
    await processes.untilSuccess('the first read', () => counters.read('probe'));
    return endpoint;
  },
});
