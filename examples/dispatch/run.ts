// Runs the dispatch demo. Each cell of a city is led by one dispatcher under a lease, and only that leader may change
// its rides. Faults are injected throughout, and the history is verified at the end.

import { isHangupIgnored } from '../../cli/kvctl/process/hangup.js';
import { Demo } from './demo.js';
import { keptText } from './kept-files.js';
import type { Options } from './options.js';

/** The terminal and npm both deliver one Ctrl-C. Only a signal that comes this much later forces an immediate exit. */
const FORCE_EXIT_AFTER_MS = 700;

/**
 * Exits with 0 if the history is correct, 1 if it is not, 2 if the run failed, and 130 if it was interrupted. With 1 and 2,
 * the files of the nodes are kept.
 */
export async function runDemo(options: Options): Promise<never> {
  const demo = new Demo(options);
  let interruptedMs: number | undefined;
  const end = async (code: number): Promise<never> => {
    const keepsFiles = code !== 0 && interruptedMs === undefined;
    if (keepsFiles && demo.folder !== undefined) process.stderr.write(`dispatch: ${keptText(demo.folder)}\n`);
    await demo.cleanUp(keepsFiles);
    process.exit(interruptedMs === undefined ? code : 130);
  };
  for (const signal of ['SIGINT', 'SIGTERM', ...(isHangupIgnored() ? [] : ['SIGHUP'])]) {
    process.on(signal, () => {
      const now = performance.now();
      if (interruptedMs !== undefined && now - interruptedMs > FORCE_EXIT_AFTER_MS) process.exit(130);
      interruptedMs ??= now;
      void demo.cleanUp().finally(() => process.exit(130));
    });
  }
  // Child processes must be stopped even after an uncaught exception.
  process.once('uncaughtException', (error) => {
    process.stderr.write(`\ndispatch: ${error.stack}\n`);
    void end(2).finally(() => process.exit(2));
  });
  let code = 2;
  try {
    code = (await demo.run()) ? 0 : 1;
  } catch (error) {
    // Errors caused by an interrupt are expected, and are not printed.
    if (interruptedMs === undefined) {
      const text = error instanceof Error ? error.message : String(error);
      process.stderr.write(`\ndispatch: ${text}\n${demo.troubles.map((line) => `  ${line}\n`).join('')}`);
    }
  }
  return end(code);
}
