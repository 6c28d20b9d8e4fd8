import { expect, it } from 'vitest';
import type { Owner, OwnerWaitOptions } from '../../src/client/index.js';
import type { Ride } from './rides.js';
import { RideRouter, serveRides } from './routing.js';

const place = { latitude: 48.2, longitude: 16.4 };
const ride: Ride = { id: 'ride-1', cell: 'cell', pickup: place, dropOff: place };

it('repeats a ride that is refused, and sends it to the next leader while the first is silent', async () => {
  const received: string[] = [];
  let announce = (_: Owner): void => {};
  const next = new Promise<Owner>((resolve) => {
    announce = resolve;
  });
  const working = await serveRides(async ({ ride, token }) => received.push(`${ride.id} ${token}`) > 0);
  const silent = await serveRides(async ({ ride, token }) => {
    if (received.push(`${ride.id} ${token}`) === 1) return false;
    owner = { name: 'b', address: working, token: 9 };
    announce(owner);
    return new Promise(() => {});
  });
  let owner: Owner = { name: 'a', address: silent, token: 5 };
  const waitFor = async (_: string, { afterToken = 0 }: OwnerWaitOptions = {}): Promise<Owner> => {
    if (owner.token > afterToken) return owner;
    return afterToken < 9 ? next : new Promise(() => {});
  };
  const router = new RideRouter({ waitFor, close: () => {} });
  await router.send(ride);
  router.close();
  expect(received).toEqual(['ride-1 5', 'ride-1 5', 'ride-1 9']);
});
