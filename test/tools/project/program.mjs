// What the bundles and Deno run, against a member with TLS. It returns a line for each step.

import { randomUUID } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { Client } from 'hexkeep-client';
import { cityOf } from './city.mjs';

export async function run() {
  const client = Client.fromEnv();
  const worker = await cityOf(client).serve();
  // All runs share the member, and a cell remembers its drivers.
  const north = cityOf(client).at(`north-${randomUUID()}`);
  await north.addDriver('ada');
  const rides = [await north.requestRide(), await north.requestRide()];
  await worker.close();
  client.close();

  const stranger = Client.fromEnv({ tls: { ca: readFileSync('foreign.crt') }, connectTimeoutMs: 3000 });
  const refusal = await stranger.kv.get('a').catch((error) => /not trusted/.exec(error.message)?.[0] ?? error.message);
  stranger.close();
  return [...rides, refusal, `global require: ${'require' in globalThis}`].join('\n');
}
