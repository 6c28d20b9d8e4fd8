import { expect, it } from 'vitest';
import { ConfigError } from '../../src/errors.js';
import { loadWritten } from '../../test/support/harness/written-settings.js';
import { fatalLine } from './fatal.js';

it('adds no hint that contradicts the refusal of a lost protection', async () => {
  const hints = ['unknown key "encryption-key" is ignored; did you mean "encryption-off"?'];
  const refusal: unknown = await loadWritten({ file: 'encryption-key: k' }).catch((error: unknown) => error);
  expect(fatalLine(refusal, false, hints)).toMatch(/write "encryption-key-file" .*, or remove it\n$/);
  expect(fatalLine(new ConfigError('another cause'), false, hints)).toBe(`kvd: another cause (${hints[0]})\n`);
});

it('escapes control characters in the message and the stack', () => {
  const text = fatalLine(new Error('é\u001b[2J'), true);
  expect(text).toContain('é\\u001b[2J');
  expect(text).not.toContain('\u001b');
});

it.each([
  ['Too many open files in system', 'fs.file-max'],
  ['Cannot allocate memory', 'out of memory'],
  ['Interrupted system call', 'interrupted a call'],
  ['Stale file handle', 'dmesg'],
])('gives the remedy for a write that fails with "%s"', (reason, remedy) => {
  expect(fatalLine(new Error(`IO error: /data/000005.log: ${reason}`), false)).toContain(remedy);
});
