// Moves replicas of the partitions whose keys are moving in a cluster of real processes, and counts the overlaps.

import { type PartitionRingResponse, PartitionsService } from '../../proto/gen/hexkeep.js';
import type { Client } from '../../src/client/index.js';
import { shuffled } from '../nemesis/partitions.js';
import { counted } from '../report/format.js';
import type { SimRandom } from '../runtime/random.js';
import type { Going } from './rules.js';
import { sleep } from './wait.js';

const POLL_EVERY_MS = 30;
/**
 * Number of filler keys. The workloads have so few that a split or merge would end before a replica has been copied.
 */
const BALLAST_KEYS = 1_024;
const BALLAST_KEYS_AT_ONCE = 64;
const BALLAST_VALUE = 'x'.repeat(4_096);

async function writeBallast(operator: Client, isOn: () => boolean): Promise<void> {
  if ((await operator.kv.get(`ballast-${BALLAST_KEYS - 1}`)) !== undefined) return;
  for (let first = 0; first < BALLAST_KEYS && isOn(); first += BALLAST_KEYS_AT_ONCE) {
    const keys = Array.from({ length: BALLAST_KEYS_AT_ONCE }, (_, i) => `ballast-${first + i}`);
    await Promise.all(keys.map((key) => operator.kv.put(key, BALLAST_VALUE)));
  }
}

const inMove = ({ keyMove, partitions }: PartitionRingResponse): PartitionRingResponse['partitions'] =>
  partitions.filter(({ number }) => number === keyMove?.from || number === keyMove?.to);

/** Number of partitions whose voters changed between two polls during the same key move. */
function overlaps(before: PartitionRingResponse, now: PartitionRingResponse): number {
  if (before.keyMove?.from !== now.keyMove?.from || before.keyMove?.to !== now.keyMove?.to) return 0;
  const votersBefore = new Map(inMove(before).map(({ number, voters }) => [number, voters.toSorted().join()]));
  return inMove(now).filter(({ number, voters }) => {
    const old = votersBefore.get(number) ?? '';
    return old !== '' && voters.length > 0 && old !== voters.toSorted().join();
  }).length;
}

/** `keyMoves` are the running splits and merges, which stop when this fault ends. */
export function moveBoth(operator: Client, keyMoves: Going, random: SimRandom): Going {
  let isOn = true;
  let count = 0;
  let before: PartitionRingResponse | undefined;
  const poll = async (): Promise<void> => {
    const ring = await operator.call(PartitionsService.ring, {}, 'read');
    if (before !== undefined) count += overlaps(before, ring);
    before = ring;
    const [chosen] = shuffled(inMove(ring), random);
    if (chosen === undefined) return;
    const [fromMember] = shuffled(chosen.wanted, random);
    const toMember = shuffled(ring.members, random).find(({ memberId }) => !chosen.wanted.includes(memberId))?.memberId;
    if (fromMember === undefined || toMember === undefined) return;
    await operator.call(PartitionsService.move, { partition: chosen.number, fromMember, toMember }, 'write');
  };
  // Requests fail under other faults, and a move is refused while another replica of the partition moves.
  const writing = writeBallast(operator, () => isOn).catch(() => {});
  const polling = (async (): Promise<void> => {
    for (; isOn; await sleep(POLL_EVERY_MS)) await poll().catch(() => {});
  })();
  const end = async (): Promise<string> => {
    isOn = false;
    const [moved] = await Promise.all([keyMoves.end(), polling, writing]);
    return `${moved}, ${counted(count, 'change')} of voters during them`;
  };
  return { what: keyMoves.what, end };
}
