import { spawn } from 'node:child_process';
import { connect, type Socket } from 'node:net';
import { afterAll, expect, it } from 'vitest';
import { KVService } from '../../proto/gen/rpc.js';
import { track } from '../support/harness/cleanup.js';
import { Cluster } from '../support/harness/cluster.js';
import type { Member } from '../support/harness/member.js';
import { KVD } from '../support/harness/paths.js';
import { Caller } from '../support/harness/rpc.js';
import { until } from '../support/harness/wait.js';

const OPEN_FILES = 256;
const CALLERS = 400;
/** Enough values to make LevelDB open new files repeatedly. */
const VALUES = 200;
const VALUE_BYTES = 200_000;

const sockets: Socket[] = [];
let cluster: Cluster | undefined;
afterAll(async () => {
  for (const socket of sockets) socket.destroy();
  await cluster?.close();
});

it(`a member with ${OPEN_FILES} file descriptors keeps serving despite many idle connections`, {
  timeout: 120_000,
}, async () => {
  cluster = await Cluster.create({ kind: 'hexkeep', size: 1, flags: ['--partitions=1'] });
  const [member] = cluster.members as [Member];
  const limited = `ulimit -n ${OPEN_FILES} && exec "$@"`;
  const child = spawn('bash', ['-c', limited, 'bash', process.execPath, KVD, ...member.args()], { stdio: 'pipe' });
  track(child);
  let log = '';
  child.stdout.on('data', (text) => {
    log += text;
  });
  child.stderr.on('data', (text) => {
    log += text;
  });
  await until('the member', async () => log.includes('ready to serve client requests') || undefined, 60_000);
  expect(log).toContain('"connectionsMax":54');
  const caller = new Caller(member.endpoint);
  const put = (i: number) =>
    caller.unary(KVService.put, { key: Buffer.from(`k${i % 50}`), value: Buffer.alloc(VALUE_BYTES, i) }, 30_000);
  await put(0);

  let gone = 0;
  for (let i = 0; i < CALLERS; i++) {
    const socket = connect(i % 4 === 0 ? member.options.clientPort : member.options.peerPort, '127.0.0.1');
    socket.on('error', () => {});
    socket.on('close', () => gone++);
    sockets.push(socket.resume());
  }
  // A peer listener greets the connections that it accepts. It has 8 beyond the limit.
  await until('the others to be refused', async () => gone >= CALLERS - 54 - 8 || undefined, 30_000);
  expect(sockets.filter(({ bytesRead }) => bytesRead > 0).length).toBeLessThanOrEqual(54 + 8);
  for (let i = 0; i < VALUES; i++) await put(i);
  for (const socket of sockets) socket.destroy();
  await until('a new connection', async () => {
    const late = new Caller(member.endpoint);
    const { count } = await late.unary(KVService.range, { key: Buffer.from('k1') }, 5_000).catch(() => ({ count: 0 }));
    late.close();
    return count === 1 || undefined;
  });
  caller.close();
  expect(child.exitCode, log).toBe(null);
  child.kill();
  await new Promise((resolve) => child.once('exit', resolve));
});
