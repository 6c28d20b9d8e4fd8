// The names of errors in the peer protocol. A member identifies a peer's error by its text, so the errors that members
// act on are sent under a fixed name instead of their message. Release 0.6.0 uses the same names. [compat:peer]

import { decodeError, type ErrorKind, errors, type RpcError } from '../../errors.js';

const NAMES: readonly (readonly [ErrorKind, string])[] = [
  [errors.unnumbered, 'hexkeep: that write came without its revision'],
  [errors.replicaGone, 'hexkeep: this member holds no copy of the partition: ask again'],
  [errors.rangeCursorGone, 'hexkeep: the rest of that answer is gone: read again'],
  [errors.misrouted, 'hexkeep: by the routing rules those keys lie elsewhere'],
  [
    errors.keysMoving,
    'hexkeep: keys are moving between partitions already: wait until they have, which "kvctl routing list" shows',
  ],
  [errors.leaseChanged, 'hexkeep: keys were attached to the lease while it was checked; retry'],
  [errors.notLeaderOfTerm, 'peer: not the leader of that term'],
  [errors.connectionLost, 'peer: connection lost'],
];

const nameByMessage = new Map(NAMES.map(([kind, name]) => [kind().message, name]));
const messageByName = new Map([...nameByMessage].map(([message, name]) => [name, message]));

/** The text under which an error with this message is sent to a peer. */
export const peerErrorName = (message: string): string => nameByMessage.get(message) ?? message;

/** Recreates an error that a peer sent. */
export const decodePeerError = (code: number, name: string, afterMs?: number): RpcError =>
  decodeError(code, messageByName.get(name) ?? name, afterMs);
