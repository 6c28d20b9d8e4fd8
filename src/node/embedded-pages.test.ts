import { expect, it } from 'vitest';
import { startCluster } from './embedded.js';

it('refuses the pages of other sites, unless they are listed', async () => {
  await using cluster = await startCluster({ nodes: 1, cors: ['https://App.example/'] });
  const statusFor = async (origin: string): Promise<number> =>
    (await fetch(`http://${cluster.endpoints[0]}/version`, { headers: { origin } })).status;
  expect(await statusFor('https://other.example')).toBe(403);
  expect(await statusFor('https://app.example')).toBe(200);
  expect(await statusFor('http://localhost:5173')).toBe(200);
});

it.each([['app.example'], 'https://app.example', [undefined]].map((cors) => ({ cors })))(
  'refuses cors: $cors',
  ({ cors }) => expect(startCluster({ cors: cors as string[] })).rejects.toThrow('cors: give an array of origins'),
);
