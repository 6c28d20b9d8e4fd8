// Parses the script that `kvctl txn` reads.

import {
  type CompareInit,
  CompareResult,
  CompareTarget,
  type RangeRequestInit,
  type RequestOpInit,
  type TxnRequestInit,
} from '../../../../proto/gen/rpc.js';
import { Exit, ExitError } from '../../exit.js';
import { optionsOf, parseFlags, UsageError } from '../../syntax/cobra.js';
import { parseInt64, quote, unquote } from '../../syntax/go-format.js';
import { checkFlags } from '../../syntax/ignored-flags.js';
import type { LineReader } from '../../syntax/input.js';
import { toBytes } from '../../text.js';
import { argify } from './argify.js';
import { ADD_FLAGS, DEL_FLAGS, GET_FLAGS, PUT_FLAGS } from './flags.js';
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
export function parseComparison(line: string): CompareInit {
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
    throw invalid(
      `the text after the comparison would be ignored: write one comparison per line, not ${excerpt(line)}`,
    );
  try {
    return { key: toBytes(key), result, ...build(operand) };
  } catch {
    throw invalid(`invalid txn compare request: ${excerpt(line)}`);
  }
}

function getInTxn(positionals: readonly string[], options: GetOptions): RangeRequestInit {
  if (options.maxStaleness !== 0)
    throw invalid('--max-staleness is for whole requests, not for a get in a transaction');
  return getRequest(positionals, options);
}

/** Parses `get KEY`, `put KEY VALUE`, `add KEY DELTA` or `del KEY` with their flags. Throws ExitError. */
export function parseOperation(line: string): RequestOpInit {
  const words = argify(line);
  const [name, ...rest] = words;
  if (words.length < 2) throw invalid(`invalid txn compare request: ${excerpt(line)}`);
  if (name !== 'get' && name !== 'put' && name !== 'add' && name !== 'del')
    throw invalid(`invalid txn request: ${excerpt(line)}`);
  const flags = { get: GET_FLAGS, put: PUT_FLAGS, add: ADD_FLAGS, del: DEL_FLAGS }[name];
  try {
    const parsed = parseFlags(flags, rest);
    checkFlags(name, parsed);
    const { given, positionals } = parsed;
    const options: unknown = optionsOf(flags, given);
    if (name === 'get') return { requestRange: getInTxn(positionals, options as GetOptions) };
    if (name === 'add') return { requestAdd: addRequest(positionals, options as AddOptions) };
    if (name === 'del') return { requestDeleteRange: delRequest(positionals, options as DelOptions) };
    // Standard input holds the script itself, so a missing value cannot be read from it.
    return { requestPut: putRequest(positionals, options as PutOptions, () => '') };
  } catch (error) {
    if (error instanceof UsageError) throw invalid(`invalid txn request: ${excerpt(line)}`);
    throw error;
  }
}

/** `String.trim` would also remove the byte 0xa0, which ends UTF-8 characters such as "à". */
const trimAscii = (text: string): string => text.replace(/^[ \t-\r]+|(?<![ \t-\r])[ \t-\r]+$/g, '');

/**
 * Reads comparisons, success requests and failure requests, each ended by an empty line. A script that ends early may be
 * truncated, so it is refused. So is one with more text, for which it waits up to `endWaitMs`. Throws ExitError.
 */
export async function readTxn(
  lines: LineReader,
  prompt: (text: string) => void,
  endWaitMs: number,
): Promise<TxnRequestInit> {
  async function readSection<T>(name: string, hint: string, parse: (line: string) => T): Promise<T[]> {
    prompt(`${name}${hint}:`);
    const parsed: T[] = [];
    for (;;) {
      const next = await lines.next();
      if (next === undefined) {
        const layout = 'compares, success requests and failure requests must each be followed by an empty line';
        throw invalid(`EOF: the script ends within its ${name}, and nothing was executed; ${layout}`);
      }
      const line = trimAscii(next);
      if (line === '') return parsed;
      parsed.push(parse(line));
    }
  }
  const compare = await readSection('compares', '', parseComparison);
  const success = await readSection('success requests', ' (get, put, del)', parseOperation);
  const failure = await readSection('failure requests', ' (get, put, del)', parseOperation);
  if (await lines.hasMoreText(endWaitMs))
    throw invalid(
      'the third empty line ends the transaction, and the text after it would be ignored: remove an empty line, or that text',
    );
  return { compare, success, failure };
}
