// The real implementations of the ports, on Node.js.

import { randomBytes, scrypt } from 'node:crypto';
import { performance } from 'node:perf_hooks';
import { startTimer } from '../../timer.js';
import type { Clock, Random, Runtime, Scrypt, Timers } from '../ports.js';
import { RealDisk } from './disk.js';
import { EventLoop } from './event-loop.js';
import { type LogDestination, openLogOutputs } from './log-output.js';
import type { LogRotation } from './log-rotation.js';
import { createLogger, type LogFormat, type LogLevel } from './logger.js';
import { GrpcNetwork } from './network.js';
import { processMemory } from './process-memory.js';
import { every } from './timers.js';
import type { TlsIdentity } from './tls/identity.js';

export const realClock: Clock = {
  monotonicMs: () => performance.now(),
  wallMs: () => Date.now(),
};

export const realRandom: Random = {
  float: () => Math.random(),
  below: (bound) => Math.floor(Math.random() * bound),
  uint64: () => randomBytes(8).readBigUInt64LE(0),
};

/** Runs on libuv's thread pool. */
export const realScrypt: Scrypt = (password, salt, { log2N, r, p }, bytes) =>
  new Promise((resolve, reject) => {
    const N = 2 ** log2N;
    // Node.js refuses to exceed `maxmem`, and needs slightly more than the 128 · N · r bytes of RFC 7914.
    scrypt(password, salt, bytes, { N, r, p, maxmem: 256 * N * r }, (error, key) => {
      if (error === null) resolve(key);
      else reject(error);
    });
  });

export const realTimers: Timers = {
  after: startTimer,
  every,
  defer: (fn) => {
    setImmediate(fn);
  },
};

export interface RealRuntimeOptions {
  readonly logLevel: LogLevel | 'panic';
  readonly logDestination: LogDestination | readonly LogDestination[];
  /** Rotation of the log destinations that are files. Default: none. */
  readonly logRotation?: LogRotation | undefined;
  /** Default json. */
  readonly logFormat?: LogFormat;
  /** A peer that is silent for this long is considered disconnected. The default and minimum is 1 s. */
  readonly electionMs?: number;
  /** Whether to connect to peers through the gRPC proxy that the environment variables specify. */
  readonly isProxied?: boolean;
  /**
   * The TLS identity with which members authenticate each other. Without it, anyone who can reach a peer port can
   * change all data.
   */
  readonly peerTls?: TlsIdentity | undefined;
  /** Disables all syncs. Acknowledged writes are lost if the machine crashes. */
  readonly unsafeNoFsync?: boolean;
}

export function createRealRuntime(options: RealRuntimeOptions): Runtime {
  const { logLevel, logDestination } = options;
  const destination = openLogOutputs([logDestination].flat(), options.logRotation);
  const logger = createLogger(logLevel === 'panic' ? 'fatal' : logLevel, destination, options.logFormat);
  const workload = new EventLoop();
  return {
    memory: processMemory(),
    clock: realClock,
    random: realRandom,
    scrypt: realScrypt,
    timers: realTimers,
    disk: new RealDisk(options.unsafeNoFsync !== true, workload),
    network: new GrpcNetwork({
      silenceMs: options.electionMs,
      isProxied: options.isProxied,
      tls: options.peerTls && { identity: options.peerTls, logger },
    }),
    logger,
    workload,
  };
}
