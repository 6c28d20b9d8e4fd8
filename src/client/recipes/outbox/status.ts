// Reads the state of an outbox, for the library, kvctl and the dashboard.

import { AGE_KEYS, ageMsOf, folder, type Reader, readNamed, textAfter } from '../shared/reader.js';

export const MESSAGES = 'messages';
/** The lock that the consumer holds. */
export const CONSUMER = 'consumer';

export interface OutboxStatus {
  /** The messages that are not acknowledged yet. */
  readonly messages: number;
  /** The age of the oldest message; 0 if there is none. Undefined if unknown, as with etcd. */
  readonly lagMs: number | undefined;
  /** The consumer, and those that wait to replace it. */
  readonly consumers: number;
  /** The ID of the oldest of the first messages. A consumer that keeps failing is normally stuck at it. */
  readonly oldest: string | undefined;
}

export async function readOutbox(reader: Reader, name: string): Promise<OutboxStatus> {
  const prefix = `${name}/${MESSAGES}/`;
  const { messages, consumers } = await readNamed(reader, {
    messages: folder(prefix, { limit: AGE_KEYS, keysOnly: true }),
    consumers: folder(`${name}/${CONSUMER}/`, { countOnly: true }),
  });
  const [oldest] = messages.kvs.toSorted((a, b) => a.createRevision - b.createRevision);
  return {
    messages: messages.count,
    lagMs: await ageMsOf(reader, messages.kvs),
    consumers: consumers.count,
    oldest: oldest && textAfter(prefix, oldest.key),
  };
}
