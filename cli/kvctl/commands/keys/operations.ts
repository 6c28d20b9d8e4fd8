// Builds the requests of get, put, add and del from their arguments and flags. `txn` uses it for its operations too.

import {
  type AddRequestInit,
  type DeleteRangeRequestInit,
  type PutRequestInit,
  type RangeRequestInit,
  SortOrder,
  SortTarget,
} from '../../../../proto/gen/rpc.js';
import { Exit, ExitError, refuse } from '../../exit.js';
import { refuseSurplus } from '../../syntax/arguments.js';
import { parseInt64, quote, type SyntaxProblem } from '../../syntax/go-format.js';
import { keyRange } from '../../syntax/key-range.js';
import { toBytes } from '../../text.js';

export interface GetOptions {
  readonly consistency: string;
  readonly countOnly: boolean;
  readonly fromKey: boolean;
  readonly keysOnly: boolean;
  readonly limit: number;
  readonly maxCreateRev: number;
  readonly maxModRev: number;
  readonly minCreateRev: number;
  readonly minModRev: number;
  /** Milliseconds. */
  readonly maxStaleness: number;
  readonly order: string;
  readonly prefix: boolean;
  readonly printValueOnly: boolean;
  readonly rev: number;
  readonly sortBy: string;
}

export interface PutOptions {
  readonly ignoreLease: boolean;
  readonly ignoreValue: boolean;
  readonly lease: string;
  readonly prevKv: boolean;
}

export interface AddOptions {
  readonly max: string;
  readonly min: string;
}

export interface DelOptions {
  readonly fromKey: boolean;
  readonly prefix: boolean;
  readonly prevKv: boolean;
}

const EITHER = '`--prefix` and `--from-key` cannot be set at the same time, choose one';
const ONE_ARGUMENT = 'too many arguments, only accept one argument when `--prefix` or `--from-key` is set';

const ORDERS: Readonly<Record<string, SortOrder>> = {
  '': SortOrder.NONE,
  ASCEND: SortOrder.ASCEND,
  DESCEND: SortOrder.DESCEND,
};
const TARGETS: Readonly<Record<string, SortTarget>> = {
  '': SortTarget.KEY,
  CREATE: SortTarget.CREATE,
  KEY: SortTarget.KEY,
  MODIFY: SortTarget.MOD,
  VALUE: SortTarget.VALUE,
  VERSION: SortTarget.VERSION,
};

/** Reads --consistency. Throws ExitError. */
export function isSerializable(consistency: string): boolean {
  if (consistency !== 's' && consistency !== 'l')
    throw new ExitError(Exit.badFeature, `unknown consistency flag ${quote(consistency)}`);
  return consistency === 's';
}

/** Builds the request of `get`. Throws ExitError. */
export function getRequest(args: readonly string[], options: GetOptions): RangeRequestInit {
  const [key, end] = args;
  if (key === undefined) refuse('get command needs one argument as key and an optional argument as range_end');
  if (options.prefix && options.fromKey) refuse(EITHER);
  if (options.keysOnly && options.countOnly)
    refuse('`--keys-only` and `--count-only` cannot be set at the same time, choose one');
  const serializable = isSerializable(options.consistency);
  if (end !== undefined && (options.prefix || options.fromKey)) refuse(ONE_ARGUMENT);
  const sortOrder = ORDERS[options.order.toUpperCase()];
  if (sortOrder === undefined) throw new ExitError(Exit.badFeature, `bad sort order ${options.order}`);
  const sortTarget = TARGETS[options.sortBy.toUpperCase()];
  if (sortTarget === undefined) throw new ExitError(Exit.badFeature, `bad sort target ${options.sortBy}`);
  refuseSurplus(args, 2);
  const plain = sortTarget === SortTarget.KEY && sortOrder === SortOrder.ASCEND;
  return {
    ...keyRange(key, end, options),
    limit: options.limit,
    revision: Math.max(0, options.rev),
    // Results are in ascending key order anyway. Requesting that order explicitly would make the server sort them.
    sortOrder: plain ? SortOrder.NONE : sortOrder,
    sortTarget,
    serializable,
    countOnly: options.countOnly,
    minCreateRevision: Math.max(0, options.minCreateRev),
    maxCreateRevision: Math.max(0, options.maxCreateRev),
    minModRevision: Math.max(0, options.minModRev),
    maxModRevision: Math.max(0, options.maxModRev),
    keysOnly: options.keysOnly,
  };
}

/** Builds the request of `put`. A missing value is read from standard input. Throws ExitError. */
export function putRequest(args: readonly string[], options: PutOptions, stdin: () => string): PutRequestInit {
  const [key, given] = args;
  const missing = 'put command needs 1 argument and input from stdin or 2 arguments';
  if (key === undefined) refuse(missing);
  if (options.ignoreValue && given !== undefined)
    refuse("put command needs only 1 argument when 'ignore-value' is set");
  const value = options.ignoreValue ? '' : (given ?? stdin());
  if (given === undefined && !options.ignoreValue && value === '') refuse(missing);
  refuseSurplus(args, 2);
  return {
    key: toBytes(key),
    value: toBytes(value),
    lease: leaseId(options.lease, 'bad lease ID (', '), expecting ID in Hex'),
    prevKv: options.prevKv,
    ignoreValue: options.ignoreValue,
    ignoreLease: options.ignoreLease,
  };
}

/** Builds the request of `del`. Throws ExitError. */
export function delRequest(args: readonly string[], options: DelOptions): DeleteRangeRequestInit {
  const [key, end] = args;
  if (key === undefined || args.length > 2)
    refuse('del command needs one argument as key and an optional argument as range_end');
  if (options.prefix && options.fromKey) refuse(EITHER);
  if (end !== undefined && (options.prefix || options.fromKey)) refuse(ONE_ARGUMENT);
  return { ...keyRange(key, end, options), prevKv: options.prevKv };
}

/** Parses a hexadecimal lease ID. Throws ExitError, whose message is the parse error between `before` and `after`. */
export function leaseId(text: string, before: string, after: string): bigint {
  try {
    return parseInt64(text, 16);
  } catch (error) {
    refuse(`${before}${(error as SyntaxProblem).message}${after}`);
  }
}

function integerArgument(name: string, text: string): bigint {
  try {
    return parseInt64(text, 10);
  } catch {
    return refuse(`${name} must be a signed 64-bit decimal integer, not ${quote(text)}`);
  }
}

export function addRequest(args: readonly string[], { min, max }: AddOptions): AddRequestInit {
  const [key, delta = '1'] = args;
  if (key === undefined || args.length > 2) return refuse('add command needs a key and an optional delta');
  return {
    key: toBytes(key),
    delta: integerArgument('the delta', delta),
    sumMin: min === '' ? undefined : integerArgument('--min', min),
    sumMax: max === '' ? undefined : integerArgument('--max', max),
  };
}
