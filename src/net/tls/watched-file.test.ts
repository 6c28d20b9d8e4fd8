import fs from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';
import { expect, it, onTestFinished, vi } from 'vitest';
import { TestAuthority } from '../../../test/support/fakes/certificates.js';
import { WatchedFile } from './watched-file.js';

function withoutFileDescriptors(run: () => void): void {
  const open = vi.spyOn(fs, 'openSync').mockImplementation(() => {
    throw Object.assign(new Error('too many open files'), { code: 'EMFILE' });
  });
  syncBuiltinESMExports();
  try {
    run();
  } finally {
    open.mockRestore();
    syncBuiltinESMExports();
  }
}

it('reads a changed file again until that succeeds', () => {
  const folder = new TestAuthority();
  onTestFinished(() => folder.remove());
  const file = new WatchedFile('revocation list', folder.write('list', 'old'));
  folder.write('list', 'newer');
  withoutFileDescriptors(() => [file.poll(), file.poll()]);
  expect(() => file.bytes).toThrow('revocation list');
  expect([file.poll(), String(file.bytes)]).toEqual([true, 'newer']);
});
