import { parseEndpoint } from '../../../src/client/connection/endpoints.js';
import type { Run } from '../command-spec.js';
import { Exit, ExitError } from '../exit.js';
import { tlsOptions } from '../identity.js';
import { asker } from '../reach.js';
import { write } from '../text.js';

/** Where the first member that answers has its dashboard. */
export const dashboard: Run = async (context) => {
  const { global } = context;
  let reason = '';
  for (const endpoint of await context.endpoints()) {
    const { address, tls } = parseEndpoint(endpoint, tlsOptions(global, [endpoint]));
    try {
      const { status } = await asker(address, tls)('/ui');
      if (status === 200) return write(`${tls === undefined ? 'http' : 'https'}://${address}/ui\n`);
      reason = `${endpoint} has none: it is served by members of Hexkeep since 0.1`;
    } catch (error) {
      reason ||= `${endpoint} does not answer: ${(error as Error).message}`;
    }
  }
  throw new ExitError(Exit.error, `no dashboard: ${reason}`);
};
