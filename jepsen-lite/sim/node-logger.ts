// The logger of a simulated node.

import { REOPENS_MISLED } from '../../src/errors/repair-errors.js';
import { CLOSES_MALFORMED } from '../../src/multiraft/transport/connection.js';
import { REJECTS_MALFORMED } from '../../src/mvcc/apply/malformed.js';
import type { Node } from '../../src/node/node.js';
import { REPAIR_BEGINS } from '../../src/node/repair/state-repair.js';
import type { LogFields, Logger } from '../../src/runtime/ports.js';
import { SKIPS_REVISIONS } from '../../src/sequencer/sequencer.js';

/** What a member logs when it survives wrong input from a peer. Among correct members, each is a bug. */
const DISTRUST = new Set([SKIPS_REVISIONS, CLOSES_MALFORMED, REJECTS_MALFORMED, REOPENS_MISLED]);

interface Members {
  readonly sick: ReadonlySet<string>;
  node(name: string): Node | undefined;
}

/** Reports a log line that no injected damage explains. */
export function failuresInLog(members: Members, name: string, message: string, fields: LogFields): string[] {
  if (members.sick.has(name)) return [];
  if (message === REPAIR_BEGINS) return [`${name} began a repair without injected damage: ${fields['error']}`];
  // Only a member without a replica has to rely on the revisions of a peer.
  if (message === REOPENS_MISLED && members.node(name)?.services.router.inUse.every(({ isHere }) => isHere))
    return [`unavailable: the healthy member ${name} restarts: ${fields['error']}`];
  return DISTRUST.has(message) && members.sick.size === 0 ? [`${name}: ${message}`] : [];
}

export function nodeLogger(log: (level: string, message: string, fields: LogFields) => void): Logger {
  const at = (level: string) => (fields: LogFields, message: string) => log(level, message, fields);
  const logger: Logger = {
    debug: at('debug'),
    info: at('info'),
    warn: at('warn'),
    error: at('error'),
    child: () => logger,
  };
  return logger;
}
