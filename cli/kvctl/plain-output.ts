// Output of the commands that print either lines of text or JSON.

import type { Run } from './command-spec.js';
import type { Context } from './context.js';
import { refuse, refuseFormat } from './exit.js';
import { fromUtf8, inline, write } from './text.js';

/** Throws ExitError for a format other than simple and json. */
export function printsJson({ global: { writeOut } }: Context): boolean {
  if (writeOut !== 'simple' && writeOut !== 'json') refuseFormat(writeOut);
  return writeOut === 'json';
}

/** Refuses arguments and other output formats. `group` is the first word of the command. */
export function wantsJson(group: string, ...[context, args]: Parameters<Run>): boolean {
  if (args.length > 0) refuse(`${group} commands accept no arguments`);
  return printsJson(context);
}

export const writeLine = (text: string): void => write(`${inline(fromUtf8(text))}\n`);
