import { expect, it } from 'vitest';
import { KeyValue } from '../../../proto/gen/kv.js';
import { DeleteRangeRequest } from '../../../proto/gen/rpc.js';
import { CommandKind } from '../../mvcc/state-machine-types.js';
import { effectsOf, SkippedWrites } from './logged-writes.js';

const KEYS = ['a', 'b', 'b\0', 'bb', 'c'];

it('a skipped deletion may have changed exactly the keys of its range', () => {
  for (const start of KEYS) {
    for (const end of ['', '\0', ...KEYS]) {
      const skipped = new SkippedWrites();
      const payload = DeleteRangeRequest.encode({ key: Buffer.from(start), rangeEnd: Buffer.from(end) });
      skipped.add(effectsOf({ kind: CommandKind.deleteRange, payload }));
      const changed = KEYS.filter((key) => skipped.mayHaveChanged({ ...KeyValue.empty(), key: Buffer.from(key) }));
      expect(changed).toEqual(end === '' ? [start] : KEYS.filter((key) => key >= start && (end === '\0' || key < end)));
    }
  }
});
