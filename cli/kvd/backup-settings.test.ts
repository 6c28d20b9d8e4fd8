import { once } from 'node:events';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:https';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describe, expect, it, onTestFinished } from 'vitest';
import { issue } from '../../src/net/tls/issue.js';
import { backupOf } from './backup-settings.js';

const ENV = { AWS_ACCESS_KEY_ID: 'id', AWS_SECRET_ACCESS_KEY: 'secret' };
const S3 = { 'backup-target': 's3://bucket/a//b/', 'backup-s3-endpoint': 'http://127.0.0.1:1' };

const read = (flags: Record<string, string>, env: NodeJS.ProcessEnv = ENV, warnings: string[] = []) =>
  backupOf(new Map(Object.entries(flags)), { dataDir: 'data' }, env, (warning) => warnings.push(warning));

describe('the backup settings', () => {
  it('have defaults, and need no reachable target', async () => {
    const settings = await read(S3);
    expect(settings).toMatchObject({ fullIntervalMs: 6 * 3_600_000, retentionMs: 168 * 3_600_000 });
    expect(settings?.repository.store.location).toBe('s3://bucket/a/b');
  });

  it('do not replace a retention of 0 with the default', async () => {
    expect(await read({ ...S3, 'backup-retention': '0s' })).toMatchObject({ retentionMs: 0 });
  });

  it('are absent without a target', async () => {
    expect(await read({})).toBeUndefined();
  });

  it.each([
    [{ 'backup-target': 'data/backup' }, 'inside the data directory'],
    [{ 'backup-target': 'gs://bucket' }, 'must be a directory or s3://BUCKET/FOLDER'],
    [{ 'backup-target': 's3://id:secret@bucket' }, /^the backup target must be a directory or s3:..BUCKET.FOLDER$/],
    [{ 'backup-target': 's3://bucket' }, 'needs --backup-s3-endpoint'],
    [{ ...S3, 'backup-s3-endpoint': 'http://id:secret@127.0.0.1:1' }, 'a URL without credentials'],
    [{ ...S3, 'backup-full-interval': '1s' }, 'write 1m or more'],
  ])('refuse %o', async (flags, message) => {
    await expect(read(flags)).rejects.toThrow(message);
  });

  it('verify the certificate of an S3 server, with the CA bundle of a variable or a profile', async () => {
    const valid = { notBefore: new Date(Date.now() - 60_000), notAfter: new Date(Date.now() + 3_600_000) };
    const ca = issue({ ...valid, commonName: 'CA', usages: ['ca'] });
    const certificate = issue({ ...valid, commonName: 's3', hosts: ['127.0.0.1'], usages: ['server'] }, ca);
    const server = createServer(certificate, (_, response) => response.end('<ListBucketResult></ListBucketResult>'));
    await once(server.listen(0, '127.0.0.1'), 'listening');
    onTestFinished(() => server.close().closeAllConnections());
    const folder = mkdtempSync(join(tmpdir(), 'ca-'));
    onTestFinished(() => rmSync(folder, { recursive: true }));
    const flags = { ...S3, 'backup-s3-endpoint': `https://127.0.0.1:${(server.address() as AddressInfo).port}` };
    const list = async (env: NodeJS.ProcessEnv) =>
      (await read(flags, env))?.repository.catalogs(new AbortController().signal);
    await expect(list(ENV)).rejects.toThrow('unable to verify the first certificate');
    const env = { ...ENV, AWS_CA_BUNDLE: join(folder, 'ca.pem') };
    await expect(list(env)).rejects.toThrow(/^AWS_CA_BUNDLE .*no such file/);
    writeFileSync(env.AWS_CA_BUNDLE, ca.cert);
    expect(await list(env)).toEqual([]);

    const AWS_CONFIG_FILE = join(folder, 'config');
    const profile = [
      `endpoint_url = ${flags['backup-s3-endpoint']}`,
      `ca_bundle = ${env.AWS_CA_BUNDLE}`,
      'region = r1',
    ];
    writeFileSync(AWS_CONFIG_FILE, ['[default]', ...profile].join('\n'));
    const request = once(server, 'request');
    const settings = await read({ 'backup-target': 's3://bucket' }, { ...ENV, AWS_CONFIG_FILE });
    expect(await settings?.repository.catalogs(new AbortController().signal)).toEqual([]);
    expect((await request)[0].headers.authorization).toContain('/r1/s3/');
  });

  it('check an access key and a proxy at once, but look for other credentials only when they are needed', async () => {
    await expect(read(S3, { AWS_ACCESS_KEY_ID: 'id' })).rejects.toThrow('both an access key ID and a secret key');
    await expect(read(S3, { ...ENV, AWS_SESSION_TOKEN: 'a\nb' })).rejects.toThrow('contain whitespace');
    const remote = { ...S3, 'backup-s3-endpoint': 'http://127.0.0.2:1' };
    await expect(read(remote, { ...ENV, HTTP_PROXY: 'socks5://user:secret@127.0.0.1' })).rejects.toThrow(
      /^HTTP_PROXY must be an http or https URL$/,
    );
    const settings = await read(S3, {});
    await expect(settings?.repository.catalogs(new AbortController().signal)).rejects.toThrow('no S3 credentials');
  });
});
