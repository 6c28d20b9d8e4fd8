// Restate's worker process, with the counters as virtual objects. Its arguments are the peers' folder and its own `host:port`.

import { createServer, type Http2ServerRequest, type Http2ServerResponse } from 'node:http2';
import { RESTATE_SDK, requireIn } from './peers.js';

interface Context {
  get(key: string): Promise<number | null>;
  set(key: string, value: number): void;
}

type Handler = (context: Context) => Promise<number>;

interface Sdk {
  object(definition: { name: string; handlers: Record<string, Handler> }): object;
  handlers: { object: { shared(handler: Handler): Handler } };
  createEndpointHandler(options: {
    services: object[];
  }): (request: Http2ServerRequest, response: Http2ServerResponse) => void;
}

const [peers = '', endpoint = ''] = process.argv.slice(2);
const restate = requireIn<Sdk>(peers, RESTATE_SDK);

const counter = restate.object({
  name: 'counter',
  handlers: {
    async add(context) {
      const count = ((await context.get('n')) ?? 0) + 1;
      context.set('n', count);
      return count;
    },
    read: restate.handlers.object.shared(async (context) => (await context.get('n')) ?? 0),
  },
});

const [host, port] = endpoint.split(':');
createServer(restate.createEndpointHandler({ services: [counter] })).listen(Number(port), host);
