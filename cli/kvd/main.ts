// The kvd program: reads the settings, starts a node on the real runtime, and handles signals and exit codes.

import { existsSync } from 'node:fs';
import { isSecure, type NodeConfig } from '../../src/config.js';
import { identityFileIn } from '../../src/data-directory/member-identity.js';
import { limits } from '../../src/limits.js';
import { createFront } from '../../src/net/listener/listener.js';
import { TlsIdentity } from '../../src/net/tls/credentials.js';
import { openTracer } from '../../src/net/tracing/otlp-tracer.js';
import { runMember } from '../../src/node/managed-member.js';
import { type Node, type NodeDeps, startNode } from '../../src/node/node.js';
import { realMachine } from '../../src/node/real-machine.js';
import { openRuntime } from '../../src/node/real-runtime.js';
import { RotatingFile } from '../../src/runtime/logging/rotating-file.js';
import { realInspector } from '../../src/runtime/process-inspector.js';
import { processMemory, setMemoryLimit } from '../../src/runtime/process-memory.js';
import { backupOf } from './backup-settings.js';
import { securityWarnings, toAuditSettings, toLogSettings, toNodeConfig } from './config.js';
import { pages } from './dashboard-files.js';
import { isInstalledAsEtcd, lockOutEtcd, refuseSharedDirectory } from './etcd-guard.js';
import { fatalLine } from './fatal.js';
import { limitGarbage } from './garbage-limit.js';
import { helpText, versionText } from './help.js';
import { joinSettingsOf, withInitialCluster } from './join-settings.js';
import { loadSettings } from './load-settings.js';
import { memoryLimitOf, sizesFor, warnOfArenas } from './memory-limit.js';
import { checkResolvedOwnUrls } from './own-urls.js';
import { checkRootPassword, rootPasswordOf } from './root-password.js';
import { parseArguments, type Settings, type Warn } from './settings.js';
import { clusterAt, standbySourceOf } from './standby-source.js';
import { notifyReady } from './systemd.js';
import { slowThresholdsOf, tracingOf } from './tracing-settings.js';

/** Exit codes: 0 after a clean shutdown, 1 for an invalid configuration or any failure of the node. */
const OK = 0;
const FAILED = 1;

/** Resolves on the first SIGTERM or SIGINT. A second signal exits immediately. */
function untilSignal(): Promise<NodeJS.Signals> {
  return new Promise((resolve) => {
    let seen = false;
    for (const signal of ['SIGTERM', 'SIGINT'] as const) {
      process.on(signal, () => {
        if (seen) process.exit(FAILED);
        seen = true;
        resolve(signal);
      });
    }
  });
}

/**
 * Validates the TLS files for clients before any data is written, so that the operator can still change the bootstrap
 * settings.
 */
async function checkClientTls({ clientTls, ...config }: NodeConfig): Promise<void> {
  const urls = [
    ...config.listenClientUrls,
    ...(config.listenClientHttpUrls ?? []),
    ...(config.listenMetricsUrls ?? []),
  ];
  const isUsed = clientTls !== undefined && clientTls.selfMade === undefined;
  if (isUsed && urls.some(isSecure)) await TlsIdentity.open(clientTls);
}

const hasData = (dataDir: string): boolean => existsSync(identityFileIn(dataDir));

/** Sizes the memory budget, the caches and the heap of this process. Call it before the node exists. */
function fitMemory(limitBytes: number): void {
  setMemoryLimit(limitBytes);
  Object.assign(limits, sizesFor(limitBytes));
  limitGarbage(limitBytes);
}

/** Runs the node until it stops. `warnings` is emptied once its entries are logged. */
async function serve(given: Settings, env: NodeJS.ProcessEnv, warnings: string[]): Promise<void> {
  const warn: Warn = (message) => warnings.push(message);
  const settings = await withInitialCluster(given, hasData);
  const config = toNodeConfig(settings, hasData, warn);
  const memoryBytes = memoryLimitOf(settings, processMemory().totalBytes, hasData(config.dataDir), warn);
  warnOfArenas(memoryBytes, env, process.platform, warn);
  fitMemory(memoryBytes);
  const log = toLogSettings(settings, warn);
  const audit = toAuditSettings(settings);
  const slowThresholds = slowThresholdsOf(settings);
  const tracing = tracingOf(settings, config.name);
  const backup = await backupOf(settings, config, env, warn);
  const rootPassword = rootPasswordOf(settings);
  checkRootPassword(rootPassword, hasData(config.dataDir), warn);
  const standbyOf = standbySourceOf(settings, config);
  if (!hasData(config.dataDir)) await checkResolvedOwnUrls(config);
  const replacesEtcd = isInstalledAsEtcd(process.argv[1]);
  if (replacesEtcd) refuseSharedDirectory(config.dataDir);
  const signalled = untilSignal();
  await checkClientTls(config);
  const runtime = await openRuntime(config, {
    isProxied: process.env['grpc_proxy'] !== undefined,
    logLevel: log.level,
    logDestination: log.outputs,
    logRotation: log.rotation,
    logFormat: log.format,
  });
  const { logger } = runtime;
  for (const warning of [...warnings.splice(0), ...securityWarnings(settings, config)]) logger.warn({}, warning);
  if (config.unsafeNoFsync)
    logger.warn({}, '--unsafe-no-fsync: acknowledged writes are lost if the machine crashes or loses power');
  const waitingBytesMax = limits.auditWaitingBytesMax;
  const auditFile = audit && (await RotatingFile.open({ ...audit, waitingBytesMax, logger }));
  const tracer = tracing && (await openTracer(tracing, runtime));
  const join = joinSettingsOf(settings, config, logger);
  let node: Pick<Node, 'ready' | 'stopped' | 'stop'> | undefined;
  const starting = new AbortController();
  const stoppedEarly = signalled.then(async (signal) => {
    logger.info({ signal }, 'received signal; shutting down');
    starting.abort();
    await node?.stop();
  });
  const machine = realMachine(config, logger);
  const deps: NodeDeps = {
    createFront,
    machine,
    inspector: realInspector,
    pages: pages(),
    auditFile,
    backup,
    standbyOf,
    counterpartAt: (urls: readonly string[]) => clusterAt(settings, config, urls),
    rootPassword,
    slowThresholds,
    tracer,
    signal: starting.signal,
  };
  const run = async (): Promise<Error | undefined> => {
    node = join === undefined ? await startNode(config, runtime, deps) : runMember(config, runtime, deps, join);
    // With automatic membership, the identity file may not exist yet, or be deleted later.
    if (replacesEtcd && join === undefined) lockOutEtcd(config.dataDir);
    // If the node never becomes ready, `stopped` reports why.
    node.ready.then(
      () => notifyReady(env, logger),
      () => {},
    );
    return Promise.race([
      node.stopped,
      // A node that fails to join the cluster stops itself, and `stopped` reports why.
      stoppedEarly.then(() => undefined),
    ]);
  };
  const reason = await run().catch((error: Error) => error);
  await Promise.all([auditFile?.close(), tracer?.close()]);
  // A signal that interrupts a repair at the start is a clean shutdown too.
  if (reason !== undefined && reason !== starting.signal.reason) throw reason;
  logger.info({ name: config.name }, 'closed etcd server');
}

/** Runs the program; resolves with its exit code. */
export async function main(args: readonly string[], env: NodeJS.ProcessEnv): Promise<number> {
  let debug = false;
  const warnings: string[] = [];
  const warn: Warn = (message) => warnings.push(message);
  try {
    const line = parseArguments(args, warn);
    const { request } = line;
    if (request.kind === 'help') {
      process.stdout.write(helpText());
      return OK;
    }
    if (request.kind === 'version') {
      process.stdout.write(versionText(isInstalledAsEtcd(process.argv[1])));
      return OK;
    }
    const settings = await loadSettings(line, env, hasData, warn);
    debug = settings.get('log-level') === 'debug';
    const crash = (error: unknown): void => {
      process.stderr.write(fatalLine(error, debug));
      process.exit(FAILED);
    };
    process.on('uncaughtException', crash);
    process.on('unhandledRejection', crash);
    await serve(settings, env, warnings);
    return OK;
  } catch (error) {
    process.stderr.write(
      fatalLine(
        error,
        debug,
        warnings.filter((warning) => warning.includes('unknown key')),
      ),
    );
    return FAILED;
  }
}
