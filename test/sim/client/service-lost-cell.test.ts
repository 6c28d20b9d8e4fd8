// What a worker reports between the loss of a cell and the moment at which it learns of that.

import { expect, it } from 'vitest';
import { type FinishedCall, op } from '../../../src/client/index.js';
import { cellKeys } from '../../support/service-keys.js';
import { inScene } from './recipe-scene.js';

it('a former owner does not report a call that the next one has completed as withdrawn', () =>
  inScene(async ({ client, sleep }) => {
    const calls: FinishedCall[] = [];
    const service = client.ownership.group('cells').service({ methods: { wait: (_, ms: number) => sleep(ms) } });
    await using _ = await service.serve({ onCall: (call) => calls.push(call), onError: () => {} });
    await service.at('a').wait(0);
    const slow = service.at('a').wait(500);
    await sleep(100);
    const keys = cellKeys('cells', 'a');
    const [owner, waiting] = [keys.lane.owner, `${keys.calls}wait/taken`];
    await client.kv.put(waiting, '{"input":0}');
    await client.kv.txn().do(op.delete(owner), op.delete(waiting)).commit();
    await client.kv.put(waiting, '{"input":0}');
    await slow;
    await sleep(5_000);
    expect(calls.filter(({ id }) => id === 'taken').map(({ error }) => error)).toEqual([undefined]);
  }));
