// A process of the city that makes the calls of a share of the drivers and riders.

import { cityOf } from '../../../examples/dispatch/city-service.js';
import { Client } from '../../../src/client/index.js';
import { Drivers } from './drivers.js';
import { Parent } from './processes.js';
import { Riders } from './riders.js';
import { Traffic } from './traffic.js';

const parent = new Parent();
const city = cityOf(new Client(parent.plan.access));
const traffic = new Traffic(parent);
const drivers = new Drivers(parent, city, traffic);
const riders = new Riders(parent, city, traffic);

await drivers.listen();
parent.serve({
  start() {
    const beginMs = performance.now();
    drivers.start(beginMs);
    riders.start(beginMs);
  },
  async stop() {
    await traffic.stop();
    riders.stop();
  },
  busyDrivers: () => drivers.busy,
});
