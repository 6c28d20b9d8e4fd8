import { describe, expect, it } from 'vitest';
import { TestCluster } from '../../jepsen-lite/raft/cluster.js';
import { ALL_SEEDS, seeds } from '../../test/support/seeds.js';

const STEPS_PER_NODE = 1_500;

const calm = { loss: 0.02, duplicate: 0.02, crash: 0, confChange: 0, compact: 0 };
const wild = { loss: 0.1, duplicate: 0.05, crash: 0.008, confChange: 0, compact: 0.3 };
const moving = { loss: 0.05, duplicate: 0.05, crash: 0.004, confChange: 0.5, compact: 0.5 };

const late = { ...moving, lag: 0.9 };

const stranded = { loss: 0.01, duplicate: 0.02, crash: 0.0005, confChange: 0, compact: 0, strand: 0.03 };

function explore(
  name: string,
  size: number,
  faults: ConstructorParameters<typeof TestCluster>[2],
  selected: readonly number[] = seeds(50),
): void {
  it(`${name}: ${size} nodes keep every safety property, then agree`, () => {
    let committed = 0;
    let reads = 0;
    for (const seed of selected) {
      const cluster = new TestCluster(seed, size, faults);
      try {
        cluster.run(STEPS_PER_NODE * size);
        const before = cluster.committed.size;
        cluster.settle(150);
        const leaders = [...cluster.members.values()].filter((m) => m.core.role === 'leader');
        expect(leaders.length).toBeGreaterThan(0);
        const leader = leaders.reduce((a, b) => (a.core.term > b.core.term ? a : b));
        for (const id of leader.conf.voters) expect(cluster.members.get(id)?.applied).toBe(leader.applied);
        expect(leader.applied).toBe(cluster.committed.size);
        committed += before;
        reads += cluster.readsAnswered;
      } catch (error) {
        throw new Error(`seed ${seed} (${name}, ${size} nodes): ${(error as Error).message}`, { cause: error });
      }
    }
    if (!ALL_SEEDS) return;
    // Also check progress: a cluster that commits nothing would satisfy every safety property.
    expect(committed / selected.length).toBeGreaterThan(10);
    expect(reads / selected.length).toBeGreaterThan(1);
  });
}

const leased = { ...moving, confChange: 0.2, leases: true };

describe('random schedules', () => {
  explore('calm', 3, calm);
  explore('crashes, loss and snapshots', 3, wild);
  explore('crashes, loss and snapshots', 5, wild);
  explore('isolated leaders', 5, stranded);
  explore('membership changes', 3, moving);
  explore('leases', 3, { ...wild, leases: true });
  explore('leases', 5, leased);
  explore('membership changes that are applied late', 3, late);
  // If a leader that removed itself stepped down, no other node would know that the change is committed. They would all
  // need its vote, which it would refuse because its log is longer.
  explore('a demoted leader knows more than the others', 3, moving, [6973]);
});
