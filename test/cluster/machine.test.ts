// What a real member needs from its machine: memory for logins, and the kernel's listen queue.

import { readFileSync } from 'node:fs';
import { connect, type Socket } from 'node:net';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { Client } from '../../src/client/index.js';
import { Cluster } from '../support/harness/cluster.js';
import type { Member } from '../support/harness/member.js';
import { until } from '../support/harness/wait.js';

/** Above Node's default queue of 511, and below the usual limit of 1,024 open files. */
const CONNECTIONS = 700;

describe.runIf(process.platform === 'linux')('a member', { timeout: 60_000 }, () => {
  let cluster: Cluster;
  let member: Member;

  beforeAll(async () => {
    cluster = await Cluster.start({ kind: 'hexkeep', size: 1 });
    [member] = cluster.members as [Member];
  }, 60_000);
  afterAll(() => cluster.close());

  it('keeps the memory of one password hash, however many it computes in turn', async () => {
    const heldMiB = (): number =>
      Number(/RssAnon:\s*(\d+)/.exec(readFileSync(`/proc/${member.pid}/status`, 'utf8'))?.[1]) / 1_024;
    const client = new Client({ endpoints: [member.endpoint] });
    const beforeMiB = heldMiB();
    for (let i = 0; i < 16; i++) await client.users.add(`user${i}`, 'password');
    client.close();
    expect(heldMiB() - beforeMiB).toBeLessThan(80);
  });

  it('lets the kernel queue connections while it is busy', async () => {
    const count = Math.min(CONNECTIONS, Number(readFileSync('/proc/sys/net/core/somaxconn', 'utf8')));
    const sockets: Socket[] = [];
    let connected = 0;
    process.kill(member.pid as number, 'SIGSTOP');
    try {
      const port = Number(member.endpoint.split(':')[1]);
      for (let i = 0; i < count; i++) sockets.push(connect(port, '127.0.0.1', () => connected++));
      await until('all connections to be queued', async () => connected === count || undefined, 20_000);
    } finally {
      for (const socket of sockets) socket.destroy();
      process.kill(member.pid as number, 'SIGCONT');
    }
  });
});
