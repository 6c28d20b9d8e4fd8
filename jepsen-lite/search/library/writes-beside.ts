// Functions of `atomically` that write directly what they have read through their attempt. One that always does so is
// stopped after one write. One that does so once still commits.

import assert from 'node:assert/strict';
import {
  type CallOptions,
  Code,
  type Keys,
  op,
  type RpcError,
  type StmAttempt,
  when,
} from '../../../src/client/index.js';
import type { Application } from './application.js';
import type { Scene } from './scene.js';

const WAYS: readonly ((keys: Keys, key: string, options: CallOptions) => Promise<unknown>)[] = [
  (keys, key, options) => keys.kv.put(key, '1', options),
  (keys, key, options) => keys.kv.add(key, 1, options),
  (keys, key, options) =>
    keys.kv.txn().if(when.exists(key)).do(op.put(key, '2')).else(op.put(key, '1')).commit(options),
  (keys, key, options) => keys.collection('beside/').put(key.slice('beside/'.length), 1, options),
  (keys, key, options) => keys.atomically((tx) => tx.put(key, '1'), options),
];

export async function writeBeside(scene: Scene, app: Application): Promise<void> {
  const [key, write, isEndless] = [`beside/${scene.nextId()}`, scene.pick(WAYS), scene.chance(0.6)];
  let writes = 0;
  const action = async (tx: StmAttempt, options: CallOptions): Promise<void> => {
    await tx.get(key);
    await scene.delay();
    if (isEndless || writes === 0) {
      // An interrupted transaction waits for its function, so a write that a fault can delay needs the signal too. Without
      // faults only the library holds it back, and the transaction's signal must end that.
      await write(app.keys, key, scene.hasFaults ? options : {});
      writes++;
    }
    await scene.delay();
    tx.put(`${key}/ledger`, '');
  };
  const allows = ({ code, retryable, message }: RpcError): boolean =>
    isEndless && code === Code.aborted && !retryable && message.includes(key);
  const transact = (options: CallOptions): Promise<void> => app.keys.atomically((tx) => action(tx, options), options);
  const result = await app.call(key, transact, { takes: 'signal', allows });
  assert(writes <= 1, `the write of ${key} beside its attempt was repeated ${writes} times`);
  assert(result === undefined || !isEndless, `${key} was committed on an outdated read`);
}
