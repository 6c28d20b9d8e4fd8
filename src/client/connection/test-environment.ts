// The environment of a client whose cluster is an embedded one in the same process, and so may skip time.

import { type SkippedTime, type TestLink, testLinkAt } from '../../runtime/test-links.js';
import type { ClientEnvironment, ClientTimer } from '../base/environment.js';
import { grpcEnvironment } from './grpc-environment.js';

/** Some state of the recipes is per environment, and is meant to be shared by the clients of a process. */
const environments = new WeakMap<TestLink, ClientEnvironment>();

function skippableClock(time: SkippedTime): Pick<ClientEnvironment, 'nowMs' | 'after'> {
  const nowMs = (): number => grpcEnvironment.nowMs() + time.skippedMs;
  const after = (delayMs: number, fn: () => void): ClientTimer => {
    const atMs = nowMs() + delayMs;
    const cancel = (): void => {
      timer.cancel();
      time.listeners.delete(restart);
    };
    const fire = (): void => {
      cancel();
      fn();
    };
    const restart = (): void => {
      timer.cancel();
      timer = grpcEnvironment.after(atMs - nowMs(), fire);
    };
    let timer = grpcEnvironment.after(delayMs, fire);
    time.listeners.add(restart);
    return { cancel };
  };
  return { nowMs, after };
}

/** Undefined for any other cluster. */
export function testEnvironmentFor(endpoints: readonly { readonly address: string }[]): ClientEnvironment | undefined {
  const testLink = endpoints.map(({ address }) => testLinkAt(address)).find((link) => link !== undefined);
  if (testLink === undefined) return undefined;
  if (!environments.has(testLink)) {
    const { time } = testLink;
    const wallMs = (): number => time.wallMs?.() ?? grpcEnvironment.wallMs() + time.skippedMs;
    const plain = { ...grpcEnvironment, testLink, wallMs };
    environments.set(testLink, { ...plain, skippable: { ...plain, ...skippableClock(time) } });
  }
  return environments.get(testLink);
}
