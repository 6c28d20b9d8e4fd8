// The credential chain against mocks on loopback. The test setup disables the instance metadata service.

import { execFile } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { createServer, type IncomingMessage } from 'node:http';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { promisify } from 'node:util';
import { afterEach, beforeEach, describe, expect, it, onTestFinished, vi } from 'vitest';
import { ROOT } from '../../../test/support/harness/paths.js';
import { ConfigError } from '../../errors.js';
import { StoreError } from '../../runtime/object-store.js';
import { credentialSource } from './credentials.js';
import { Transport } from './transport.js';

const MINUTE = 60_000;
const ROLE = 'arn:aws:iam::111122223333:role/backup';
let folder: string;

beforeEach(() => {
  // The SDK reads the environment of the process, so do not run at all without the protection of the test setup.
  expect(process.env['AWS_EC2_METADATA_DISABLED']).toBe('true');
  folder = mkdtempSync(join(tmpdir(), 'credentials-'));
  vi.useFakeTimers({ toFake: ['Date', 'performance'] });
});

afterEach(() => {
  vi.useRealTimers();
  vi.unstubAllEnvs();
  rmSync(folder, { recursive: true });
});

const source = (env = {}) => credentialSource(env, 'eu-west-1', new Transport(env));
const inAnHour = (): string => new Date(Date.now() + 60 * MINUTE).toISOString();

function file(variable: string, content: string): void {
  writeFileSync(join(folder, variable), content);
  vi.stubEnv(variable, join(folder, variable));
}

async function mock(respond: (request: IncomingMessage, body: string) => [number, string], host = '127.0.0.1') {
  const server = createServer(async (request, response) => {
    const [status, body] = respond(request, await text(request));
    response.writeHead(status).end(body);
  });
  await once(server.listen(0, host), 'listening');
  onTestFinished(() => server.close().closeAllConnections());
  return `http://${host}:${(server.address() as AddressInfo).port}`;
}

/** Responds to AssumeRoleWithWebIdentity with an access key that is named after the token. */
function assumeRole(_: IncomingMessage, body: string): [number, string] {
  const { Action, RoleArn, WebIdentityToken } = Object.fromEntries(new URLSearchParams(body));
  if (RoleArn !== ROLE || WebIdentityToken === 'revoked')
    return [
      403,
      '<ErrorResponse><Error><Code>AccessDenied</Code><Message>not allowed</Message></Error></ErrorResponse>',
    ];
  const keys = `<AccessKeyId>${WebIdentityToken}</AccessKeyId><SecretAccessKey>secret</SecretAccessKey><SessionToken>token</SessionToken>`;
  const result = `<Credentials>${keys}<Expiration>${inAnHour()}</Expiration></Credentials>`;
  return [200, `<${Action}Response><${Action}Result>${result}</${Action}Result></${Action}Response>`];
}

function useWebIdentity(sts: string, token: string): void {
  vi.stubEnv('AWS_ENDPOINT_URL_STS', sts);
  vi.stubEnv('AWS_ROLE_ARN', ROLE);
  file('AWS_WEB_IDENTITY_TOKEN_FILE', token);
}

const roleDocument = (): string =>
  JSON.stringify({ AccessKeyId: 'role', SecretAccessKey: 's', Token: 't', Expiration: inAnHour() });

describe('S3 credentials', () => {
  it('are reported as missing if no source has any', async () => {
    await expect(source()()).rejects.toThrow(ConfigError);
    await expect(source()()).rejects.toThrow('no S3 credentials');
  });

  it('come from the environment, or else from a profile, which is read again every minute', async () => {
    const profile = (name: string, id = name) =>
      `[${name}]\r\naws_access_key_id = ${id}\r\naws_secret_access_key=s=\r\n`;
    file('AWS_SHARED_CREDENTIALS_FILE', profile('backup') + profile('default'));
    vi.stubEnv('AWS_PROFILE', 'backup');
    const keys = { AWS_ACCESS_KEY_ID: 'id', AWS_SECRET_ACCESS_KEY: 'secret', AWS_PROFILE: 'backup' };
    expect(await source(keys)()).toEqual({ accessKeyId: 'id', secretAccessKey: 'secret' });
    const current = source();
    expect(await current()).toEqual({ accessKeyId: 'backup', secretAccessKey: 's=' });
    file('AWS_SHARED_CREDENTIALS_FILE', profile('backup', 'rotated'));
    expect((await current()).accessKeyId).toBe('backup');
    vi.advanceTimersByTime(MINUTE);
    expect((await current()).accessKeyId).toBe('rotated');
  });

  it('come from a web identity, are renewed before they expire, and outlast a failed renewal', async () => {
    let requests = 0;
    const sts = await mock((request, body) => {
      requests++;
      return assumeRole(request, body);
    });
    useWebIdentity(sts, 'first');
    const current = source();
    const keyAfter = async (minutes: number): Promise<string> => {
      vi.advanceTimersByTime(minutes * MINUTE);
      return (await current()).accessKeyId;
    };
    const first = { accessKeyId: 'first', secretAccessKey: 'secret', sessionToken: 'token' };
    expect(await Promise.all([current(), current()])).toEqual([first, first]);
    useWebIdentity(sts, 'second');
    expect([await keyAfter(50), requests]).toEqual(['first', 1]);
    expect([await keyAfter(6), requests]).toEqual(['second', 2]);
    useWebIdentity(sts, 'revoked');
    expect([await keyAfter(56), await keyAfter(0), requests]).toEqual(['second', 'second', 3]);
    await expect(keyAfter(5)).rejects.toThrow(new StoreError('cannot get S3 credentials: not allowed'));
  });

  it("are renewed by the server's clock", async () => {
    const sts = await mock(assumeRole);
    useWebIdentity(sts, 'first');
    const current = source();
    await current();
    useWebIdentity(sts, 'second');
    vi.advanceTimersByTime(45 * MINUTE);
    expect([(await current()).accessKeyId, (await current(20 * MINUTE)).accessKeyId]).toEqual(['first', 'second']);
  });

  it('come from the profile that the configuration selects', async () => {
    file('AWS_SHARED_CREDENTIALS_FILE', '[backup]\naws_access_key_id = id\naws_secret_access_key = s\n');
    expect((await credentialSource({}, 'eu-west-1', new Transport(), 'backup')()).accessKeyId).toBe('id');
  });

  it('are requested from STS through the proxy', async () => {
    const sts = await mock(() => [400, 'not through the proxy'], '127.0.0.2');
    const proxy = await mock((request, body) => (request.url === `${sts}/` ? assumeRole(request, body) : [400, '']));
    useWebIdentity(sts, 'proxied');
    expect((await source({ HTTP_PROXY: proxy })()).accessKeyId).toBe('proxied');
  });

  it('sign the requests of the built kvctl, which has its own copy of the SDK', async () => {
    useWebIdentity(await mock(assumeRole), 'built');
    const signatures: string[] = [];
    const s3 = await mock(({ headers }) => {
      signatures.push(`${headers.authorization} ${headers['x-amz-security-token']}`);
      return [403, '<Error><Code>AccessDenied</Code></Error>'];
    });
    const command = [join(ROOT, 'dist/cli/kvctl.js'), 'backup', 'list', 's3://bucket', `--s3-endpoint=${s3}`];
    const { stderr } = await promisify(execFile)(process.execPath, command).catch((error) => error);
    expect(stderr).toMatch(/^Error: GET .* 403 AccessDenied\n$/);
    expect(signatures).toEqual([expect.stringMatching(/Credential=built\/.* token$/)]);
  });

  it('come from a container role', async () => {
    const agent = await mock(({ headers }) => (headers.authorization === 'pod' ? [200, roleDocument()] : [403, '']));
    vi.stubEnv('AWS_CONTAINER_CREDENTIALS_FULL_URI', agent);
    file('AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE', 'pod');
    expect(await source()()).toEqual({ accessKeyId: 'role', secretAccessKey: 's', sessionToken: 't' });
  });

  it('come from an instance role, unless the metadata service is disabled', async () => {
    const paths: string[] = [];
    const metadata = await mock(({ url = '' }) => {
      paths.push(url);
      return [200, url.endsWith('/backup') ? roleDocument() : 'backup'];
    });
    vi.stubEnv('AWS_EC2_METADATA_SERVICE_ENDPOINT', metadata);
    await expect(source()()).rejects.toThrow('no S3 credentials');
    expect(paths).toEqual([]);
    vi.stubEnv('AWS_EC2_METADATA_DISABLED', 'false');
    expect((await source()()).accessKeyId).toBe('role');
    expect(paths[0]).toBe('/latest/api/token');
  });
});
