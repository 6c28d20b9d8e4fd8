// A program that gives the data directory in its argument format 4. As a process of its own, it can run on a node's faulty disk.

import { createRealRuntime } from '../../src/node/real-runtime.js';
import { writeDowngradedDirectory } from './downgraded-directory.js';

const runtime = createRealRuntime({ logLevel: 'error', logDestination: 'stderr' });
await writeDowngradedDirectory(process.argv[2] as string, runtime);
