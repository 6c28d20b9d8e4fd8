// Backups in a real S3-compatible server, SeaweedFS, with authentication.

import { spawn } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { KVService } from '../../proto/gen/rpc.js';
import { freePorts } from '../../src/net/free-ports.js';
import { elements, S3Client, type S3Options } from '../../src/net/s3/s3-client.js';
import { S3Store } from '../../src/net/s3/s3-store.js';
import { Transport } from '../../src/net/s3/transport.js';
import { realTimers } from '../../src/runtime/real.js';
import { objectStoreCompliance } from '../support/compliance/object-store.js';
import { removeFolder, temporaryFolder, track } from '../support/harness/cleanup.js';
import { Cluster } from '../support/harness/cluster.js';
import type { Member } from '../support/harness/member.js';
import { until } from '../support/harness/wait.js';
import { programPath } from '../support/third-party-programs.js';
import { failingKvctl, kvctl, metricAt, startKvctl } from './backup-programs.js';

const { signal } = new AbortController();
const credentials = { accessKeyId: 'backup', secretAccessKey: randomBytes(20).toString('hex') };
const folder = temporaryFolder('s3');
let options: S3Options;
let stopServer = async (): Promise<unknown> => undefined;

beforeAll(async () => {
  const ports = await freePorts(8);
  const listeners = ['s3', 'master', 'volume', 'filer'].flatMap((name) => [`${name}.port`, `${name}.port.grpc`]);
  const identity = { accessKey: credentials.accessKeyId, secretKey: credentials.secretAccessKey };
  const identities = [{ name: 'backup', credentials: [identity], actions: ['Admin', 'Read', 'Write', 'List'] }];
  writeFileSync(join(folder, 's3.json'), JSON.stringify({ identities }));
  const args = [
    ...['server', `-dir=${folder}`, '-ip=127.0.0.1', '-ip.bind=127.0.0.1', '-master.telemetry=false'],
    ...['-s3', '-s3.config=s3.json', '-s3.port.iceberg=0', '-master.volumeSizeLimitMB=256', '-volume.max=20'],
    ...['filer', 's3'].map((name) => `-${name}.localSocket=${join(folder, `${name}.sock`)}`),
    ...listeners.map((name, i) => `-${name}=${ports[i]}`),
  ];
  const server = spawn(programPath('weed'), args, { cwd: folder, env: { HOME: folder }, stdio: 'ignore' });
  track(server);
  const exited = once(server, 'exit');
  stopServer = () => Promise.all([server.kill('SIGKILL'), exited]);
  const endpoint = new URL(`http://127.0.0.1:${ports[0]}`);
  const access = { credentials: async () => credentials, transport: new Transport(), timers: realTimers };
  options = { endpoint, region: 'us-east-1', bucket: 'backups', ...access };
  const createBucket = () => new S3Client(options).send({ method: 'PUT', key: '' }, signal).catch(() => undefined);
  await until('SeaweedFS to create the bucket', createBucket, 120_000, 500);
});

afterAll(async () => {
  await stopServer();
  removeFolder(folder);
});

describe('the S3 store', () => {
  let stores = 0;
  objectStoreCompliance(() => new S3Store(options, `folder ${++stores}/a+b&ü`));

  it('has left no multipart upload behind', async () => {
    const client = new S3Client(options);
    const uploads = async (): Promise<string[]> => {
      const { body } = await client.send({ method: 'GET', key: '', query: { uploads: '' } }, signal);
      return elements(String(body), 'Upload');
    };
    expect(await uploads()).toEqual([]);
    await client.send({ method: 'POST', key: 'running/upload', query: { uploads: '' } }, signal);
    await new S3Store(options, 'running').removeUnfinished('', Date.now() - 60_000, signal);
    expect(await uploads()).toHaveLength(1);
  });

  it('lists more objects than fit on a page', async () => {
    const store = new S3Store(options, 'many');
    for (let i = 0; i < 1_020; i += 5) {
      await Promise.all(Array.from({ length: 5 }, (_, j) => store.put(`log/${i + j}`, [Buffer.from('x')], signal)));
    }
    expect(new Set((await store.list('', signal)).map(({ key }) => key)).size).toBe(1_020);
  });
});

it('kvctl writes, verifies and restores an encrypted backup in S3', async () => {
  await using cluster = await Cluster.start({ kind: 'hexkeep', size: 1 });
  const member = cluster.members[0] as Member;
  const put = async (key: string, value: Buffer): Promise<number> =>
    (await cluster.caller(member).unary(KVService.put, { key: Buffer.from(key), value })).header?.revision ?? 0;
  // The full snapshot needs a multipart upload.
  for (let i = 0; i < 10; i++) await put(`large/${i}`, randomBytes(1_000_000));
  const env = {
    AWS_ACCESS_KEY_ID: credentials.accessKeyId,
    AWS_SECRET_ACCESS_KEY: credentials.secretAccessKey,
    AWS_ENDPOINT_URL: options.endpoint.href,
  };
  const keyFile = join(folder, 'backup.key');
  writeFileSync(keyFile, randomBytes(32).toString('hex'));
  const target = ['s3://backups/prod', `--encryption-key-file=${keyFile}`];
  const run = ['backup', 'run', ...target, `--endpoints=${member.endpoint}`];

  const refused = await failingKvctl(run, { ...env, AWS_SECRET_ACCESS_KEY: 'not-the-secret' });
  expect(refused).toContain('403 SignatureDoesNotMatch');
  expect(refused).not.toContain('not-the-secret');

  const metrics = `127.0.0.1:${(await freePorts(1))[0]}`;
  const running = startKvctl([...run, `--listen-metrics-url=http://${metrics}`], env);
  const store = new S3Store(options, 'prod');
  await until(
    'a full snapshot',
    async () => (await store.list('', signal)).some(({ key }) => key.endsWith('.db')),
    60_000,
  );
  const revision = await put('wanted', Buffer.from('1'));
  const last = await put('unwanted', Buffer.from('2'));
  await until('the changes', async () => (await metricAt(metrics, 'hexkeep_backup_revision')) >= last);
  running.child.kill('SIGTERM');
  expect(await running.ended).toMatchObject({ code: 0, stdout: expect.stringContaining(`ends at revision ${last}`) });

  expect(await kvctl(['backup', 'verify', ...target], env)).toContain('The backup is intact');
  expect(await failingKvctl(['backup', 'verify', 's3://backups/prod'], env)).toContain('is encrypted');
  const restore = ['backup', 'restore', ...target, `--data-dir=${join(folder, 'restored')}`, '-w', 'json'];
  expect(JSON.parse(await kvctl([...restore, `--to-revision=${revision}`], env))).toMatchObject({ revision, keys: 11 });
});
