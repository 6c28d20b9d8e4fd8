import { expect, it } from 'vitest';
import type { OwnerRouter } from '../../src/client/index.js';
import type { Ride } from './rides.js';
import { RideRouter, serveRides } from './routing.js';

const place = { latitude: 48.2, longitude: 16.4 };
const ride: Ride = { id: 'ride-1', cell: 'cell', pickup: place, dropOff: place };

it('posts a ride to its leader, and fails the attempt if the leader refuses it', async () => {
  const received: string[] = [];
  const address = await serveRides(async ({ id }) => received.push(id) > 1);
  const send: OwnerRouter['send'] = async (_, deliver) =>
    deliver({ name: 'a', address, token: 5 }, new AbortController().signal);
  const router = new RideRouter({ send, close: () => {} });
  await expect(router.send(ride)).rejects.toThrow('status 421');
  await router.send(ride);
  router.close();
  const fromPage = { method: 'POST', headers: { origin: 'https://other.example' }, body: JSON.stringify(ride) };
  expect((await fetch(address, fromPage)).status).toBe(403);
  expect(received).toEqual(['ride-1', 'ride-1']);
});
