// Builds gRPC message frames and the HTTP/2 frames that a client sends with them.

import {
  FrameType,
  frame as http2Frame,
  PREFACE,
  Setting,
  settings,
  uint32,
  WINDOW_DEFAULT,
  WINDOW_MAX,
} from '../../src/net/http2/frames.js';
import { type Header, lengthPrefixed, literal } from '../../src/net/http2/hpack.js';

/** Prepends the gRPC prefix: a flag (not compressed) and the message length. */
export function frame(message: Uint8Array): Buffer {
  const framed = Buffer.allocUnsafe(5 + message.length);
  framed[0] = 0;
  framed.writeUInt32BE(message.length, 1);
  framed.set(message, 5);
  return framed;
}

// ---- Hand-written HTTP/2 client frames ----

/**
 * The connection preface and settings: no HPACK dynamic table, a 1 MiB stream window and the maximum connection window.
 */
export const HELLO = Buffer.concat([
  PREFACE,
  http2Frame(
    FrameType.settings,
    0,
    0,
    settings([
      [Setting.headerTableSize, 0],
      [Setting.initialWindowSize, 1024 * 1024],
    ]),
  ),
  http2Frame(FrameType.windowUpdate, 0, 0, uint32(WINDOW_MAX - WINDOW_DEFAULT)),
]);

/** HPACK block of a request's headers. It uses the static table where possible and never adds to the dynamic table. */
export const headerBlock = (authority: string, path: string, ...more: readonly Header[]): Buffer =>
  Buffer.concat([
    Buffer.from([0x83, 0x86, 0x04]), // :method POST, :scheme http, :path
    lengthPrefixed(path),
    Buffer.from([0x01]), // :authority
    lengthPrefixed(authority),
    Buffer.from([0x0f, 0x10]), // content-type
    lengthPrefixed('application/grpc'),
    literal('te', 'trailers'),
    ...more.map(([name, value]) => literal(name, value)),
  ]);
