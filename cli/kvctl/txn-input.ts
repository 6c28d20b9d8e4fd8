// Parses the script that `kvctl txn` reads.

import {
  type CompareInit,
  CompareResult,
  CompareTarget,
  type RangeRequestInit,
  type RequestOpInit,
  type TxnRequestInit,
} from '../../proto/gen/rpc.js';
import { argify } from './argify.js';
import { optionsOf, parseFlags, UsageError } from './cobra.js';
import { warnOfEmptyFlags } from './empty-flags.js';
import { Exit, ExitError } from './exit.js';
import { parseInt64, quote, unquote } from './go-format.js';
import type { LineReader } from './input.js';
import { ADD_FLAGS, DEL_FLAGS, GET_FLAGS, PUT_FLAGS } from './kv-flags.js';
import {
  type AddOptions,
  addRequest,
  type DelOptions,
  delRequest,
  type GetOptions,
  getRequest,
  type PutOptions,
  putRequest,
} from './operations.js';
import { toBytes, type Warn } from './text.js';

const invalid = (message: string): ExitError => new ExitError(Exit.invalidInput, message);

/** A line can hold a value of megabytes, which would hide the cause at the end of a message. */
const EXCERPT_BYTES_MAX = 200;
const excerpt = (text: string): string =>
  text.length <= EXCERPT_BYTES_MAX ? text : `${text.slice(0, EXCERPT_BYTES_MAX)}...`;

const RESULTS: Readonly<Record<string, CompareResult>> = {
  '=': CompareResult.EQUAL,
  '!=': CompareResult.NOT_EQUAL,
  '<': CompareResult.LESS,
  '>': CompareResult.GREATER,
};

type Target = (text: string) => CompareInit;
const numeric = (text: string): number => Number(parseInt64(text, 10));
const version: Target = (text) => ({ target: CompareTarget.VERSION, version: numeric(text) });
const create: Target = (text) => ({ target: CompareTarget.CREATE, createRevision: numeric(text) });
const mod: Target = (text) => ({ target: CompareTarget.MOD, modRevision: numeric(text) });
const value: Target = (text) => ({ target: CompareTarget.VALUE, value: toBytes(text) });
const lease: Target = (text) => ({ target: CompareTarget.LEASE, lease: parseInt64(text, 16) });
const TARGETS: Readonly<Record<string, Target>> = {
  ver: version,
  version,
  c: create,
  create,
  m: mod,
  mod,
  val: value,
  value,
  lease,
};

const QUOTED = '"((?:[^"\\\\\\n]|\\\\.)*)"';
const SPACE = '[ \\t\\r]';
/** Matches as much as it can, like Go's Sscanf with `%q) %s %q`. Missing parts stay undefined. */
const COMPARISON = new RegExp(`^${SPACE}*${QUOTED}(?:\\)${SPACE}+([^ \\t\\r\\n]+)(?:${SPACE}+${QUOTED})?)?`);

/** Parses a comparison such as `mod("key") > "0"`. Throws ExitError. */
export function parseComparison(line: string, warn: Warn = () => undefined): CompareInit {
  const at = line.indexOf('(');
  if (at < 0) throw invalid(`malformed comparison: ${excerpt(line)}`);
  const target = line.slice(0, at);
  const [parsed = '', quotedKey, operator = '', quotedValue] = COMPARISON.exec(line.slice(at + 1)) ?? [];
  const key = unquote(quotedKey ?? '');
  const operand = unquote(quotedValue ?? '');
  if (key === undefined || operand === undefined || quotedKey === undefined || quotedValue === undefined) {
    const got = `${target}(${quote(key ?? '')}) ${operator} ${quote(operand ?? '')}`;
    throw invalid(`malformed comparison: ${excerpt(line)}; got ${excerpt(got)}`);
  }
  const build = Object.hasOwn(TARGETS, target) ? TARGETS[target] : undefined;
  if (build === undefined) throw invalid(`malformed comparison: ${excerpt(line)} (unknown target ${excerpt(target)})`);
  const result = Object.hasOwn(RESULTS, operator) ? RESULTS[operator] : undefined;
  if (result === undefined)
    throw invalid(`malformed comparison: ${excerpt(line)} (unknown operator ${excerpt(operator)})`);
  if (at + 1 + parsed.length < line.length)
    warn('the text after the comparison is ignored, as in etcdctl; write one comparison per line');
  try {
    return { key: toBytes(key), result, ...build(operand) };
  } catch {
    throw invalid(`invalid txn compare request: ${excerpt(line)}`);
  }
}

function getInTxn(positionals: readonly string[], options: GetOptions, warn: Warn): RangeRequestInit {
  if (options.maxStaleness !== 0)
    throw invalid('--max-staleness is for whole requests, not for a get in a transaction');
  return getRequest(positionals, options, warn);
}

/** True if a bracket or double quote in `word` is still open at its end, as in the first word of `{"n": 1}`. */
function isUnbalanced(word: string): boolean {
  const count = (characters: RegExp): number => word.match(characters)?.length ?? 0;
  return count(/[[{(]/g) > count(/[\]})]/g) || count(/"/g) % 2 === 1;
}

/** Parses `get KEY`, `put KEY VALUE`, `add KEY DELTA` or `del KEY` with their flags. Throws ExitError. */
export function parseOperation(line: string, warn: Warn = () => undefined): RequestOpInit {
  const words = argify(line, warn);
  const [name, ...rest] = words;
  if (words.length < 2) throw invalid(`invalid txn compare request: ${excerpt(line)}`);
  if (name !== 'get' && name !== 'put' && name !== 'add' && name !== 'del')
    throw invalid(`invalid txn request: ${excerpt(line)}`);
  const flags = { get: GET_FLAGS, put: PUT_FLAGS, add: ADD_FLAGS, del: DEL_FLAGS }[name];
  try {
    const { given, positionals } = parseFlags(flags, rest);
    warnOfEmptyFlags(given, warn);
    const options: unknown = optionsOf(flags, given);
    if (name === 'get') return { requestRange: getInTxn(positionals, options as GetOptions, warn) };
    if (name === 'add') return { requestAdd: addRequest(positionals, options as AddOptions) };
    if (name === 'del') return { requestDeleteRange: delRequest(positionals, options as DelOptions) };
    // etcdctl stores the first word of an unquoted value. Half of a JSON document is never what a script means to store.
    const [, value = '', ...extra] = positionals;
    if (extra.length > 0 && isUnbalanced(value))
      throw invalid(
        `invalid txn request: ${excerpt(line)} (the value would end at its first space; put single quotes around it)`,
      );
    // Standard input holds the script itself, so a missing value cannot be read from it.
    return { requestPut: putRequest(positionals, options as PutOptions, () => '', warn) };
  } catch (error) {
    if (error instanceof UsageError) throw invalid(`invalid txn request: ${excerpt(line)}`);
    throw error;
  }
}

/** `String.trim` would also remove the byte 0xa0, which ends UTF-8 characters such as "à". */
const trimAscii = (text: string): string => text.replace(/^[ \t-\r]+|(?<![ \t-\r])[ \t-\r]+$/g, '');

/**
 * Reads comparisons, success requests and failure requests, each ended by an empty line. A script that ends early may be
 * truncated, so it is refused. Throws ExitError.
 */
export async function readTxn(lines: LineReader, prompt: (text: string) => void, warn: Warn): Promise<TxnRequestInit> {
  let lineNumber = 0;
  const warnAtLine: Warn = (message) => warn(`line ${lineNumber}: ${message}`);
  async function readSection<T>(name: string, hint: string, parse: (line: string, warn: Warn) => T): Promise<T[]> {
    prompt(`${name}${hint}:`);
    const parsed: T[] = [];
    for (;;) {
      const next = await lines.next();
      if (next === undefined) {
        const layout = 'compares, success requests and failure requests must each be followed by an empty line';
        throw invalid(`EOF: the script ends within its ${name}, and nothing was executed; ${layout}`);
      }
      lineNumber++;
      const line = trimAscii(next);
      if (line === '') return parsed;
      parsed.push(parse(line, warnAtLine));
    }
  }
  const compare = await readSection('compares', '', parseComparison);
  const success = await readSection('success requests', ' (get, put, del)', parseOperation);
  const failure = await readSection('failure requests', ' (get, put, del)', parseOperation);
  if (trimAscii(lines.unread) !== '')
    warnAtLine('the third empty line ends the transaction; the text after it is ignored, as in etcdctl');
  return { compare, success, failure };
}
