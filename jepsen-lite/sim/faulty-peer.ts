// A simulated cluster under load, in which one member sends frames with wrong field values or malformed bytes.

import { Frame } from '../../proto/gen/peer.js';
import type { NodeConfig } from '../../src/config.js';
import type { Link } from '../../src/runtime/ports.js';
import { mangled } from '../runtime/mangled.js';
import { SimRandom } from '../runtime/random.js';
import { SimCluster } from './cluster.js';

const LAYOUTS: readonly (readonly [size: number, config: Partial<NodeConfig>])[] = [
  [3, { partitions: 0, grows: true }],
  [3, { partitions: 3 }],
  [4, { partitions: 3, replicationFactor: 3 }],
];
const FAULTY = 'n2';
const ROUNDS = 30;

const pick = <T>(random: SimRandom, all: readonly T[]): T => all[random.below(all.length)] as T;

function wrong(value: unknown, random: SimRandom): unknown {
  if (value instanceof Uint8Array) return mangled(value, random);
  if (typeof value === 'boolean') return !value;
  if (typeof value === 'bigint') return value ^ 1n;
  if (typeof value !== 'number') return 'wrong';
  return pick(random, [0, Math.max(0, value - 1), value + 1, value + 1_000, random.below(80), 2 ** 32 - 1]);
}

type Field = readonly [owner: Record<string, unknown>, name: string];

/** Bodies count several times, because each holds many fields. Raft trusts a leader for what its entries contain. */
function fieldsOf(owner: object): Field[] {
  return Object.entries(owner).flatMap(([name, value]): Field[] => {
    const field = [owner, name] as Field;
    if (value instanceof Uint8Array) return name === 'data' ? [] : Array.from({ length: 8 }, () => field);
    if (value === undefined) return [];
    return typeof value === 'object' ? fieldsOf(value) : [field];
  });
}

function falsified(bytes: Uint8Array, random: SimRandom): Uint8Array {
  if (random.below(100) === 0) return bytes.subarray(0, random.below(bytes.length));
  const frame = Frame.decode(bytes);
  const inMessages = fieldsOf([frame.raft, frame.calls, frame.replies, frame.heartbeats, frame.heartbeatAcks]);
  if (inMessages.length === 0 && random.below(4) > 0) return bytes;
  const [owner, name] = pick(random, inMessages.length > 0 ? inMessages : fieldsOf(frame));
  owner[name] = wrong(owner[name], random);
  return Frame.encode(frame);
}

/** Resolves to the failures of the other members. Rejects if they do not serve once the faulty one has stopped. */
export async function runFaultyPeer(seed: number): Promise<{ failures: string[]; falsified: number; served: number }> {
  const random = new SimRandom(seed);
  const [size, config] = LAYOUTS[seed % LAYOUTS.length] ?? [3, {}];
  const cluster = new SimCluster(seed, size, config);
  const { world, startNode } = cluster;
  const result = { failures: cluster.failures, falsified: 0, served: 0 };
  const faulty = (link: Link): Link => {
    const send = link.send.bind(link);
    link.send = (bytes) => {
      const sent = cluster.sick.has(FAULTY) && random.below(3) === 0 ? falsified(bytes, random) : bytes;
      if (sent !== bytes) result.falsified++;
      return send(sent);
    };
    return link;
  };
  cluster.startNode = (settings, runtime, deps) => {
    const network: typeof runtime.network = {
      dial: (address) => faulty(runtime.network.dial(address)),
      listen: (address, accept) => runtime.network.listen(address, (link) => accept(faulty(link))),
    };
    return startNode(settings, settings.name === FAULTY ? { ...runtime, network } : runtime, deps);
  };
  await cluster.startAll();
  await world.advance(3_000);
  const via = (name: string) => cluster.client(`c-${name}`, { endpoints: [`${name}:2379`] });
  const clients = cluster.names.map(via);
  cluster.sick.add(FAULTY);
  for (let round = 0; round < ROUNDS; round++) {
    for (const client of clients) {
      const { kv } = client;
      const key = `k${random.below(6)}`;
      const other = pick<() => Promise<unknown>>(random, [
        () => kv.get(key),
        () => kv.range('k', 'l'),
        () => kv.deleteRange('k', 'l'),
        async () => kv.put(key, 'leased', { lease: (await client.lease.grant(2)).id }),
      ]);
      for (const call of [kv.put(key, 'v'), other()])
        call.then(
          () => result.served++,
          () => {},
        );
    }
    await world.advance(200);
  }
  cluster.closeClients();
  cluster.crash(FAULTY);
  await world.advance(12_000);
  for (const name of cluster.failures.length > 0 ? [] : cluster.names.filter((each) => each !== FAULTY)) {
    const { kv } = via(name);
    for (let i = 0; i < 6; i++) await world.wait(kv.put(`z${i}`, name), 15_000);
    const { kvs } = await world.wait(kv.range('z0', 'z6'), 15_000);
    if (kvs.filter(({ value }) => String(value) === name).length !== 6)
      cluster.failures.push(`${name} misses its writes`);
  }
  cluster.closeClients();
  return result;
}
