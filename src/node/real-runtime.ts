// Assembles a `Runtime` from the real clock, timers, random numbers, disk, network and logger.

import { addressOf, type NodeConfig } from '../config.js';
import { RealDisk } from '../disk/real-disk.js';
import { GrpcNetwork } from '../net/peer/network.js';
import type { TlsIdentity } from '../net/tls/credentials.js';
import { sharedIdentity } from '../net/tls/shared-identity.js';
import { EventLoop } from '../runtime/event-loop.js';
import { type LogDestination, openLogOutputs } from '../runtime/logging/log-output.js';
import type { LogRotation } from '../runtime/logging/log-rotation.js';
import { createLogger, type LogFormat, type LogLevel } from '../runtime/logging/logger.js';
import type { Runtime } from '../runtime/ports.js';
import { processMemory } from '../runtime/process-memory.js';
import { realClock, realHashBcrypt, realRandom, realScrypt, realTimers, realVerifyBcrypt } from '../runtime/real.js';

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
   * The TLS identity with which members authenticate each other. Without it or a login, anyone who can reach a peer
   * port can change all data.
   * @internal
   */
  readonly peerTls?: TlsIdentity | undefined;
  /**
   * The TLS identity of the client listeners, if both they and the peer listeners have a CA file.
   * @internal
   */
  readonly clientTls?: TlsIdentity | undefined;
  /**
   * The addresses at which the member listens for peers.
   * @internal
   */
  readonly peerAddresses?: readonly string[];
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
    verifyBcrypt: realVerifyBcrypt,
    hashBcrypt: realHashBcrypt,
    timers: realTimers,
    disk: new RealDisk(options.unsafeNoFsync !== true, workload),
    network: new GrpcNetwork({
      silenceMs: options.electionMs,
      isProxied: options.isProxied,
      tls: options.peerTls && { identity: options.peerTls, logger, clients: options.clientTls },
      listening: { listed: options.peerAddresses, warn: (message) => logger.warn({}, message) },
    }),
    logger,
    workload,
  };
}

/** The options of a runtime that a node's configuration does not determine. */
export type RuntimeOptions = Omit<
  RealRuntimeOptions,
  'electionMs' | 'peerTls' | 'clientTls' | 'peerAddresses' | 'unsafeNoFsync'
>;

/** Creates a real runtime that matches `config`. Rejects with ConfigError if the TLS files are unusable. */
export async function openRuntime(config: NodeConfig, options: RuntimeOptions): Promise<Runtime> {
  const { peerTls, clientTls } = config;
  const hasBothCas = peerTls?.trustedCaFile !== undefined && clientTls?.trustedCaFile !== undefined;
  return createRealRuntime({
    ...options,
    electionMs: config.electionMs,
    peerTls: peerTls && (await sharedIdentity(peerTls, 'peers')),
    clientTls: hasBothCas ? await sharedIdentity(clientTls, 'clients') : undefined,
    peerAddresses: config.listenPeerUrls.map(addressOf),
    unsafeNoFsync: config.unsafeNoFsync,
  });
}
