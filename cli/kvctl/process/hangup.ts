// Decides whether SIGHUP ends kvctl.
//
// nohup starts a program with SIGHUP ignored, but Node.js restores the default action before any JavaScript runs, and
// keeps no record of it. So kvctl goes by the other effects of nohup, of which the only certain one is that it takes
// standard output and error off the terminal.

import { constants, fstatSync } from 'node:fs';
import { basename } from 'node:path';
import { isatty } from 'node:tty';
import { writeError } from '../text.js';
import { hasControllingTerminal, procField, statOf } from './family.js';

const ACCESS_MODE_BITS = 0o3;
/** A function that does nothing. The bundle has its own copy of this module, and both copies must recognise it. */
const IGNORE = Function.prototype as () => void;

/** Each of these proves that SIGHUP was meant to be ignored. Their absence proves nothing. */
function hasTraceOfNohup(): boolean {
  // bash and zsh put the program that they start in this variable.
  if (basename(process.env['_'] ?? '') === 'nohup') return true;
  // GNU nohup replaces a terminal on standard input with a file that cannot be read.
  if ((Number.parseInt(procField('self/fdinfo/0', 'flags'), 8) & ACCESS_MODE_BITS) === constants.O_WRONLY) return true;
  // A script that runs under nohup ignores the signal itself. SIGHUP is the lowest bit of the mask.
  return (BigInt(`0x${procField(`${process.ppid}/status`, 'SigIgn')}`) & 1n) === 1n;
}

/**
 * Whether to assume a nohup that has left no trace. Without a terminal, SIGHUP is a request to end, unless the process was
 * detached to run alone. ssh, containers and service managers also give it a group of its own, but they read its output.
 */
function looksLikeNohup(): boolean {
  if (isatty(0)) return false;
  if (hasControllingTerminal()) return true;
  const output = fstatSync(1);
  return statOf('self')?.group === process.pid && !output.isFIFO() && !output.isSocket();
}

/** Ignores SIGHUP if nohup may have started this process. Call it first, because a closed terminal is no terminal. */
export function ignoreHangupUnderNohup(): void {
  // On Windows, SIGHUP announces that the process is about to be ended.
  if (process.platform === 'win32' || isatty(1) || isatty(2)) return;
  if (hasTraceOfNohup() || looksLikeNohup()) process.on('SIGHUP', IGNORE);
}

export const isHangupIgnored = (): boolean => process.listeners('SIGHUP').includes(IGNORE);

/**
 * For a command that holds a lock or a leadership until it is interrupted. If its terminal closed, it would hold that
 * for ever, so it survives the terminal only with proof of nohup.
 */
export function endWithTerminal(): void {
  if (!isHangupIgnored() || !hasControllingTerminal() || hasTraceOfNohup()) return;
  process.on('SIGHUP', () => {
    writeError('Error: hangup: to outlast the terminal, start kvctl with setsid\n');
    process.removeAllListeners('SIGHUP');
    process.kill(process.pid, 'SIGHUP');
  });
}
