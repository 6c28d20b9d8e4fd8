// Prints the warnings of the client library and of Node.js like kvctl's own.

import { escapeBytes, fromUtf8, warn } from '../text.js';

/** Node.js prints warnings from a listener, which --no-warnings and NODE_NO_WARNINGS leave out. */
export function printWarningsPlainly(emitter: NodeJS.EventEmitter = process): void {
  if (emitter.listenerCount('warning') === 0) return;
  emitter.removeAllListeners('warning').on('warning', ({ message }: Error) => warn(escapeBytes(fromUtf8(message))));
}
