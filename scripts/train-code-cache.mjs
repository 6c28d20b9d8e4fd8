// Runs three members in this process, so that V8 compiles the functions of a start and of common requests, and saves
// them in the code cache. The members' data and Unix sockets are in the current folder.
import { bundle, main } from '../dist/cli/kvd/main.js';
import { FULL_BYTES } from '../dist/cli/kvd/memory-limit.js';
import { Client, op, when } from '../dist/src/client/index.js';

const NAMES = ['a', 'b', 'c'];
const clientUrl = (name) => `unix://${name}-${process.pid}:1`;
const peerUrl = (name) => `unix://${name}-${process.pid}:2`;

const flagsOf = (name) => [
  `--name=${name}`,
  `--data-dir=${name}`,
  `--listen-client-urls=${clientUrl(name)}`,
  `--advertise-client-urls=${clientUrl(name)}`,
  `--listen-peer-urls=${peerUrl(name)}`,
  `--initial-advertise-peer-urls=${peerUrl(name)}`,
  `--initial-cluster=${NAMES.map((each) => `${each}=${peerUrl(each)}`).join()}`,
  // A smaller limit would change V8's flags.
  `--memory-limit-bytes=${FULL_BYTES}`,
  '--unsafe-no-fsync',
  '--log-level=error',
];

/** Sends etcd's plain RPCs, as stock clients do. */
async function sendRequests(name) {
  const client = new Client({ endpoints: [clientUrl(name)], pipelining: false, routing: false });
  await client.watch.key(name).ready;
  await client.kv.put(name, 'x'.repeat(2_000), { ttlSeconds: 60 });
  await client.kv.txn().if(when.exists(name)).do(op.put(name, name), op.get(name)).commit();
  await Promise.all([client.kv.get(name), client.kv.prefix(name), client.kv.delete(name)]);
  client.close();
}

// This one remains if the members fail.
bundle.writeCache();
for (const name of NAMES) void main(flagsOf(name), {}).then(() => process.exit(1));
await Promise.all(NAMES.map(sendRequests));
bundle.writeCache();
process.exit(0);
