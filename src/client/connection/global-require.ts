// grpc-js is CommonJS. In an ES module bundle, esbuild leaves its `require` of Node's own modules to a global function,
// which ES modules do not have. This module provides one, and grpc-js.ts removes it as soon as grpc-js has loaded.

// Bundlers that see `createRequire` imported by name try to follow its calls.
import nodeModule from 'node:module';

const isMissing = !('require' in globalThis);
// Only built-in modules are loaded, so the path does not matter.
if (isMissing) Reflect.set(globalThis, 'require', nodeModule.createRequire('/'));

export function removeGlobalRequire(): void {
  if (isMissing) Reflect.deleteProperty(globalThis, 'require');
}
