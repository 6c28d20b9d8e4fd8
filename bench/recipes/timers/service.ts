// The service of the benchmark of distant timers.

import type { Client } from '../../../src/client/index.js';

const WEEK_MS = 7 * 24 * 3_600_000;

export const remindersOf = (client: Client) =>
  client.ownership.group('reminders').service({
    methods: {
      plan({ timers }): void {
        timers.set('reminder', WEEK_MS, this.remind);
      },
      remind(): void {},
      ping: (): boolean => true,
    },
  });
