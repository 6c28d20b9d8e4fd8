// The logger of a simulated node.

import { REOPENS_MISLED } from '../../src/errors/repair-errors.js';
import { CLOSES_MALFORMED } from '../../src/multiraft/transport/connection.js';
import { REJECTS_MALFORMED } from '../../src/mvcc/apply/malformed.js';
import type { LogFields, Logger } from '../../src/runtime/ports.js';
import { SKIPS_REVISIONS } from '../../src/sequencer/sequencer.js';

/** What a member logs when it survives wrong input from a peer. Among correct members, each is a bug. */
export const DISTRUST = new Set([SKIPS_REVISIONS, CLOSES_MALFORMED, REJECTS_MALFORMED, REOPENS_MISLED]);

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
