#!/usr/bin/env node
import { main } from './cli/program.js';

const OK = 0;
const CANNOT_RUN = 2;

// A reader such as `| head` may close the pipe before the output is complete.
process.stdout.on('error', (error: NodeJS.ErrnoException) => {
  process.exit(error.code === 'EPIPE' ? (process.exitCode ?? OK) : CANNOT_RUN);
});

await main(process.argv);
