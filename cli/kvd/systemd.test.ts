import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, expect, it, vi } from 'vitest';
import { removeFolder, temporaryFolder } from '../../test/support/harness/cleanup.js';
import { notifyReady } from './systemd.js';

const folder = temporaryFolder('notify');
afterAll(() => removeFolder(folder));

/** Runs `script` in the place of systemd-notify. */
async function notify(script: string, socket?: string) {
  writeFileSync(join(folder, 'systemd-notify'), `#!/bin/sh\n${script}\n`, { mode: 0o755 });
  const logger = { info: vi.fn(), error: vi.fn() };
  await notifyReady({ PATH: folder, NOTIFY_SOCKET: socket }, logger);
  return logger;
}

it('passes the socket to systemd-notify', async () => {
  const logger = await notify(`echo "$NOTIFY_SOCKET $*" > '${folder}/called'`, '@abstract');
  expect(readFileSync(join(folder, 'called'), 'utf8')).toBe('@abstract --ready\n');
  expect(logger.error).not.toHaveBeenCalled();
});

it('logs a failure with its reason', async () => {
  const logger = await notify('echo refused >&2; exit 1', '@abstract');
  expect(logger.error).toHaveBeenCalledWith(
    { socket: '@abstract', error: 'refused' },
    expect.stringContaining('time out'),
  );
});

it('does nothing outside systemd', async () => {
  const logger = await notify('exit 1');
  expect([...logger.info.mock.calls, ...logger.error.mock.calls]).toEqual([]);
});
