// What logged commands may read and write. A rescue cannot apply a command that depends on lost data, because it could take
// another branch or another revision than it did. Nor can it apply any later one.

import { OnceWrite } from '../../../proto/gen/answers.js';
import type { KeyValue } from '../../../proto/gen/kv.js';
import { DeleteRangeRequest, PutRequest, type RequestOp, TxnRequest } from '../../../proto/gen/rpc.js';
import { TxnOutcome } from '../../../proto/gen/txn.js';
import { EMPTY } from '../../../proto/wire.js';
import { toName } from '../../bytes.js';
import { spansOf } from '../../mvcc/eval/request-checks.js';
import { isNumbered } from '../../mvcc/format/command-table.js';
import { type Interval, intervalOf, watchSpan } from '../../mvcc/format/key-range.js';
import { type Command, CommandKind } from '../../mvcc/state-machine-types.js';

/** A write with `value` is a put, one with `rangeEnd` a deletion, and one with neither changes the key in another way. */
interface Write {
  readonly key: Uint8Array;
  readonly rangeEnd?: Uint8Array;
  readonly value?: Uint8Array;
}

export interface Effects {
  readonly writes: readonly Write[];
  readonly reads?: readonly Write[];
  /** Whether it may delete the keys of leases. */
  readonly revokes?: boolean;
  /** Whether it may write any key. */
  readonly isUnknown?: boolean;
  readonly changesUsers?: boolean;
}

const writeOfPut = ({ key, value, ignoreValue }: PutRequest): Write => (ignoreValue ? { key } : { key, value });

function writesOfOp({ requestTxn, requestPut, requestDeleteRange, requestAdd }: RequestOp): Write[] {
  if (requestTxn !== undefined) return writesOfTxn(requestTxn);
  if (requestPut !== undefined) return [writeOfPut(requestPut)];
  if (requestDeleteRange !== undefined) return [requestDeleteRange];
  return requestAdd === undefined ? [] : [{ key: requestAdd.key }];
}

const writesOfTxn = ({ success, failure }: TxnRequest): Write[] => [...failure, ...success].flatMap(writesOfOp);

export function effectsOf({ kind, payload }: Pick<Command, 'kind' | 'payload'>): Effects {
  switch (kind) {
    case CommandKind.put:
      return { writes: [writeOfPut(PutRequest.decode(payload))] };
    case CommandKind.deleteRange:
      return { writes: [DeleteRangeRequest.decode(payload)] };
    case CommandKind.txn: {
      const request = TxnRequest.decode(payload);
      return { writes: writesOfTxn(request), reads: spansOf(request) };
    }
    case CommandKind.once: {
      const write = OnceWrite.decode(payload);
      return effectsOf({ kind: write.kind as CommandKind, payload: write.request });
    }
    case CommandKind.txnCommit: {
      const { changes, leases } = TxnOutcome.decode(payload);
      const writes = changes.map(({ key, value, rangeEnd, deleted, went }) =>
        deleted || went ? { key, rangeEnd } : { key, value },
      );
      return { writes, revokes: leases.length > 0 };
    }
    case CommandKind.changeUsers:
      return { writes: [], changesUsers: true };
    case CommandKind.standbyBegin:
    case CommandKind.standbyChanges:
    case CommandKind.standbyLoaded:
    case CommandKind.standbyPromote:
    case CommandKind.standbyRole:
    case CommandKind.standbyDeliver:
      return { writes: [], isUnknown: true };
    default:
      return { writes: [], revokes: isNumbered(kind) || kind === CommandKind.leaseDrop };
  }
}

export function keysOf({ key, rangeEnd = EMPTY }: Write): Interval {
  const span = watchSpan(key, rangeEnd);
  return span === undefined ? { start: '', end: '' } : intervalOf(span);
}

/** The writes of the commands that a rescue has not applied. */
export class SkippedWrites {
  /** The keys that may have been put, each with the last value that the log has for it. */
  readonly puts = new Map<string, Uint8Array | undefined>();
  readonly #deletedKeys = new Set<string>();
  readonly #deletedRanges: Interval[] = [];
  #revokes = false;
  isUnknown = false;
  mayChangeUsers = false;

  add({ writes, revokes = false, isUnknown = false, changesUsers = false }: Effects): void {
    this.mayChangeUsers ||= changesUsers || isUnknown;
    this.#revokes ||= revokes;
    this.isUnknown ||= isUnknown;
    for (const write of writes) {
      const name = toName(write.key);
      if (write.rangeEnd === undefined) this.puts.set(name, write.value ?? this.puts.get(name));
      else if (write.rangeEnd.length === 0) this.#deletedKeys.add(name);
      else this.#deletedRanges.push(keysOf(write));
    }
  }

  mayHaveChanged({ key, lease }: KeyValue): boolean {
    const name = toName(key);
    if (this.isUnknown || this.puts.has(name) || this.#deletedKeys.has(name)) return true;
    return (this.#revokes && lease !== 0n) || this.#deletedRanges.some(({ start, end }) => start <= name && name < end);
  }
}
