// This route takes the library from the package that also has the server.

import { Client } from 'hexkeep';

export async function POST() {
  const client = Client.fromEnv();
  await client.kv.put('health', 'good');
  const health = await client.kv.getText('health');
  client.close();
  return new Response(health);
}
