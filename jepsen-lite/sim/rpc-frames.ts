// The frames that replace HTTP/2 between simulated clients and nodes.

export const Kind = {
  /** Client to node: starts a unary call, with its path, remaining time and request. */
  unary: 0,
  /** Client to node: opens a stream, with its path and whether it requires a leader. */
  stream: 1,
  /** Either direction: a stream message. */
  message: 2,
  /** Client to node: no more requests follow. */
  halfClose: 3,
  cancel: 4,
  pause: 5,
  resume: 6,
  /** Node to client: the response of a unary call, or the successful end of a stream. */
  end: 7,
  /** Node to client: an error code and message. */
  error: 8,
} as const;
export type Kind = (typeof Kind)[keyof typeof Kind];

export interface RpcFrame {
  readonly kind: Kind;
  readonly call: number;
  /** Path with metadata, or the text of an error. */
  readonly text: string;
  /**
   * Depending on `kind`: the remaining time in ms (NaN for no deadline), an error code, or 1 for "requires a leader".
   */
  readonly number: number;
  readonly body: Uint8Array;
}

/** Appends the metadata to the path as a URL query string. */
export function withMetadata(path: string, metadata: Readonly<Record<string, string>>): string {
  const query = new URLSearchParams(metadata).toString();
  return query === '' ? path : `${path}?${query}`;
}

export function splitMetadata(text: string): [path: string, metadata: ReadonlyMap<string, string>] {
  const [path = '', query = ''] = text.split('?');
  return [path, new Map(new URLSearchParams(query))];
}

const HEAD_BYTES = 1 + 4 + 8 + 2;
const NOTHING = new Uint8Array(0);

export function encodeFrame(kind: Kind, call: number, text = '', number = 0, body: Uint8Array = NOTHING): Buffer {
  const words = Buffer.from(text, 'utf8');
  const out = Buffer.alloc(HEAD_BYTES + words.length + body.length);
  out[0] = kind;
  out.writeUInt32BE(call, 1);
  out.writeDoubleBE(number, 5);
  out.writeUInt16BE(words.length, 13);
  out.set(words, HEAD_BYTES);
  out.set(body, HEAD_BYTES + words.length);
  return out;
}

export function decodeFrame(bytes: Uint8Array): RpcFrame {
  const frame = Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength);
  const end = HEAD_BYTES + frame.readUInt16BE(13);
  return {
    kind: frame[0] as Kind,
    call: frame.readUInt32BE(1),
    number: frame.readDoubleBE(5),
    text: frame.toString('utf8', HEAD_BYTES, end),
    body: frame.subarray(end),
  };
}
