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
];

// biome-ignore format: the columns are aligned
const COMMANDS: Readonly<Record<keyof typeof CommandKind, Row>> = {
  put:                      ['bulk',       'fence', 'refuses', 'grows'],
  deleteRange:              ['bulk',       'fence', 'refuses', 'exempt'],
  txn:                      ['bulk',       'fence', 'refuses', 'payload'],
  compact:                  ['none',       'root',  'refuses', 'exempt'],
  leaseGrant:               ['none',       'fence', 'refuses', 'grows'],
  leaseRevoke:              ['write',      'fence', 'refuses', 'exempt'],
  alarm:                    ['none',       'root',  'applies', 'exempt'],
  publishMember:            ['none',       'none',  'applies', 'exempt'],
  leaseExpire:              ['write',      'none',  'refuses', 'exempt'],
  raiseBound:               ['none',       'none',  'applies', 'exempt'],
  changeMember:             ['none',       'root',  'applies', 'exempt'],
  place:                    ['none',       'root',  'applies', 'exempt'],
  // A standby still refuses some of these: see `isRefusedByStandby`.
  route:                    ['unnumbered', 'root',  'applies', 'exempt'],
  once:                     ['bulk',       'fence', 'refuses', 'payload'],
  expireIdempotencyRecords: ['none',       'none',  'applies', 'exempt'],
  leaseRegister:            ['none',       'none',  'applies', 'exempt'],
  leaseRevoking:            ['none',       'none',  'refuses', 'exempt'],
  leaseForget:              ['write',      'none',  'refuses', 'exempt'],
  leaseStub:                ['none',       'none',  'applies', 'exempt'],
  leaseCut:                 ['write',      'none',  'refuses', 'exempt'],
  leaseExpireLives:         ['write',      'none',  'refuses', 'exempt'],
  leaseDrop:                ['none',       'none',  'refuses', 'exempt'],
  leaseDeleteKeys:          ['write',      'none',  'refuses', 'exempt'],
  leaseGrantExact:          ['none',       'fence', 'refuses', 'grows'],
  leaseGrantOwned:          ['none',       'fence', 'refuses', 'grows'],
  leaseRevokeChecked:       ['write',      'fence', 'refuses', 'exempt'],
  changeUsers:              ['none',       'root',  'refuses', 'exempt'],
  changeLimits:             ['none',       'root',  'refuses', 'exempt'],
  raiseFence:               ['none',       'none',  'applies', 'exempt'],
  // A write, so that its permission check waits for a prepared transaction, which may attach another key (U7).
  leaseCloseStub:           ['write',      'fence', 'refuses', 'exempt'],
  leaseRaiseVersion:        ['none',       'none',  'applies', 'exempt'],
  leaseReopenStub:          ['none',       'none',  'applies', 'exempt'],
  txnPrepare:               ['none',       'none',  'refuses', 'exempt'],
  txnDecide:                ['none',       'none',  'applies', 'exempt'],
  txnCommit:                ['none',       'none',  'applies', 'exempt'],
  txnAbort:                 ['none',       'none',  'applies', 'exempt'],
  txnForget:                ['none',       'none',  'applies', 'exempt'],
  txnPrepareStaged:         ['none',       'none',  'refuses', 'exempt'],
  txnStage:                 ['none',       'none',  'applies', 'exempt'],
  standbyBegin:             ['none',       'none',  'applies', 'exempt'],
  standbyChanges:           ['none',       'none',  'applies', 'exempt'],
  standbyLoaded:            ['none',       'none',  'applies', 'exempt'],
  standbyPromote:           ['none',       'none',  'applies', 'exempt'],
  standbyRole:              ['none',       'none',  'applies', 'exempt'],
  standbyStage:             ['none',       'none',  'applies', 'exempt'],
  standbyDeliver:           ['none',       'none',  'applies', 'exempt'],
  recordTime:               ['none',       'none',  'applies', 'exempt'],
  leaseCheckpoint:          ['none',       'none',  'applies', 'exempt'],
  raiseClusterVersion:      ['none',       'root',  'applies', 'exempt'],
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
