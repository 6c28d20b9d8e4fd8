// `downgrade-data`: converts a data directory to a format that an earlier release can read.

import { writeEarlierFormat } from '../../../src/data-directory/compat/downgrade-data.js';
import { createRealRuntime } from '../../../src/node/real-runtime.js';
import type { Run } from '../command-spec.js';
import { refuse } from '../exit.js';
import { asExit } from '../snapshot-file.js';
import { toUtf8, write } from '../text.js';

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
