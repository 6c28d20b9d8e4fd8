import { expect, it } from 'vitest';
import { fatalLine } from './fatal.js';

it('escapes control characters in the message and the stack', () => {
  const text = fatalLine(new Error('é\u001b[2J'), true);
  expect(text).toContain('é\\u001b[2J');
  expect(text).not.toContain('\u001b');
});
