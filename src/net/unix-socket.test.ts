import { existsSync, linkSync, mkdtempSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { createServer, type Server } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, it } from 'vitest';
import { listenOnUnixSocket } from './unix-socket.js';

let folder: string;
let path: string;
const servers: Server[] = [];
const closeAll = () => Promise.all(servers.splice(0).map((server) => new Promise((done) => server.close(done))));
beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), 'hexkeep-unix-'));
  path = join(folder, 's');
});
afterEach(async () => {
  await closeAll();
  rmSync(folder, { recursive: true, force: true });
});

function listen(at: string): Promise<void> {
  const server = createServer((socket) => socket.destroy());
  servers.push(server);
  return listenOnUnixSocket(server, at);
}

it('creates the socket as the umask says, and removes it on close', async () => {
  await listen(path);
  writeFileSync(join(folder, 'file'), '', { mode: 0o777 });
  expect(statSync(path).mode & 0o777).toBe(statSync(join(folder, 'file')).mode & 0o777);
  await closeAll();
  expect(existsSync(path)).toBe(false);
});

it('replaces a stale socket', async () => {
  await listen(join(folder, 'former'));
  linkSync(join(folder, 'former'), path);
  await closeAll();
  await listen(path);
  await expect(listen(path)).rejects.toThrow('in use by another process');
  expect(existsSync(path)).toBe(true);
});

it('leaves another kind of file alone', async () => {
  writeFileSync(path, 'data');
  await expect(listen(path)).rejects.toThrow('is not a socket');
  expect(readFileSync(path, 'utf8')).toBe('data');
});

it('explains a path that cannot be used', async () => {
  await expect(listen(join(folder, 'missing', 's'))).rejects.toThrow('missing does not exist');
  await expect(listen(join(folder, 'x'.repeat(108)))).rejects.toThrow('the path is longer than');
});
