// The service of the getting-started guide.

import { typed } from 'hexkeep-client';

export const cityOf = (client) =>
  client.ownership.group('city').service({
    state: { free: typed() },
    methods: {
      addDriver: ({ free }, driver) => free.put(driver, driver),
      requestRide({ free }) {
        const [driver] = free.values();
        if (driver) free.delete(driver);
        return driver ?? 'no driver';
      },
    },
  });
