// Steps and a worker for the tests of sagas.

import type { Saga, SagaStatus, SagaStep, Session } from '../../../src/client/index.js';

/** Works until the saga `s` has ended. */
export async function finish(saga: Saga, session: Session): Promise<SagaStatus> {
  const stop = new AbortController();
  const worker = saga.work(session, { signal: stop.signal, onError: () => {} });
  const status = await saga.wait('s');
  stop.abort();
  await worker;
  return status;
}

/** A step that logs its calls. */
export const logged = (log: string[], name: string, more: Partial<SagaStep> = {}): SagaStep => ({
  ...more,
  name,
  run: (step) => log.push(`${name} ${step.attempt}`) && more.run?.(step),
  compensate: (step) => log.push(`undo ${name} ${step.attempt}`) && more.compensate?.(step),
});

export const throws = (): never => {
  throw new Error('declined');
};
