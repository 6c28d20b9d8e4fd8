import { rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it, onTestFinished, vi } from 'vitest';
import { removeFolder, temporaryFolder } from '../../../../test/support/harness/cleanup.js';
import type { GlobalOptions } from '../../syntax/flag.js';
import { credentialsFromFile, withRenewal } from './secrets.js';

const GLOBAL = { user: '', password: '', authJwtToken: '' } as GlobalOptions;

function fileWith(text: string): string {
  const folder = temporaryFolder('secrets');
  onTestFinished(() => removeFolder(folder));
  writeFileSync(join(folder, 'secret'), text);
  return join(folder, 'secret');
}

it('reads a token again, and keeps the last one while its file is empty or missing', () => {
  const file = fileWith('\ufefffirst\r\nrest');
  const source = credentialsFromFile(GLOBAL, { passwordFile: '', authJwtTokenFile: file });
  const stderr = vi.spyOn(process.stderr, 'write').mockReturnValue(true);
  onTestFinished(() => stderr.mockRestore());
  expect(source?.()).toEqual({ token: 'first' });
  writeFileSync(file, '');
  expect(source?.()).toEqual({ token: 'first' });
  rmSync(file);
  expect(source?.()).toEqual({ token: 'first' });
  writeFileSync(file, 'second');
  expect(source?.()).toEqual({ token: 'second' });
  expect(stderr).toHaveBeenCalledOnce();
});

it('reads certificates again, except from what is not a regular file', async () => {
  const global = { ...GLOBAL, cacert: '/dev/null', cert: fileWith('new cert'), key: fileWith('new key') };
  const { load } = withRenewal({ ca: 'ca', cert: 'old cert', key: 'old key' }, global);
  expect(await load?.()).toEqual({ ca: 'ca', cert: Buffer.from('new cert'), key: Buffer.from('new key') });
});
