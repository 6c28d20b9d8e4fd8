// Structured logging with pino: one JSON object per line.

import pino from 'pino';
import { escapeControlCharacters } from '../../terminal-text.js';
import type { LogFields, Logger } from '../ports.js';
import { LogOutput, type LogSink } from './log-output.js';
import { RecentLines } from './recent-lines.js';

export type LogLevel = 'debug' | 'info' | 'warn' | 'error' | 'fatal' | 'silent';

export type LogFormat = 'json' | 'console';

class PinoLogger implements Logger {
  readonly #pino: pino.Logger;
  readonly #recent: RecentLines;

  constructor(logger: pino.Logger, recent: RecentLines) {
    this.#pino = logger;
    this.#recent = recent;
  }

  recentLines(): string[] {
    return this.#recent.all();
  }

  debug(fields: LogFields, message: string): void {
    this.#pino.debug(fields, message);
  }

  info(fields: LogFields, message: string): void {
    this.#pino.info(fields, message);
  }

  warn(fields: LogFields, message: string): void {
    this.#pino.warn(fields, message);
  }

  error(fields: LogFields, message: string): void {
    this.#pino.error(fields, message);
  }

  child(fields: LogFields): Logger {
    return new PinoLogger(this.#pino.child(fields), this.#recent);
  }
}

/**
 * Formats a line like etcd's `--log-format=console`: time, level, message and the other fields as JSON, separated by
 * tabs.
 */
export function consoleLine(line: string): string {
  const { time, level, msg, ...rest } = JSON.parse(line) as Record<string, unknown>;
  const fields = Object.keys(rest).length === 0 ? [] : [JSON.stringify(rest)];
  return `${[time, level, msg, ...fields].map((part) => escapeControlCharacters(String(part ?? ''))).join('\t')}\n`;
}

/**
 * Escapes the control characters that JSON does not (it escapes only C0). This applies to files and pipes too, because
 * `tail` shows them on a terminal.
 */
const jsonLine = (line: string): string => `${escapeControlCharacters(line.trimEnd())}\n`;

/** `destination`: a file's path, or the number of an open descriptor (1 stdout, 2 stderr), or an open sink. */
export function createLogger(
  level: LogLevel,
  destination: string | number | LogSink,
  format: LogFormat = 'json',
): Logger {
  const options = {
    level,
    base: null,
    timestamp: pino.stdTimeFunctions.isoTime,
    formatters: { level: (label: string) => ({ level: label }) },
  };
  const output = typeof destination === 'object' ? destination : new LogOutput(destination);
  const formatted = format === 'json' ? jsonLine : consoleLine;
  const recent = new RecentLines();
  const write = (line: string): void => {
    recent.add(line);
    output.write(formatted(line));
  };
  return new PinoLogger(pino(options, { write }), recent);
}
