// When no endpoint is usable, kvctl's error names each address and its problem.

import { once } from 'node:events';
import { createServer as createWebServer } from 'node:http';
import { type AddressInfo, createServer, type Server, type Socket } from 'node:net';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { type Refusing, refusing } from '../support/harness/refusing.js';
import { ResidentKvctl, requireKvctl, run } from './run.js';

const servers: Server[] = [];
const sockets = new Set<Socket>();
let nobody: Refusing;
let resident: ResidentKvctl;

/** Starts `server` on a free port and returns its address. */
async function serve(server: Server): Promise<string> {
  servers.push(server);
  server.on('connection', (socket: Socket) => {
    sockets.add(socket);
    socket.on('error', () => undefined);
  });
  server.listen(0, '127.0.0.1');
  await once(server, 'listening');
  return `127.0.0.1:${(server.address() as AddressInfo).port}`;
}

const KINDS = {
  nobody: async () => nobody.address,
  silent: () => serve(createServer()),
  web: () => serve(createWebServer((_, answer) => answer.end('hello'))),
  secure: () => serve(createServer((socket) => socket.once('data', () => socket.end(TLS_ALERT)))),
  other: () => serve(createServer((socket) => socket.write('SSH-2.0-x\r\n'))),
  sick: () =>
    serve(
      createWebServer(({ url }, answer) =>
        answer.end(url === '/version' ? '{"etcdserver":"3.4.23"}' : '{"health":"false","reason":"no leader"}'),
      ),
    ),
} as const;
/** A fatal TLS alert: unexpected_message. */
const TLS_ALERT = Buffer.from('1503010002020a', 'hex');

const NO_SERVER = 'not an etcd or Hexkeep server; check the port';

beforeAll(async () => {
  requireKvctl();
  nobody = await refusing();
  resident = new ResidentKvctl();
});

afterAll(() => {
  nobody.close();
  resident.close();
  for (const socket of sockets) socket.destroy();
  for (const server of servers) server.close();
});

describe('an unusable endpoint', () => {
  test.each([
    ['nobody', 'connection refused: nothing listens there'],
    [
      'silent',
      'the server accepts connections but does not respond: it hangs, is overloaded, or is not an etcd or Hexkeep server',
    ],
    ['web', NO_SERVER],
    ['secure', 'the server requires TLS: write https:// before the address'],
    ['other', NO_SERVER],
    ['sick', 'the server is running but unhealthy (no leader): check that a quorum of members is running'],
  ] as const)('is explained: %s', async (kind, reason) => {
    const address = await KINDS[kind]();
    const { code, stderr } = await resident.run([`--endpoints=${address}`, '--command-timeout=200ms', 'get', 'a']);
    expect(stderr).toBe(`Error: context deadline exceeded: ${address}: ${reason}\n`);
    expect(code).toBe(1);
  });

  test('an https:// endpoint without TLS is explained', async () => {
    const address = `https://${await KINDS.web()}`;
    const { stderr } = await resident.run([`--endpoints=${address}`, '--command-timeout=200ms', 'get', 'a']);
    expect(stderr).toContain(`${address}: it does not use TLS: prefix the address with http://`);
  });

  test('the error lists every failing endpoint', async () => {
    const web = await KINDS.web();
    const line = [`--endpoints=${nobody.address},${web}`, '--command-timeout=200ms', 'member', 'list'];
    expect((await resident.run(line)).stderr).toBe(
      `Error: context deadline exceeded: ${nobody.address}: connection refused: nothing listens there; ${web}: ${NO_SERVER}\n`,
    );
  });

  test('a command without a timeout prints a warning, and one interrupt ends it', async () => {
    const line = [`--endpoints=${nobody.address}`, '--dial-timeout=100ms', 'lock', 'name', 'true'];
    expect(await run('kvctl', line, { untilError: /Warning.*\n/ })).toEqual({
      code: 1,
      stdout: '',
      stderr: `Warning: no endpoint is available yet: ${nobody.address}: connection refused: nothing listens there\nError: context canceled\n`,
    });
  });
});
