// Conversions between byte arrays, buffers, numbers and map keys. Map keys are latin1 strings, which JavaScript sorts in byte
// order.

interface Latin1 {
  latin1Slice(start?: number, end?: number): string;
}

const { latin1Slice } = Buffer.prototype as unknown as Latin1;

export function toName(bytes: Uint8Array): string {
  return latin1Slice.call(bytes);
}

export function fromName(name: string): Buffer {
  return Buffer.from(name, 'latin1');
}

/** Returns a Buffer view of the bytes, without copying. */
export const asBuffer = (bytes: Uint8Array): Buffer =>
  Buffer.isBuffer(bytes) ? bytes : Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength);

/** Encodes each number as a little-endian double. */
export function encodeDoubles(numbers: readonly number[]): Buffer {
  const out = Buffer.allocUnsafe(8 * numbers.length);
  for (let i = 0; i < numbers.length; i++) out.writeDoubleLE(numbers[i] as number, 8 * i);
  return out;
}

const BYTE_UNITS = ['B', 'KiB', 'MiB', 'GiB', 'TiB'];

export function bytesText(bytes: number): string {
  const unit = Math.min(BYTE_UNITS.length - 1, Math.floor(Math.log2(Math.max(1, bytes)) / 10));
  return `${Number((bytes / 1024 ** unit).toFixed(1))} ${BYTE_UNITS[unit]}`;
}

/** Length of the common prefix of two names, up to `max`. */
export function sharedBy(a: string, b: string, max = a.length): number {
  const most = Math.min(max, b.length);
  let shared = 0;
  while (shared < most && a.charCodeAt(shared) === b.charCodeAt(shared)) shared++;
  return shared;
}
