// Estimates a cluster's put throughput from the CPU time that one put costs each node involved.

/** CPU time of one put, in µs. */
export interface Costs {
  /** The node that receives the client's request, when it has no replica of the partition. */
  readonly serving: number;
  readonly leader: number;
  readonly follower: number;
  /** The node that assigns revisions for all partitions (the leader of the cluster-wide system Raft group). */
  readonly sequencer: number;
}

export const ROLES = ['serving', 'leader', 'follower', 'sequencer'] as const satisfies readonly (keyof Costs)[];

export interface Capacity {
  readonly putsPerSecond: number;
  /** Fraction of the sequencer node's CPU time that goes to assigning revisions. That node saturates first. */
  readonly sequencerShare: number;
}

/**
 * Assumes that clients, leaders and replicas are spread evenly, and that each node has one core, since a server is
 * single-threaded. Disks and networks are ignored because they are far from saturated at these rates.
 */
export function capacityOf(costs: Costs, nodes: number, replicas: number): Capacity {
  const others = Math.min(replicas, nodes) - 1;
  const spread = (costs.serving + costs.leader + others * costs.follower) / nodes;
  const busiest = spread + costs.sequencer;
  return { putsPerSecond: 1e6 / busiest, sequencerShare: costs.sequencer / busiest };
}

const SIZES = [3, 5, 9, 25] as const;
const REPLICAS = 3;

export function modelTable(costs: Costs): string {
  const lines = [
    '| role | CPU µs |',
    '| --- | ---: |',
    ...ROLES.map((role) => `| ${role} | ${costs[role].toFixed(1)} |`),
    '',
    `| nodes of one core, ${REPLICAS} replicas | puts/s, at most | sequencing share of the busiest node |`,
    '| --- | ---: | ---: |',
  ];
  for (const nodes of SIZES) {
    const { putsPerSecond, sequencerShare } = capacityOf(costs, nodes, REPLICAS);
    const rounded = Math.round(putsPerSecond / 100) * 100;
    lines.push(`| ${nodes} | ${rounded.toLocaleString('en-US')} | ${Math.round(100 * sequencerShare)} % |`);
  }
  return lines.join('\n');
}
