// The entry point `hexkeep/server`: runs a member inside another program. See docs/reference/server.md.

export type { AutoCompaction, InitialMember, NodeConfig, TlsConfig } from '../config.js';
export { ConfigError, CorruptionError, RemovedError } from '../errors.js';
export { createFront } from '../net/listener/listener.js';
export type { Runtime } from '../runtime/ports.js';
export { type Node, type NodeDeps, startNode } from './node.js';
export { createNodeConfig, type NodeOptions } from './node-config.js';
export { openRuntime, type RuntimeOptions } from './real-runtime.js';
