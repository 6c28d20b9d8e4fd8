// Output of the commands that take no arguments and print either lines of text or JSON.

import type { Run } from './command-spec.js';
import { refuse, refuseFormat } from './exit.js';
import { fromUtf8, inline, write } from './text.js';

/** Refuses arguments and other output formats. `group` is the first word of the command. */
export function wantsJson(group: string, ...[context, args]: Parameters<Run>): boolean {
  if (args.length > 0) refuse(`${group} commands accept no arguments`);
  const { writeOut } = context.global;
  if (writeOut !== 'simple' && writeOut !== 'json') refuseFormat(writeOut);
  return writeOut === 'json';
}

export const writeLine = (text: string): void => write(`${inline(fromUtf8(text))}\n`);
