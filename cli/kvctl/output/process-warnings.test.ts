import { EventEmitter } from 'node:events';
import { expect, it, onTestFinished, vi } from 'vitest';
import { printWarningsPlainly } from './process-warnings.js';

it("prints a warning in one line instead of Node's format, and none if warnings are turned off", () => {
  const written = vi.spyOn(process.stderr, 'write').mockReturnValue(true);
  onTestFinished(() => written.mockRestore());
  const printRaw = vi.fn();
  for (const emitter of [new EventEmitter().on('warning', printRaw), new EventEmitter()]) {
    printWarningsPlainly(emitter);
    emitter.emit('warning', new Error('the watch stream: refused'));
  }
  expect(printRaw).not.toHaveBeenCalled();
  expect(written.mock.calls.map(([text]) => String(text))).toEqual(['Warning: the watch stream: refused\n']);
});
