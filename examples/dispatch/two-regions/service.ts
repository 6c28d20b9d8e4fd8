// The cell service of one region. Its calls travel through the region's own cluster.

import type { RegionalClient } from '../../../src/client/index.js';
import { type Assignment, assignedOf, groupOf } from './keys.js';

/** Only a dispatcher needs `fare`. */
export const dispatchOf = (local: Pick<RegionalClient['local'], 'name' | 'ownership'>, fare = (): number => 0) =>
  local.ownership.group(groupOf(local.name)).service({
    methods: {
      assign({ tx }, ride: string) {
        tx.put(assignedOf(local.name) + ride, JSON.stringify({ ride, fare: fare() } satisfies Assignment));
      },
    },
  });
