// How the cluster treats each command kind. A kind without a complete row does not compile. Replicas consult the first
// three columns when they apply an entry, so changing them for a released kind makes replicas diverge.

import { CommandKind } from '../state-machine-types.js';

type Row = readonly [
  /**
   * A `write` takes a revision, and waits for a prepared transaction. `bulk` is a client's key write, over which all
   * other commands have priority. `unnumbered` is ordered with the writes, but needs no revision (H3).
   */
  order: 'bulk' | 'write' | 'unnumbered' | 'none',
  /** What apply checks: the auth revision that the command was authorized under (U6), or its caller's role (U5). */
  auth: 'fence' | 'root' | 'none',
  /** A standby refuses every command that could make it differ from its source. */
  standby: 'refuses' | 'applies',
  /** Whether a full leader rejects the command when a node without a replica submits it. */
  quota: 'grows' | 'payload' | 'exempt',
  /**
   * The oldest data format whose release can apply the command. Otherwise, what `kvctl downgrade-data` does with an
   * unapplied one: it may `blank` a command that only maintains records that the downgrade removes.
   */
  downgrade: 2 | 4 | 'blank' | 'refuse',
];

// biome-ignore format: the columns are aligned
const COMMANDS: Readonly<Record<keyof typeof CommandKind, Row>> = {
  put:                      ['bulk',       'fence', 'refuses', 'grows',   2],
  deleteRange:              ['bulk',       'fence', 'refuses', 'exempt',  2],
  txn:                      ['bulk',       'fence', 'refuses', 'payload', 2],
  compact:                  ['none',       'root',  'refuses', 'exempt',  2],
  leaseGrant:               ['none',       'fence', 'refuses', 'grows',   2],
  leaseRevoke:              ['write',      'fence', 'refuses', 'exempt',  2],
  alarm:                    ['none',       'root',  'applies', 'exempt',  2],
  publishMember:            ['none',       'none',  'applies', 'exempt',  2],
  leaseExpire:              ['write',      'none',  'refuses', 'exempt',  2],
  raiseBound:               ['none',       'none',  'applies', 'exempt',  2],
  changeMember:             ['none',       'root',  'applies', 'exempt',  2],
  place:                    ['none',       'root',  'applies', 'exempt',  2],
  // A standby still refuses some of these: see `isRefusedByStandby`.
  route:                    ['unnumbered', 'root',  'applies', 'exempt',  2],
  once:                     ['bulk',       'fence', 'refuses', 'payload', 2],
  expireIdempotencyRecords: ['none',       'none',  'applies', 'exempt',  2],
  leaseRegister:            ['none',       'none',  'applies', 'exempt',  2],
  leaseRevoking:            ['none',       'none',  'refuses', 'exempt',  2],
  leaseForget:              ['write',      'none',  'refuses', 'exempt',  2],
  leaseStub:                ['none',       'none',  'applies', 'exempt',  2],
  leaseCut:                 ['write',      'none',  'refuses', 'exempt',  2],
  leaseExpireLives:  ['write',      'none',  'refuses', 'exempt',  2],
  leaseDrop:                ['none',       'none',  'refuses', 'exempt',  2],
  leaseDeleteKeys:          ['write',      'none',  'refuses', 'exempt',  'refuse'],
  leaseGrantExact:          ['none',       'fence', 'refuses', 'grows',   2],
  leaseGrantOwned:          ['none',       'fence', 'refuses', 'grows',   'refuse'],
  leaseRevokeChecked:       ['write',      'fence', 'refuses', 'exempt',  'refuse'],
  changeUsers:              ['none',       'root',  'refuses', 'exempt',  4],
  changeLimits:             ['none',       'root',  'refuses', 'exempt',  4],
  raiseFence:               ['none',       'none',  'applies', 'exempt',  'refuse'],
  // A write, so that its permission check waits for a prepared transaction, which may attach another key (U7).
  leaseCloseStub:           ['write',      'fence', 'refuses', 'exempt',  'refuse'],
  leaseRaiseVersion:        ['none',       'none',  'applies', 'exempt',  'refuse'],
  leaseReopenStub:          ['none',       'none',  'applies', 'exempt',  'refuse'],
  txnPrepare:               ['none',       'none',  'refuses', 'exempt',  2],
  txnDecide:                ['none',       'none',  'applies', 'exempt',  2],
  txnCommit:                ['none',       'none',  'applies', 'exempt',  2],
  txnAbort:                 ['none',       'none',  'applies', 'exempt',  2],
  txnForget:                ['none',       'none',  'applies', 'exempt',  2],
  txnPrepareStaged:         ['none',       'none',  'refuses', 'exempt',  'refuse'],
  txnStage:                 ['none',       'none',  'applies', 'exempt',  'refuse'],
  standbyBegin:             ['none',       'none',  'applies', 'exempt',  'refuse'],
  standbyChanges:           ['none',       'none',  'applies', 'exempt',  'refuse'],
  standbyLoaded:            ['none',       'none',  'applies', 'exempt',  'refuse'],
  standbyPromote:           ['none',       'none',  'applies', 'exempt',  'refuse'],
  standbyRole:              ['none',       'none',  'applies', 'exempt',  'refuse'],
  standbyStage:             ['none',       'none',  'applies', 'exempt',  'refuse'],
  standbyDeliver:           ['none',       'none',  'applies', 'exempt',  'refuse'],
  recordTime:               ['none',       'none',  'applies', 'exempt',  'blank'],
  leaseCheckpoint:          ['none',       'none',  'applies', 'exempt',  'blank'],
  raiseClusterVersion:      ['none',       'root',  'applies', 'exempt',  'refuse'],
};

const ROWS = new Array<Row | undefined>(256).fill(undefined);
for (const [name, row] of Object.entries(COMMANDS)) ROWS[CommandKind[name as keyof typeof CommandKind]] = row;

// These take any number, because a kind may come from a peer or from the log of a later release.
export const isKnownKind = (kind: number): boolean => ROWS[kind] !== undefined;
export const isBulkKind = (kind: number): boolean => ROWS[kind]?.[0] === 'bulk';
export const isNumbered = (kind: number): boolean => isBulkKind(kind) || ROWS[kind]?.[0] === 'write';
export const isOrdered = (kind: number): boolean => (ROWS[kind]?.[0] ?? 'none') !== 'none';
export const isFenced = (kind: number): boolean => ROWS[kind]?.[1] === 'fence';
export const isAdministrative = (kind: number): boolean => ROWS[kind]?.[1] === 'root';
export const standbyRefuses = (kind: number): boolean => ROWS[kind]?.[2] === 'refuses';
export const quotaOf = (kind: number): Row[3] => ROWS[kind]?.[3] ?? 'exempt';
export const downgradeOf = (kind: number): Row[4] => ROWS[kind]?.[4] ?? 'refuse';
