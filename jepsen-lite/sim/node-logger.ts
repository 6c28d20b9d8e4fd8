// The logger of a simulated node.

import type { LogFields, Logger } from '../../src/runtime/ports.js';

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
