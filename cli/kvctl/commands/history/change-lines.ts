// The JSON lines of `kvctl changes`.

import { isUtf8 } from 'node:buffer';
import { type Event, EventType, KeyValue } from '../../../../proto/gen/kv.js';

/** One field with the bytes as text, or in base64 if they are not UTF-8. */
export function textField(name: string, bytes: Uint8Array): Record<string, string> {
  const buffer = Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength);
  return isUtf8(buffer) ? { [name]: buffer.toString() } : { [`${name}_base64`]: buffer.toString('base64') };
}

export const leaseText = (lease: bigint): string => lease.toString(16).padStart(lease < 0n ? 0 : 16, '0');

/** `events` must end with a complete revision. */
export function* linesOf(events: readonly Pick<Event, 'type' | 'kv'>[]): Generator<object> {
  for (const [i, { type, kv = KeyValue.empty() }] of events.entries()) {
    const { modRevision: revision, createRevision, version, lease } = kv;
    const resume = events[i + 1]?.kv?.modRevision === revision ? revision : revision + 1;
    const key = textField('key', kv.key);
    if (type === EventType.DELETE) {
      yield { revision, type: 'delete', ...key, resume };
      continue;
    }
    const leased = lease === 0n ? {} : { lease: leaseText(lease) };
    const value = textField('value', kv.value);
    yield { revision, type: 'put', ...key, ...value, create_revision: createRevision, version, ...leased, resume };
  }
}
