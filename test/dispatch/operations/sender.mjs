// Sends rides at a steady rate through a router with default options, and tells the sink how each one ended.

import { cells, regions, report, settings } from './application.mjs';

const RIDE_EVERY_MS = 40;

const router = await cells.router();
const sending = new Set();
let rides = 0;

async function send(cell, ride) {
  const startMs = performance.now();
  const failure = await router
    .send(cell, async ({ address }, signal) => {
      const response = await fetch(`${address}/${cell}/${ride}`, { signal });
      await response.text();
      if (!response.ok) throw new Error('not the owner');
    })
    .catch((error) => `${error.message} (${error.cause})`);
  await report({ sent: ride, waitedMs: performance.now() - startMs, failure });
}

const timer = setInterval(() => {
  const ride = send(settings.cells[rides % settings.cells.length], `ride-${rides++}`).then(() => sending.delete(ride));
  sending.add(ride);
}, RIDE_EVERY_MS);

process.once('SIGTERM', async () => {
  clearInterval(timer);
  await Promise.all(sending);
  router.close();
  regions.close();
});
