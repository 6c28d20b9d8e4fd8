// Lets `advanceTime` of an embedded cluster in this process see what waits in a service. It reads the store instead of the worker's
// memory, so it also sees a send that no watch has delivered yet, and a lane that is changing its owner.

import type { LinkedService, WaitingWork } from '../../../../runtime/test-links.js';
import { whenAborted } from '../../../base/cancellation.js';
import type { GroupAccess } from '../../ownership/context.js';
import { LANES } from '../../ownership/lanes.js';
import { folder, textAfter, utf8 } from '../../shared/reader.js';
import { laneKeysOf } from '../stored/keys.js';

const KEYS_PER_PAGE = 16;
const TIMEOUT_MS = 5_000;

interface Page {
  readonly prefix: string;
  readonly isDue: boolean;
  /** The first key, unless the page begins with the folder. */
  readonly from?: string;
}

/** The link lasts until `signal` aborts. With any other cluster, this does nothing. */
export function linkToTestCluster({ connection, kv, layout }: GroupAccess, signal: AbortSignal): void {
  const services = connection.environment.testLink?.services;
  if (services === undefined || signal.aborted) return;
  const folders = LANES.map((lane) => laneKeysOf(layout, lane)).flatMap(({ due, sends }): Page[] => [
    { prefix: due, isDue: true },
    { prefix: sends, isDue: false },
  ]);
  const service: LinkedService = {
    async waiting(wanted, stuck) {
      const work: WaitingWork[] = [];
      let revision = wanted;
      for (let pages = folders; pages.length > 0;) {
        const reads = pages.map(({ prefix, from = prefix }) => ({
          requestRange: {
            ...folder(prefix, { keysOnly: true, limit: KEYS_PER_PAGE }),
            key: Buffer.from(from),
            revision,
          },
        }));
        const txn = kv.txn().do(...reads);
        const { responses, header } = await txn.commit({ signal, timeoutMs: TIMEOUT_MS });
        revision ||= header?.revision ?? 0;
        pages = pages.flatMap(({ prefix, isDue }, i): Page[] => {
          const { kvs = [], more = false } = responses[i]?.responseRange ?? {};
          let from = prefix;
          const found = kvs.map(({ key }): WaitingWork => {
            const [first = '', second = ''] = textAfter(prefix, key).split('/');
            // All sends of a cell are passed at once, because "0" follows "/".
            from = isDue ? `${utf8(key)}\0` : `${prefix}${first}0`;
            const cell = layout.prefix(isDue ? second : first).slice(0, -1);
            return { key: utf8(key), cell, dueMs: isDue ? Number.parseInt(first, 10) || 0 : 0 };
          });
          work.push(...found);
          // The work of stuck cells must not hide that of the others in their lane.
          return more && found.every(({ cell }) => stuck.has(cell)) ? [{ prefix, isDue, from }] : [];
        });
      }
      return { revision, work };
    },
  };
  services.add(service);
  whenAborted(signal, () => services.delete(service));
}
