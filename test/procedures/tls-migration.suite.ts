// A running cluster migrates to peer TLS and to encryption at rest, while it keeps serving.

import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { Client } from '../../src/client/index.js';
import { freePorts } from '../../src/net/free-ports.js';
import { TestAuthority } from '../support/fakes/certificates.js';
import { Cluster } from '../support/harness/cluster.js';
import { Member } from '../support/harness/member.js';
import { until } from '../support/harness/wait.js';

const NAME = 'name-of-a-key';
const VALUE = 'what-a-user-stored';

/** Whether any file under the folder contains user data in plain text. */
const isPlain = (folder: string): boolean =>
  readdirSync(folder, { recursive: true, withFileTypes: true })
    .filter((entry) => entry.isFile())
    .map((entry) => readFileSync(join(entry.parentPath, entry.name)))
    .some((content) => content.includes(NAME) || content.includes(VALUE));

let authority: TestAuthority;
let cluster: Cluster;
beforeAll(async () => {
  authority = new TestAuthority();
  cluster = await Cluster.start({ kind: 'hexkeep' });
}, 60_000);
afterAll(async () => {
  await cluster.close();
  authority.remove();
});

it('migrates in two rolling restarts, and accepts writes throughout', { timeout: 120_000 }, async () => {
  const { certFile, keyFile } = authority.issue('member');
  const secure = await freePorts(cluster.members.length);
  const tls = [
    `--peer-cert-file=${certFile}`,
    `--peer-key-file=${keyFile}`,
    `--peer-trusted-ca-file=${authority.caFile}`,
    '--peer-client-cert-auth',
  ];
  const key = join(cluster.folder, 'data.key');
  const writeKey = (byte: number): void => writeFileSync(key, Buffer.alloc(32, byte).toString('hex'));
  writeKey(1);
  const running: Member[] = [...cluster.members];
  using client = new Client({ endpoints: cluster.endpoints });
  let writes = 0;
  const write = async (): Promise<void> => void (await client.kv.put(`${NAME}/${writes}`, `${VALUE} ${writes++}`));
  const restart = async (i: number, ...listen: string[]): Promise<void> => {
    const old = running[i] as Member;
    await old.stop();
    await write();
    const flags = [...tls, `--encryption-key-file=${key}`, `--listen-peer-urls=${listen.join(',')}`];
    const member = new Member({ ...old.options, flags });
    running[i] = member;
    member.start();
    await member.ready();
    await write();
  };
  try {
    await write();
    for (const { options } of running) expect(isPlain(options.dataDir)).toBe(true);
    const urls = running.map(({ options }, i) => [
      `http://127.0.0.1:${options.peerPort}`,
      `https://127.0.0.1:${secure[i]}`,
    ]);
    for (const i of urls.keys()) await restart(i, ...(urls[i] as string[]));
    for (const { name, ID } of await client.cluster.members()) {
      const [, url = ''] = urls[running.findIndex((member) => member.name === name)] ?? [];
      await client.cluster.update(ID, [url]);
    }
    for (const i of urls.keys()) await restart(i, urls[i]?.[1] as string);
    expect(running.map(({ log }) => log).join()).not.toMatch(/refused a peer|TLS connection to a peer failed/);
    for (const { log } of running) expect(log).not.toContain('can read and change everything');
    writeKey(2);
    for (const member of running) process.kill(member.pid as number, 'SIGHUP');
    await until('the new key', async () => running.every(({ log }) => log.includes('keys have changed')) || undefined);
    await write();
    expect((await client.kv.prefix(NAME, { countOnly: true })).count).toBe(writes);
    for (const { options } of running) expect(isPlain(options.dataDir)).toBe(false);
  } finally {
    await Promise.all(running.map((member) => member.kill()));
  }
});
