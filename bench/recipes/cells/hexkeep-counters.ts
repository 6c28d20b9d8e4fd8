// The counters as a cell service, for the worker and the callers.

import { Client, typed } from '../../../src/client/index.js';
import type { Counters } from './system.js';

export const counterService = (client: Client) =>
  client.ownership.group('counters').service({
    state: { values: typed<number>() },
    methods: {
      add({ values }): number {
        const count = (values.get('n') ?? 0) + 1;
        values.put('n', count);
        return count;
      },
    },
    queries: { read: ({ values }): number => values.get('n') ?? 0 },
  });

export function hexkeepCounters(endpoint: string): Counters {
  const client = new Client({ endpoints: [endpoint] });
  const service = counterService(client);
  return {
    add: (cell) => service.at(cell).add(),
    read: (cell) => service.at(cell).read(),
    send: (cell) => service.send(cell).add(),
    [Symbol.dispose]: () => client.close(),
  };
}
