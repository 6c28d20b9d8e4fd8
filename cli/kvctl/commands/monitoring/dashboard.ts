import { parseEndpoint } from '../../../../src/client/connection/endpoints.js';
import { tlsOptions } from '../../connection/identity.js';
import { httpGetter } from '../../connection/reach.js';
import { Exit, ExitError } from '../../exit.js';
import type { Run } from '../../syntax/command-spec.js';
import { write } from '../../text.js';

/** Prints the dashboard URL of the first endpoint that serves one. */
export const dashboard: Run = async (context) => {
  const { global } = context;
  let reason = '';
  for (const endpoint of await context.endpoints()) {
    const { address, tls } = parseEndpoint(endpoint, tlsOptions(global, [endpoint]));
    try {
      const { status } = await httpGetter(address, tls)('/ui');
      if (status === 200) return write(`${tls === undefined ? 'http' : 'https'}://${address}/ui\n`);
      reason = `${endpoint} does not serve one; it may be etcd, or a port that serves only gRPC`;
    } catch (error) {
      reason ||= `${endpoint} does not respond: ${(error as Error).message}`;
    }
  }
  throw new ExitError(Exit.error, `no dashboard: ${reason}`);
};
