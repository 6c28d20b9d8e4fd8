// Automatic membership with real processes, and with peer certificates instead of a token.

import { rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, expect, it } from 'vitest';
import { diagnoseEndpoint } from '../../cli/kvctl/connection/reach.js';
import { Client } from '../../src/client/index.js';
import { freePorts } from '../../src/net/free-ports.js';
import { TestAuthority } from '../support/fakes/certificates.js';
import { removeFolder, temporaryFolder } from '../support/harness/cleanup.js';
import { Member } from '../support/harness/member.js';
import { until } from '../support/harness/wait.js';

const folder = temporaryFolder('joining');
const authority = new TestAuthority();
const members: Member[] = [];
let client: Client | undefined;

afterAll(async () => {
  client?.close();
  await Promise.all(members.map((member) => member.kill()));
  authority.remove();
  removeFolder(folder);
});

const statusOf = ({ endpoint }: Member, path: string): Promise<number | undefined> =>
  fetch(`http://${endpoint}${path}`).then(
    ({ status }) => status,
    () => undefined,
  );

it('founds a cluster, replaces an emptied member, and scales down to one', { timeout: 120_000 }, async () => {
  const ports = await freePorts(6);
  const sizeFile = join(folder, 'size');
  writeFileSync(sizeFile, '3\n');
  const { certFile, keyFile } = authority.issue('peer');
  for (let i = 0; i < 3; i++) {
    const [peerPort, clientPort] = [ports[i] as number, ports[3 + i] as number];
    const flags = [
      `--listen-peer-urls=https://127.0.0.1:${peerPort}`,
      `--initial-advertise-peer-urls=https://127.0.0.1:${peerPort}`,
      `--peer-cert-file=${certFile}`,
      `--peer-key-file=${keyFile}`,
      `--peer-trusted-ca-file=${authority.caFile}`,
      `--join=https://localhost:${ports[0]}`,
      `--cluster-size-file=${sizeFile}`,
    ];
    const own = { name: `kvd-${i}`, dataDir: join(folder, `kvd-${i}`), peerPort, clientPort };
    members.push(new Member({ kind: 'hexkeep', ...own, initialCluster: '', token: 'unused', flags, nodeOptions: [] }));
  }
  const [first, second, third] = members as [Member, Member, Member];

  first.start();
  await until('the liveness probe', async () => (await statusOf(first, '/livez')) === 200);
  expect([await statusOf(first, '/readyz'), await statusOf(first, '/health')]).toEqual([503, 503]);
  expect(await diagnoseEndpoint(first.endpoint, undefined)).toContain('belongs to no cluster yet');
  second.start();
  third.start();
  await Promise.all(members.map((member) => member.ready()));
  client = new Client({ endpoints: [first.endpoint] });
  await client.kv.put('key', 'value');
  const founders = await client.cluster.members();

  await second.kill();
  rmSync(second.options.dataDir, { recursive: true });
  second.start();
  await second.ready();
  const replaced = await client.cluster.members();
  expect(replaced.map((m) => `${m.name} ${m.isLearner} ${founders.some(({ ID }) => ID === m.ID)}`).sort()).toEqual([
    'kvd-0 false true',
    'kvd-1 false false',
    'kvd-2 false true',
  ]);

  const exits = Promise.all([second.stop(), third.stop()]);
  await until('a member to keep the quorum', () => [second, third].some(({ log }) => log.includes('serving until')));
  writeFileSync(sizeFile, '1\n');
  expect(await exits).toEqual([0, 0]);
  await until('one member to remain', async () => (await client?.cluster.members())?.length === 1);
  expect(await client.kv.getText('key')).toBe('value');
  expect(await first.stop()).toBe(0);
});
