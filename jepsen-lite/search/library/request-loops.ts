// Finds objects that send a request for each response, without a pause.

import type { Channel, ClientEnvironment } from '../../../src/client/index.js';
import { simEnvironment } from '../../sim/environment.js';
import type { Scene } from './scene.js';

/** Well above a burst in which every object reloads, and well below one request for each simulated round trip. */
const REQUESTS_MAX = 300;
const WINDOW_MS = 2_000;

/** The environment of a client that only holds objects and waits, so that all its requests are the library's own. */
export function withoutLoops(scene: Scene, machine: string): ClientEnvironment {
  const environment = simEnvironment(scene.cluster.machine(machine).runtime());
  let window = { endMs: 0, requests: 0 };
  const count = (path: string): void => {
    if (scene.nowMs >= window.endMs) window = { endMs: scene.nowMs + WINDOW_MS, requests: 0 };
    if (++window.requests === REQUESTS_MAX)
      scene.report(`${machine} sends requests in a loop: ${REQUESTS_MAX} within ${WINDOW_MS} ms, the last to ${path}`);
  };
  const counted = (channel: Channel): Channel => {
    const [unary, open] = [channel.unary.bind(channel), channel.stream.bind(channel)];
    channel.unary = (path, ...rest) => {
      count(path);
      return unary(path, ...rest);
    };
    channel.stream = (path, ...rest) => {
      const stream = open(path, ...rest);
      const send = stream.send.bind(stream);
      stream.send = (message) => {
        count(path);
        send(message);
      };
      return stream;
    };
    return channel;
  };
  return { ...environment, channel: (...args) => counted(environment.channel(...args)) };
}
