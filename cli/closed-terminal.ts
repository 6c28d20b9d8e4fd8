// Node.js restores the settings of its terminal when it exits, and Node.js 20 aborts if the terminal has closed.

import { closeSync } from 'node:fs';
import { isatty } from 'node:tty';

/** Lets a process that outlasts its terminal keep its exit code. Node.js skips a descriptor that is closed. */
export function exitDespiteClosedTerminal(): void {
  const terminals = [0, 1, 2].filter((fd) => isatty(fd));
  process.on('exit', () => {
    for (const fd of terminals) if (!isatty(fd)) closeSync(fd);
  });
}
