// Lets `advanceTime` of an embedded cluster in this process see what waits in a service. It reads the store instead of the worker's
// memory, so it also sees a send that no watch has delivered yet, and a lane that is changing its owner.

import type { LinkedService, WaitingWork } from '../../../../runtime/test-links.js';
import { whenAborted } from '../../../base/cancellation.js';
import type { GroupAccess } from '../../ownership/context.js';
import { LANES } from '../../ownership/lanes.js';
import { folder, textAfter, utf8 } from '../../shared/reader.js';
import { laneKeysOf } from '../stored/keys.js';

/** The work of a few stuck cells must not hide that of the others in their lane. */
const KEYS_PER_FOLDER = 16;
const TIMEOUT_MS = 5_000;

/** The link lasts until `signal` aborts. With any other cluster, this does nothing. */
export function linkToTestCluster({ connection, kv, layout }: GroupAccess, signal: AbortSignal): void {
  const services = connection.environment.testLink?.services;
  if (services === undefined || signal.aborted) return;
  const folders = LANES.map((lane) => laneKeysOf(layout, lane)).flatMap(({ due, sends }) => [
    { prefix: due, isDue: true },
    { prefix: sends, isDue: false },
  ]);
  const service: LinkedService = {
    async waiting(revision) {
      const reads = folders.map(({ prefix }) => ({
        requestRange: { ...folder(prefix, { keysOnly: true, limit: KEYS_PER_FOLDER }), revision },
      }));
      const txn = kv.txn().do(...reads);
      const { responses, header } = await txn.commit({ signal, timeoutMs: TIMEOUT_MS });
      const work = folders.flatMap(({ prefix, isDue }, i) =>
        (responses[i]?.responseRange?.kvs ?? []).map(({ key }): WaitingWork => {
          const [first, second] = textAfter(prefix, key).split('/');
          const cell = layout.prefix((isDue ? second : first) ?? '').slice(0, -1);
          return { key: utf8(key), cell, dueMs: isDue ? Number.parseInt(first ?? '', 10) || 0 : 0 };
        }),
      );
      return { revision: revision || (header?.revision ?? 0), work };
    },
  };
  services.add(service);
  whenAborted(signal, () => services.delete(service));
}
