// The service of the getting-started guide.

import { typed } from 'hexkeep-client';

export const cityOf = (client) =>
  client.ownership.group('city').service({
    state: { isFree: typed() },
    methods: {
      addDriver({ isFree }, driver) {
        if (!isFree.has(driver)) isFree.put(driver, true);
      },
      requestRide({ isFree }) {
        const [driver] = [...isFree.entries()].find(([, free]) => free) ?? [];
        if (driver) isFree.put(driver, false);
        return driver ?? 'no driver';
      },
    },
  });
