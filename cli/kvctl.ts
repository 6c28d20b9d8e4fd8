#!/usr/bin/env node
import { isCommon } from './kvctl/common-commands.js';
import { Exit } from './kvctl/exit.js';
import { main } from './kvctl/main.js';
import { printWarningsPlainly } from './kvctl/output/process-warnings.js';
import { ignoreHangupUnderNohup } from './kvctl/process/hangup.js';
import { flushOutput } from './kvctl/text.js';

/** The path is computed, so that the bundle of the common commands loads these modules and does not contain them. */
const loadAll = (): Promise<{ readonly main: typeof main }> => import(new URL('./kvctl/main.js', import.meta.url).href);

async function start(args: readonly string[]): Promise<void> {
  const run = isCommon(args) ? main : (await loadAll()).main;
  const code = await run(args, process.env);
  await flushOutput();
  // Exit now instead of waiting for connections that are still closing.
  process.exit(code);
}

// SIGUSR1 would open Node's debugger to every local user. etcdctl ignores both signals.
for (const signal of ['SIGUSR1', 'SIGUSR2']) process.on(signal, () => {});
ignoreHangupUnderNohup();
printWarningsPlainly();
// If the event loop runs out of work before the command has finished, the command has failed.
process.exitCode = Exit.error;
void start(process.argv.slice(2));
