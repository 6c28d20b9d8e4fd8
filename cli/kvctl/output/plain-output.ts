// Output of the commands that print either lines of text or JSON.

import type { Context } from '../context.js';
import { refuseFormat } from '../exit.js';
import { fromUtf8, inline, write } from '../text.js';

/** Throws ExitError for a format other than simple and json. */
export function printsJson({ global: { writeOut } }: Context): boolean {
  if (writeOut !== 'simple' && writeOut !== 'json') refuseFormat(writeOut);
  return writeOut === 'json';
}

export const writeLine = (text: string): void => write(`${inline(fromUtf8(text))}\n`);
