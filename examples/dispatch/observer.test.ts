import { afterEach, expect, it, vi } from 'vitest';
import { EventType, type Keys } from '../../src/client/index.js';
import { ownerKey } from './keys.js';
import { Observer } from './observer.js';
import type { Cause } from './page/city.js';

afterEach(() => void vi.restoreAllMocks());

it('times a takeover from its fault, and a handover from the release', async () => {
  const causes: (Cause | undefined)[] = [];
  const observer = new Observer((_, cause) => causes.push(cause));
  const now = vi.spyOn(performance, 'now');
  const at = (ms: number, owner?: string) => {
    now.mockReturnValue(ms);
    const kv = { key: Buffer.from(ownerKey('cell')), value: Buffer.from(owner ?? '') };
    return { events: [{ type: owner === undefined ? EventType.DELETE : EventType.PUT, kv }] };
  };
  function* key() {
    yield at(100, 'anna');
    observer.faultAt('anna', 'killed');
    yield at(500);
    yield at(530, 'bert');
    yield at(900);
    yield at(907, 'anna');
  }
  await observer.follow({ watch: { key, prefix: () => [] } } as unknown as Keys, 1, ['cell']);
  const killed = { reason: 'killed' };
  expect(causes).toEqual([
    undefined,
    killed,
    killed,
    { ...killed, tookMs: 430 },
    undefined,
    { reason: 'handover', tookMs: 7 },
  ]);
  expect([...observer.takeovers]).toEqual([['killed', [430]]]);
});
