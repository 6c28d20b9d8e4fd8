import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { removeFolder, temporaryFolder } from '../../../test/support/harness/cleanup.js';
import { Client } from '../index.js';
import { optionsFromEnv } from './from-env.js';

const read = (env: Record<string, string>) => optionsFromEnv({}, { KVCTL_ENDPOINTS: 'a:1', ...env });

it.each([
  [{ ETCDCTL_ENDPOINTS: 'b:1' }, {}],
  [{ KVCTL_ENDPOINTS: '', ETCDCTL_ENDPOINTS: 'b:1, HTTP://c:2/v3,' }, { endpoints: ['b:1', 'http://c:2'] }],
  [{ KVCTL_USER: 'anna:ä:b' }, { credentials: { username: 'anna', password: 'ä:b' } }],
  [{ KVCTL_USER: 'a:b', ETCDCTL_PASSWORD: 'c' }, { credentials: { username: 'a:b', password: 'c' } }],
  [{ KVCTL_USER: 'anna', KVCTL_AUTH_JWT_TOKEN: 'token' }, { credentials: expect.any(Function) }],
  [{ KVCTL_INSECURE_SKIP_TLS_VERIFY: 'true' }, {}],
  [{ KVCTL_INSECURE_TRANSPORT: '0' }, { tls: { insecureSkipVerify: false, load: expect.any(Function) } }],
])('reads %j as kvctl does', (env, expected) => {
  expect(read(env)).toEqual({ endpoints: ['a:1'], ...expected });
});

it.each([
  [{ KVCTL_ENDPOINTS: '' }, 'KVCTL_ENDPOINTS is not set'],
  [{ ETCDCTL_USER: 'anna' }, 'ETCDCTL_USER has no password'],
  [{ KVCTL_CACERT: 'missing.pem' }, 'KVCTL_CACERT missing.pem: there is no such file'],
  [{ KVCTL_CERT: 'client.pem' }, 'set both KVCTL_CERT and KVCTL_KEY'],
  [{ KVCTL_INSECURE_TRANSPORT: 'no' }, "KVCTL_INSECURE_TRANSPORT is 'no': give true or false"],
  [{ KVCTL_INSECURE_SKIP_TLS_VERIFY: 'true', KVCTL_USER: 'a:b' }, 'endpoint "a:1" is not encrypted'],
  [{ KVCTL_DISCOVERY_SRV: 'example.invalid' }, 'does not support KVCTL_DISCOVERY_SRV'],
])('refuses %j', (env, message) => {
  expect(() => read(env)).toThrow(message);
});

// Even a client without a login can send a password, with `users.add`.
it('keeps the TLS settings for a plaintext endpoint on this machine, so that the client refuses it', () => {
  const options = read({ KVCTL_INSECURE_TRANSPORT: 'false', KVCTL_ENDPOINTS: 'http://127.0.0.1:1' });
  expect(() => new Client(options)).toThrow('is not encrypted');
});

it('prefers the options that are given', () => {
  const options = { endpoints: ['b:1'], credentials: { username: 'b', password: 'c' }, callTimeoutMs: 5 };
  expect(optionsFromEnv(options, { KVCTL_USER: 'anna' })).toEqual(options);
});

it('reads a renewed certificate', async () => {
  const folder = temporaryFolder('from-env');
  onTestFinished(() => removeFolder(folder));
  const file = join(folder, 'ca.pem');
  writeFileSync(file, 'old');
  const { tls } = read({ KVCTL_CACERT: file });
  writeFileSync(file, 'new');
  expect([tls?.ca, await tls?.load?.()]).toEqual([Buffer.from('old'), { ca: Buffer.from('new') }]);
});
