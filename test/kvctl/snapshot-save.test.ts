// Tests how `snapshot save` fails, against a server that never responds.

import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { type AddressInfo, createServer } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { expect, onTestFinished, test } from 'vitest';
import { KVCTL, requireKvctl } from './run.js';

async function startSave(name: string) {
  requireKvctl();
  const folder = mkdtempSync(join(tmpdir(), 'hexkeep-save-'));
  writeFileSync(join(folder, 'old.db'), 'old');
  const server = createServer((socket) => socket.on('error', () => {}).resume()).listen(0, '127.0.0.1');
  await once(server, 'listening');
  const flags = [`--endpoints=127.0.0.1:${(server.address() as AddressInfo).port}`, '--dial-timeout=1m'];
  const child = spawn(process.execPath, [KVCTL, 'snapshot', 'save', join(folder, name), ...flags]);
  onTestFinished(() => {
    child.kill('SIGKILL');
    server.close();
    rmSync(folder, { recursive: true, force: true });
  });
  return { folder, child, stderr: text(child.stderr) };
}

test('an interrupted save removes its file and keeps the previous one', async () => {
  const { folder, child, stderr } = await startSave('old.db');
  await expect.poll(() => readdirSync(folder), { timeout: 20_000 }).toContain('old.db.part');
  child.kill('SIGINT');
  expect(await stderr).toBe('Error: the save was interrupted, and its file was removed\n');
  expect(readdirSync(folder)).toEqual(['old.db']);
  expect(readFileSync(join(folder, 'old.db'), 'utf8')).toBe('old');
}, 30_000);

test('a directory is refused before the download', async () => {
  expect(await (await startSave('.')).stderr).toContain('is a directory: name the snapshot file to write');
}, 30_000);
