// The service of the benchmark. Each ride gets the next driver, so it depends on the previous one.

import { type Client, typed } from '../../src/client/index.js';

export const dispatchOf = (client: Client, group: string) =>
  client.ownership.group(group).service({
    state: { next: typed<number>() },
    stored: { rides: typed<number>() },
    methods: {
      requestRide({ next, rides }, ride: string): number {
        const driver = next.get('driver') ?? 0;
        next.put('driver', driver + 1);
        rides.put(ride, driver);
        return driver;
      },
      driverOf: ({ rides }, ride: string) => rides.get(ride),
    },
  });
