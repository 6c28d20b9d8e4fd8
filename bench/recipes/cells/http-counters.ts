// Calls the counters of Restate and workerd, which both serve `POST /counter/CELL/METHOD`.

import { Agent, request } from 'node:http';
import type { Counters } from './system.js';

/** Resolves to the body of the response. */
export const post = (url: string, agent: Agent | false, json?: object): Promise<string> =>
  new Promise((resolve, reject) => {
    const headers = json === undefined ? {} : { 'content-type': 'application/json' };
    const sent = request(url, { method: 'POST', agent, headers }, (response) => {
      let text = '';
      response.on('error', reject).on('data', (chunk) => {
        text += chunk;
      });
      response.on('end', () => {
        const { statusCode = 0 } = response;
        if (statusCode >= 200 && statusCode < 300) resolve(text);
        else reject(new Error(`${url} answered ${statusCode}: ${text}`));
      });
    });
    sent.on('error', reject).end(json && JSON.stringify(json));
  });

/** A failed call is never repeated, because it may have taken effect. */
export function httpCounters(endpoint: string): Counters {
  let agent = new Agent({ keepAlive: true });
  const call = async (cell: string, method: string): Promise<number> =>
    Number(await post(`http://${endpoint}/counter/${cell}/${method}`, agent));
  return {
    add: (cell) => call(cell, 'add'),
    read: (cell) => call(cell, 'read'),
    // workerd closes a connection 5 s after a response, and sends no Keep-Alive header that would tell the agent so.
    reconnect(options) {
      agent.destroy();
      agent = new Agent(options);
    },
    [Symbol.dispose]: () => agent.destroy(),
  };
}
