import fs from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';
import { afterEach, expect, it, vi } from 'vitest';
import { isRunning } from './background.js';

afterEach(() => {
  vi.restoreAllMocks();
  syncBuiltinESMExports();
});

it.each([
  ['the member', 'node\0--data-dir=/data/node1', 'S', 0x400000, true],
  ['a process that is still inside execve', '', 'R', 0x400000, true],
  ['another program with a reused PID', 'sleep\x005', 'S', 0x400000, false],
  ['a kernel thread with a reused PID', '', 'I', 0x4208060, false],
  ['a zombie', '', 'Z', 0x40800c, false],
])('recognises %s', (_, commandLine, state, flags, expected) => {
  const stat = `${process.pid} (node) ${state} 1 1 1 0 -1 ${flags} 0 0 0 0 0 0 0 0 20 0 1 0 77`;
  vi.spyOn(fs, 'readFileSync').mockImplementation((path) => (String(path).endsWith('/stat') ? stat : commandLine));
  syncBuiltinESMExports();
  expect(isRunning(process.pid, '/data/node1')).toBe(expected);
});
