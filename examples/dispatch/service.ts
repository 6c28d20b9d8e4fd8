// What the leader of a cell does. The library runs these methods one at a time, and commits each call once, with its guard.

import { type Keys, typed } from '../../src/client/index.js';
import { makeDue } from './billing.js';
import { districtOf } from './districts.js';
import { type Assignment, driverKey, GROUP, type Signature } from './keys.js';
import type { Arrival } from './messages.js';
import type { Nearby } from './nearby.js';
import type { Ride } from './rides.js';

/** `onTaken` is called when another cell has assigned a driver first. Only the proof needs the name and the token. */
export const dispatchOf = (city: Keys, dispatcher: string, nearby: Nearby, onTaken: () => void) =>
  city.ownership.group(GROUP).service({
    // A driver can serve any cell, so the drivers' entries are plain keys instead of a cell's `state`.
    stored: { assigned: typed<Assignment>(), finished: typed<Signature>() },
    methods: {
      async assign({ assigned, tx, token }, { id, cell, pickup }: Ride) {
        for (; ; onTaken()) {
          const driver = nearby.take(pickup, districtOf(cell));
          if (driver === undefined) throw new Error('no driver is free');
          if ((await tx.get(driverKey(driver))) !== undefined) continue;
          tx.put(driverKey(driver), id);
          assigned.put(id, { dispatcher, token, driver });
          return driver;
        }
      },
      finish({ finished, tx, token }, arrival: Arrival) {
        tx.delete(driverKey(arrival.driver));
        finished.put(arrival.ride, { dispatcher, token });
        makeDue(tx, districtOf(arrival.cell), arrival);
      },
    },
  });
