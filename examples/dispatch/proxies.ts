// The worker thread that runs the proxies. All traffic of dispatchers and nodes passes through it, so it does no other
// work.

import { type MessagePort, parentPort } from 'node:worker_threads';
import { ConnectProxies } from '../../jepsen-lite/real/network/connect-proxies.js';

/** A request to this thread. The response has the same `number`. */
export type LineCall = { readonly number: number } & (
  | { readonly do: 'listen'; readonly name: string; readonly address: string }
  | { readonly do: 'connect'; readonly name: string }
  | { readonly do: 'cut'; readonly from: string; readonly to: string; readonly cut: boolean }
  | { readonly do: 'delay'; readonly from: string; readonly to: string; readonly ms: number }
  | { readonly do: 'close' }
);

export interface LineAnswer {
  readonly number: number;
  /** In the response to `connect`: the environment variables that make the process use its proxy. */
  readonly environment?: Readonly<Record<string, string>>;
  readonly error?: Error;
}

const listeners = new Map<string, string>();
const proxies = new ConnectProxies((address) => listeners.get(address));

async function run(call: LineCall): Promise<LineAnswer> {
  const { number } = call;
  if (call.do === 'listen') listeners.set(call.address, call.name);
  else if (call.do === 'cut') await proxies.setCut(call.from, call.to, call.cut);
  else if (call.do === 'delay') await proxies.setDelay(call.from, call.to, call.ms);
  else if (call.do === 'close') await proxies.close();
  else {
    await proxies.add(call.name);
    return { number, environment: proxies.environment(call.name) };
  }
  return { number };
}

const port = parentPort as MessagePort;
port.on('message', (call: LineCall) => {
  run(call).then(
    (answer) => port.postMessage(answer),
    (error: Error) => port.postMessage({ number: call.number, error } satisfies LineAnswer),
  );
});
