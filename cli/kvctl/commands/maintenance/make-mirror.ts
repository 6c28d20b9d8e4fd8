// `make-mirror`: copies keys to another cluster, then applies every later change to it.

import { type Event, EventType } from '../../../../proto/gen/kv.js';
import { KVService, type RequestOpInit } from '../../../../proto/gen/rpc.js';
import { nameOf } from '../../../../src/client/base/bytes.js';
import { PAGE_KEYS_DEFAULT, readPages } from '../../../../src/client/kv/paged-range.js';
import { isBeyondMemoryBudget } from '../../../../src/errors.js';
import type { Context } from '../../context.js';
import { Exit, ExitError, refuse } from '../../exit.js';
import type { Run } from '../../syntax/command-spec.js';
import { keyRange } from '../../syntax/key-range.js';
import { toBytes, write } from '../../text.js';

interface MirrorOptions {
  readonly destCacert: string;
  readonly destCert: string;
  readonly destInsecureTransport: boolean;
  readonly destKey: string;
  readonly destPassword: string;
  readonly destPrefix: string;
  readonly destUser: string;
  readonly maxTxnOps: number;
  readonly noDestPrefix: boolean;
  readonly prefix: string;
  readonly rev: number;
}

const REPORT_INTERVAL_MS = 30_000;

/**
 * Splits events into transactions: one per revision, and more where a revision has over `opsMax` events. A transaction
 * cannot name a key twice, so only a key's last event in its revision is kept.
 */
export function groupByRevision(events: readonly Event[], opsMax: number): Event[][] {
  const groups: Event[][] = [];
  const lasts = new Map(
    events.map((event) => [`${event.kv?.modRevision}/${nameOf(event.kv?.key ?? Buffer.of())}`, event]),
  );
  for (const event of lasts.values()) {
    const last = groups.at(-1);
    const fits = last !== undefined && last.length < opsMax && last[0]?.kv?.modRevision === event.kv?.modRevision;
    if (fits) last.push(event);
    else groups.push([event]);
  }
  return groups;
}

class Mirror {
  /** Keys written or deleted at the destination so far. */
  changes = 0;
  readonly #source: Context;
  readonly #destination: Context;
  readonly #options: MirrorOptions;

  constructor(source: Context, destination: Context, options: MirrorOptions) {
    this.#source = source;
    this.#destination = destination;
    this.#options = options;
  }

  #destinationKey(key: Uint8Array): Uint8Array {
    const { prefix, destPrefix, noDestPrefix } = this.#options;
    if (destPrefix === '' && !noDestPrefix) return key;
    return Buffer.concat([toBytes(destPrefix), key.subarray(prefix.length)]);
  }

  /** Fails if the destination is unreachable or refuses the login. Otherwise that would go unnoticed until the first change. */
  async checkDestination(): Promise<void> {
    try {
      // An empty transaction changes nothing, and needs a login but no permission.
      await this.#destination.ask(KVService.txn, {}, 'read');
    } catch (error) {
      if (!(error instanceof ExitError)) throw error;
      throw new ExitError(error.exit, AT_DESTINATION.text(error.message), { cause: error });
    }
  }

  /** Copies the keys as they are at one revision, and returns that revision. */
  async copyKeys(): Promise<number> {
    const { key, rangeEnd } = keyRange(this.#options.prefix, undefined, { prefix: true, fromKey: false });
    const pages = readPages({ key, limit: PAGE_KEYS_DEFAULT, revision: 0 }, (page) =>
      this.#source.ask(KVService.range, { ...page, rangeEnd }, 'read').catch((error: Error) => {
        throw isBeyondMemoryBudget(error.cause) ? error.cause : error;
      }),
    );
    let revision = 0;
    for await (const { header, kvs } of pages) {
      revision ||= header?.revision ?? 0;
      for (const kv of kvs) {
        const request = { key: this.#destinationKey(kv.key), value: kv.value };
        await this.#destination.ask(KVService.put, request, 'write', AT_DESTINATION);
        this.changes++;
      }
    }
    return revision;
  }

  /**
   * Applies every change of the source from `startRevision` on to the destination. Returns only if the source ends the
   * watch.
   */
  async follow(startRevision: number): Promise<void> {
    const client = await this.#source.client();
    for await (const { events } of client.watch.prefix(toBytes(this.#options.prefix), { startRevision })) {
      for (const group of groupByRevision(events, this.#options.maxTxnOps)) {
        const success = group.flatMap(({ type, kv }): RequestOpInit[] => {
          if (kv === undefined) return [];
          const key = this.#destinationKey(kv.key);
          return [type === EventType.PUT ? { requestPut: { key, value: kv.value } } : { requestDeleteRange: { key } }];
        });
        await this.#destination.ask(KVService.txn, { success }, 'write', AT_DESTINATION);
        this.changes += success.length;
      }
    }
  }
}

const AT_DESTINATION = { text: (reason: string): string => `destination: ${reason}` };

export const makeMirror: Run = async (context, [endpoint = '']) => {
  const options = context.options<MirrorOptions>();
  if (options.noDestPrefix && options.destPrefix !== '')
    refuse('--dest-prefix and --no-dest-prefix are mutually exclusive: give one');
  if (context.isGiven('dest-prefix') && options.destPrefix === '' && options.prefix !== '' && !options.noDestPrefix)
    refuse('--dest-prefix is empty and would be ignored: leave it out, or remove the prefix with --no-dest-prefix');
  if (options.maxTxnOps < 1) refuse('--max-txn-ops must be 1 or more');
  if (options.destUser === '' && options.destPassword !== '') refuse('--dest-password needs --dest-user');
  // None of the source's credentials may reach the destination.
  const destination = context.forCluster({
    endpoints: [endpoint],
    discoverySrv: '',
    authJwtToken: '',
    user: options.destUser,
    password: options.destPassword,
    cacert: options.destCacert,
    cert: options.destCert,
    key: options.destKey,
    insecureTransport: options.destInsecureTransport,
    insecureSkipTlsVerify: false,
  });
  const mirror = new Mirror(context, destination, options);
  const report = setInterval(() => write(`${mirror.changes}\n`), REPORT_INTERVAL_MS);
  try {
    await mirror.checkDestination();
    // Revision 1 is the empty store, so --rev=1 asks for everything, which a copy provides even after a compaction.
    const startRevision = options.rev > 1 ? options.rev : (await mirror.copyKeys()) + 1;
    await context.whileWatching(mirror.follow(startRevision));
  } catch (error) {
    throw error instanceof ExitError ? error : new ExitError(Exit.error, await context.reason(error));
  } finally {
    clearInterval(report);
  }
  throw new ExitError(Exit.error, 'the source cluster ended the watch');
};
