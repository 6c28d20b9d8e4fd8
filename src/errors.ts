// The entry point for errors. Every RpcError comes from a table in errors/, which fixes its gRPC code, its message and whether
// it is retryable. This file adds the errors that stop a process, and helpers for error messages.

import { isFailedRead } from './errors/failed-reads.js';
import { Code, RpcError } from './errors/rpc-error.js';
import { isErrorLike } from './value-kinds.js';

export { clientErrors } from './errors/client.js';
export {
  afterEffect,
  CODE_NAMES,
  copyError,
  decodeError,
  type ErrorKind,
  recognise,
} from './errors/rpc-error.js';
export { errors, isOverloaded, isQuotaFull } from './errors/server.js';
export { Code, RpcError };

/** The reason with which peers reject a removed member. The text is etcd's, and members match on it. */
export const REMOVED = 'the member has been permanently removed from the cluster';

/** This member was removed from the cluster. It stops and can never rejoin with the same ID. */
export class RemovedError extends Error {
  override readonly name = 'RemovedError';

  constructor(member: string, dataDir: string) {
    super(
      `${REMOVED}: member ${member} cannot rejoin with this ID. To add this node to the cluster again, remove ${dataDir}, run "kvctl member add NAME --peer-urls=URL", and start it with --initial-cluster-state existing. A node with --join only needs the directory removed and a restart`,
    );
  }
}

/** The parts of an error that are sent to a client or a peer. */
export interface ErrorStatus {
  readonly code: Code;
  readonly message: string;
  readonly retryAfterMs?: number | undefined;
}

/** The message of any thrown value. */
export const messageOf = (error: unknown): string => (isErrorLike(error) ? error.message : String(error));

/**
 * Converts any thrown value to the status for the response. Damaged or unreadable data of this member is Unavailable, so
 * that clients repeat a read at another member. Anything else but an RpcError gets the code Unknown.
 */
export function statusOfError(error: unknown): ErrorStatus {
  if (!(error instanceof RpcError)) {
    const isMemberDamaged = error instanceof CorruptionError && error.remedy === DAMAGE_REMEDY;
    const code = isMemberDamaged || isFailedRead(error) ? Code.unavailable : Code.unknown;
    return { code, message: truncated(messageOf(error)) };
  }
  const message = truncated(error.message);
  return message === error.message ? error : { code: error.code, message, retryAfterMs: error.retryAfterMs };
}

/** Percent-encoded, a message of this length still fits the 8 KiB of trailers that gRPC clients accept by default. */
const MESSAGE_BYTES_MAX = 2_000;
const MESSAGE_END_BYTES = 900;

/** Shortens a long error message for the wire. The middle is dropped, because the reason precedes or follows any echoed input. */
export function truncated(message: string): string {
  if (3 * message.length <= MESSAGE_BYTES_MAX) return message;
  const bytes = new TextEncoder().encode(message);
  if (bytes.length <= MESSAGE_BYTES_MAX) return message;
  const characterAt = (at: number): number => (((bytes[at] as number) & 0xc0) === 0x80 ? characterAt(at - 1) : at);
  const [end, start] = [characterAt(MESSAGE_END_BYTES), characterAt(bytes.length - MESSAGE_END_BYTES)];
  const text = (part: Uint8Array): string => new TextDecoder().decode(part);
  return `${text(bytes.subarray(0, end))}[... ${start - end} bytes omitted ...]${text(bytes.subarray(start))}`;
}

/** The names of a program's flags or options for the trusted CAs (`ca`) and for its own certificate and key (`own`). */
export interface TlsNames {
  readonly ca: string;
  readonly own: string;
}

/** Node's messages for failed TLS handshakes, each with an explanation in which "it" is the server. */
const TLS_EXPLANATIONS: readonly (readonly [RegExp, (names: TlsNames, detail: string) => string])[] = [
  [/certificate has expired/, () => 'its certificate has expired: it needs a new one'],
  [/certificate is not yet valid/, () => 'its certificate is not valid yet: check the clocks of both machines'],
  [
    /self.signed certificate in|unable to (?:get|verify)/,
    ({ ca }) =>
      `its certificate is signed by a CA that is not trusted here: give the certificate of that CA with ${ca}`,
  ],
  [/self.signed certificate/, ({ ca }) => `its certificate is self-signed: to trust it, pass it with ${ca}`],
  [
    /does not match certificate's altnames: (.*?)[: ]*$/m,
    (_, detail) => `its certificate does not match the requested host name: ${detail}`,
  ],
  [/alert certificate expired/, ({ own }) => `it says that the certificate in ${own} has expired: get a new one`],
  [/alert unknown ca/, ({ own }) => `it does not trust the CA that signed the certificate in ${own}`],
  // Go servers send "bad certificate" for a missing client certificate too.
  [
    /alert (?:bad certificate|certificate required|handshake failure|certificate unknown|certificate revoked)/,
    ({ own }) => `it requires a valid client certificate: pass one with ${own}`,
  ],
  [/alert no application protocol/, () => 'it serves another protocol: check the port, which may be a peer port'],
  [/alert protocol version|unsupported protocol/, () => 'it supports none of the offered TLS versions'],
  [
    /wrong version number|packet length too long/,
    () => 'it does not use TLS: prefix the address with http://, or check the port',
  ],
];

/** Explains a TLS error message. Returns undefined if `text` is not a known TLS error. */
export function explainTlsError(text: string, names: TlsNames): string | undefined {
  for (const [pattern, meaning] of TLS_EXPLANATIONS) {
    const match = pattern.exec(text);
    if (match !== null) return meaning(names, match[1] ?? '');
  }
  return undefined;
}

/** An invariant does not hold. The node stops with this reason rather than serve requests from an invalid state. */
export class InvariantViolation extends Error {
  override readonly name = 'InvariantViolation';
}

/** Throws InvariantViolation with `message` unless `condition` holds. */
export function invariant(condition: boolean, message: string): asserts condition {
  if (!condition) throw new InvariantViolation(message);
}

/**
 * The advice to the operator of a member with corrupt data. A member whose data was deleted has lost the entries that it
 * acknowledged, so it must rejoin with a new ID.
 */
export const DAMAGE_REMEDY =
  'Nothing was served from it. If the other members have a quorum, replace this one: run "kvctl member remove" and "kvctl member add", then start it with an empty data directory. Otherwise start an intact member with --force-new-cluster. If there is none, restore a backup: "kvctl snapshot restore" or "kvctl backup restore".';

/**
 * Stored data is corrupt. `offset` is the byte position in `file`, or -1 if it is unknown. `remedy` tells the operator what
 * to do.
 */
export class CorruptionError extends Error {
  override readonly name = 'CorruptionError';
  readonly file: string;
  readonly offset: number;
  readonly remedy: string;

  constructor(file: string, offset: number, what: string, remedy: string) {
    super(`${file}${offset >= 0 ? ` at offset ${offset}` : ''}: ${what}. ${remedy}`);
    this.file = file;
    this.offset = offset;
    this.remedy = remedy;
  }
}

/** The configuration or the command line is wrong; the message is one line that says what to do. */
export class ConfigError extends Error {
  override readonly name = 'ConfigError';
}

/** Whether a member refused a request because the response can never fit its memory budget. */
export const isBeyondMemoryBudget = (error: unknown): boolean =>
  error instanceof RpcError &&
  error.code === Code.resourceExhausted &&
  error.message.includes("needs more than the member's memory budget");
