// `snapshot status`: verifies a file written by `snapshot save` and summarises its contents.

import type { Run } from '../command-spec.js';
import { refuse } from '../exit.js';
import type { SnapshotSummary } from '../printers/printer.js';
import { asExit, type KeyFlag, openSnapshot } from '../snapshot-file.js';

export const status: Run = async (context, args) => {
  const [name] = args;
  if (name === undefined || args.length !== 1) refuse('snapshot status requires exactly one argument');
  const printer = await context.printer();
  const summary = await summarize(name, context.options<KeyFlag>()).catch((error) => {
    throw asExit(error);
  });
  printer.snapshotStatus(summary);
};

/** Reads the whole file. As in etcd, `totalKeys` counts every version of a key. */
async function summarize(name: string, flag: KeyFlag): Promise<SnapshotSummary> {
  const file = await openSnapshot(name, flag);
  let revision = 0;
  let totalKeys = 0;
  for await (const { head, events } of file.blocks()) {
    revision = head?.revision ?? revision;
    totalKeys += events.length;
  }
  return { hash: file.contentCrc, revision, totalKeys, totalBytes: file.size };
}
