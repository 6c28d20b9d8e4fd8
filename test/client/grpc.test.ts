// Tests the plain grpc-js clients, and the .proto files that the package ships for other tools.

import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import type { ServiceClientConstructor } from '@grpc/grpc-js';
import { loadSync } from '@grpc/proto-loader';
import { afterAll, beforeAll, expect, it } from 'vitest';
import * as api from '../../src/client/grpc.js';
import { type EmbeddedCluster, startCluster } from '../../src/node/embedded.js';
import { ROOT } from '../support/harness/paths.js';

const { grpc, KV, Watch, Maintenance, Partitions } = api;
const insecure = grpc.credentials.createInsecure();
const key = Buffer.from('a');
const folder = join(ROOT, 'proto');

let cluster: EmbeddedCluster;
let address: string;

beforeAll(async () => {
  cluster = await startCluster({ nodes: 1 });
  [address = ''] = cluster.endpoints;
}, 30_000);
afterAll(() => cluster.close());

it('supports unary calls and bidirectional streams on a shared connection', async () => {
  const kv = new KV(address, insecure);
  const watch = new Watch(address, insecure, { channelOverride: kv.getChannel() });
  const stream = watch.watch();
  const events = new Promise<string>((resolve) => {
    stream.on('data', ({ created, events: [event] }) => {
      if (created) kv.put({ key, value: Buffer.from('1') }, () => {});
      else resolve(String(event?.kv?.value));
    });
  });
  stream.write({ createRequest: { key } });
  expect(await events).toBe('1');
  stream.on('error', () => {}).cancel();
  const range = await promisify(kv.range.bind(kv))({ key });
  expect(range?.kvs[0]).toMatchObject({ key, modRevision: range?.header?.revision, lease: 0n });
  kv.close();
});

it('supports server streams', async () => {
  const maintenance = new Maintenance(address, insecure);
  let length = 0;
  for await (const { blob } of maintenance.snapshot({})) length += blob.length;
  expect(length).toBeGreaterThan(32);
  maintenance.close();
});

it('rejects an invalid message and names the field', async () => {
  const kv = new KV(address, insecure);
  const put = promisify(kv.put.bind(kv)) as (request: object) => Promise<unknown>;
  await expect(put({ key: 'a', value: 'b' })).rejects.toThrow("request.key is 'a': give bytes (a Uint8Array)");
  await expect(put({ key, val: key })).rejects.toThrow('request.val is not known: did you mean value?');
  kv.close();
});

it('supports the additional services of Hexkeep', async () => {
  const partitions = new Partitions(address, insecure);
  expect((await promisify(partitions.list.bind(partitions))({}))?.partitions.length).toBeGreaterThan(0);
  partitions.close();
});

/** These services are only used between members or by tools, and have no client. */
const INTERNAL = ['Peer', 'ServerReflection'];

it('has a client for every service, and files that proto-loader reads', async () => {
  const files = readdirSync(folder).filter((file) => file.endsWith('.proto'));
  const services = files.flatMap((file) =>
    [...readFileSync(join(folder, file), 'utf8').matchAll(/^service (\w+)/gm)].map(([, name = '']) => name),
  );
  expect(services.filter((name) => !(name in api) && !INTERNAL.includes(name))).toEqual([]);
  const definition = loadSync(files, { includeDirs: [folder] });
  const { etcdserverpb } = grpc.loadPackageDefinition(definition) as unknown as {
    etcdserverpb: { KV: ServiceClientConstructor };
  };
  const kv = new etcdserverpb.KV(address, insecure);
  expect(await promisify(kv['Range']?.bind(kv) as (request: object, done: () => void) => void)({ key })).toMatchObject({
    count: expect.anything(),
  });
  kv.close();
});
