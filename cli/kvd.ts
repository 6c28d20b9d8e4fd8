#!/usr/bin/env node

import { main } from './kvd/main.js';
import { setV8Flags } from './kvd/v8-flags.js';

setV8Flags();
// The build also bundles this file as CommonJS, which has no top-level `await`.
void main(process.argv.slice(2), process.env).then((code) => {
  process.exitCode = code;
  // The server has stopped and flushed its log. Under load, about one shutdown in ten leaves an unidentified library
  // handle open, which would keep the process alive, so the exit is forced.
  setTimeout(() => process.exit(code), 100).unref();
});
