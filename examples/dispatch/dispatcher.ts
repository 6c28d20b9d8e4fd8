// A dispatcher process. It serves its share of the cells, passes rides and arrivals to them, and bills completed rides.

import { type CellWorker, Client, Code, type RpcError, type Session } from '../../src/client/index.js';
import { pause } from '../../src/timer.js';
import { Billing } from './billing.js';
import { districtOf, isFrom } from './districts.js';
import { GROUP, resourceOf } from './keys.js';
import type { Arrival, FromDispatcher, Start, ToDispatcher } from './messages.js';
import { Nearby } from './nearby.js';
import type { Ride } from './rides.js';
import { serveRides } from './routing.js';
import { dispatchOf } from './service.js';
import { retried } from './waiting.js';

const BILLING_POLL_MS = 500;

const report = (message: FromDispatcher): void => void process.send?.(message);
const nearby = new Nearby();

/** Replaces the default session, because the demo's flags set its times and the demo revokes its lease. */
async function openSession({ lease }: Client, { prefix, session: { ttlSeconds, graceMs } }: Start): Promise<Session> {
  // `home` keeps the lease in the city's region.
  const options = { guarded: true, ...(prefix !== '' && { home: prefix }) };
  const session = await lease.session(ttlSeconds, { ...options, graceMs }).catch((error: RpcError) => {
    // etcd does not support `graceMs`.
    if (error.code === Code.unimplemented) return lease.session(ttlSeconds, options);
    throw error;
  });
  report({ type: 'session', lease: session.lease.toString(16) });
  return session;
}

async function run(start: Start): Promise<void> {
  const { name, endpoints, prefix, cells, billingCells } = start;
  const client = new Client({ endpoints });
  const city = prefix === '' ? client : client.namespace(prefix);
  const onError = (error: unknown): void => report({ type: 'trouble', text: `${name}: ${error}` });
  const dispatch = dispatchOf(city, name, nearby, () => report({ type: 'taken' }));
  let worker: CellWorker | undefined;
  const leads = (cell: string): boolean => worker?.owned.includes(resourceOf(cell)) === true;

  /** Resolves to undefined if the call fails. Riders and drivers repeat their calls, with the ride as the ID. */
  async function call(method: 'assign' | 'finish', id: string, input: Ride | Arrival): Promise<unknown> {
    const hasLed = leads(input.cell);
    return worker?.handle(resourceOf(input.cell), method, input, { id }).catch((error) => {
      if (leads(input.cell)) onError(error);
      else if (hasLed) report({ type: 'refused' });
    });
  }

  const address = await serveRides(async (ride) => {
    const beganMs = performance.now();
    const driver = await call('assign', ride.id, ride);
    if (typeof driver !== 'string') return false;
    const isAcrossDistricts = !isFrom(districtOf(ride.cell), driver);
    report({ type: 'assigned', writeMs: performance.now() - beganMs, isAcrossDistricts });
    return true;
  });
  // The rides whose completion is being written, so that repeated arrivals do not pile up during an outage.
  const ending = new Set<string>();
  process.on('message', (message: ToDispatcher) => {
    for (const arrival of message.type === 'positions' ? message.arrived : []) {
      if (!leads(arrival.cell) || ending.has(arrival.ride)) continue;
      ending.add(arrival.ride);
      void call('finish', arrival.ride, arrival).then(() => ending.delete(arrival.ride));
    }
  });

  // A new process knows no drivers yet, so the others keep its cells until it does.
  await nearby.loaded;
  const options = { name, address, session: () => openSession(client, start), onError };
  const forever = { stallMs: Number.POSITIVE_INFINITY };
  worker = await retried('joining', () => dispatch.serve(options), forever);
  await retried('adding the cells', () => city.ownership.group(GROUP).add(cells.map(resourceOf)), forever);
  const bill = async (cell: string): Promise<never> => {
    const billing = new Billing(city, onError, districtOf(cell));
    for (; ; await pause(BILLING_POLL_MS)) if (leads(cell)) await billing.workWhile(() => leads(cell));
  };
  await Promise.all(billingCells.map(bill));
}

process.on('message', (message: ToDispatcher) => {
  if (message.type === 'positions') nearby.update(message.free);
  else void run(message);
});
report({ type: 'ready' });
// Exits when the parent is gone, because nothing else would stop this process.
process.on('disconnect', () => process.exit(0));
process.on('error', () => process.exit(0));
