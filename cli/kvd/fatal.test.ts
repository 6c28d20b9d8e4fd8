import { expect, it } from 'vitest';
import { fatalLine } from './fatal.js';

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
