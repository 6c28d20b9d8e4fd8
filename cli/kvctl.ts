#!/usr/bin/env node
import { main } from './kvctl/main.js';

const code = await main(process.argv.slice(2), process.env);
// A pipe buffers only 64 KiB. Wait until all output is flushed, or the rest would be lost on exit.
const isWritten = (stream: NodeJS.WriteStream): Promise<void> => new Promise((done) => stream.write('', () => done()));
await Promise.all([process.stdout, process.stderr].map(isWritten));
// Exit now instead of waiting for connections that are still closing.
process.exit(code);
