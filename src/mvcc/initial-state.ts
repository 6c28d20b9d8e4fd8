// The initial state of a Raft group that is created while the cluster is running.

import type { RoutingTable } from '../../proto/gen/routing.js';
import type { ConfState } from '../raft/raft-types.js';
import type { StateBatch } from '../storage/storage-types.js';
import { putConf } from './format/state-records.js';
import { putFirstTable } from './tables/routing-record.js';

/** Returns the initial state's records. The same arguments give the same records on every member. */
export function initialStateRecords(conf: ConfState, routing: RoutingTable | undefined): [Uint8Array, Uint8Array][] {
  const records: [Uint8Array, Uint8Array][] = [];
  const batch: StateBatch = {
    put: (key, value) => void records.push([key, value]),
    del: () => {},
    get length() {
      return records.length;
    },
  };
  putConf(batch, conf);
  putFirstTable(batch, routing);
  return records;
}
