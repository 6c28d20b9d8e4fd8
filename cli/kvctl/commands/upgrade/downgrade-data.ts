// `downgrade-data`: converts a data directory to a format that an earlier release can read.

import { writeEarlierFormat } from '../../../../src/data-directory/compat/downgrade-data.js';
import { createRealRuntime } from '../../../../src/node/real-runtime.js';
import { refuse } from '../../exit.js';
import type { Run } from '../../syntax/command-spec.js';
import { toUtf8, write } from '../../text.js';
import { asExit } from '../snapshots/snapshot-file.js';

export const downgradeData: Run = async (context) => {
  const { dataDir, dataFormat } = context.options<{ dataDir: string; dataFormat: number }>();
  if (dataDir === '') refuse('downgrade-data requires --data-dir');
  try {
    const runtime = createRealRuntime({ logLevel: 'error', logDestination: 'stderr' });
    await writeEarlierFormat(toUtf8(dataDir), runtime, dataFormat);
  } catch (error) {
    throw asExit(error);
  }
  write(`${dataDir} can be used by an earlier release now\n`);
};
