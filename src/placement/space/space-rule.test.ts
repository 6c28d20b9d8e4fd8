import { expect, it } from 'vitest';
import { Fill, SpaceLedger } from './space-rule.js';

const QUOTA_BYTES = 1_000;

/** What member 1, which stores 450 bytes, lacks to take 400 more from member 2, which stores `besideBytes` beside them. */
function shortageOfRepair(besideBytes: number, isPlaced = true) {
  const members = new Map([1n, 2n].map((id) => [id, { quotaBytes: QUOTA_BYTES }]));
  const sizes = new Map([450, 400, besideBytes].map((countedBytes, i) => [i + 1, { countedBytes, copiesBytes: 0 }]));
  const ledger = new SpaceLedger({ members, sizes }, [
    [1, [1n]],
    [2, [2n]],
    [3, isPlaced ? [2n] : []],
  ]);
  ledger.addUnplaced(2n, 3);
  return ledger.shortage(1n, [2], { fill: Fill.normal, fillLikeHolder: Fill.urgent });
}

it('refuses a replica beyond the normal fill if that would leave clients less space', () => {
  expect(shortageOfRepair(100)).toEqual({ member: 1n, of: 'quota', bytes: 63 });
});

it('accepts that replica if another holder is as full already', () => {
  expect(shortageOfRepair(450)).toBeUndefined();
});

it('refuses it if that holder is full only with a replica that is leaving', () => {
  expect(shortageOfRepair(450, false)).toEqual({ member: 1n, of: 'quota', bytes: 63 });
});
