// Measures the disk space that one member needs for compressible, Kubernetes-like objects.

import { KVService } from '../../proto/gen/rpc.js';
import type { Cluster } from '../../test/support/harness/cluster.js';
import type { Member } from '../../test/support/harness/member.js';
import { Connection } from '../load/connection.js';
import { Keys, scatter } from '../load/data.js';
import { inTransactions } from '../load/fill.js';
import { podMaker } from '../load/pods.js';
import { untilFinished } from '../measure/cost.js';
import { diskBytes } from '../measure/disk.js';

export interface DiskUse {
  /** Size of the current keys and values. */
  readonly liveBytes: number;
  /** Disk use without `FIXED_FOLDERS`: after the fill, and after the updates and their compaction. */
  readonly filledBytes: number;
  readonly updatedBytes: number;
  /** The whole data directory at the end. */
  readonly totalBytes: number;
}

const PODS = new Keys('/registry/pods/default/pod-');
/** The Raft log and the reserve for a full disk, whose sizes do not depend on the stored objects. */
const FIXED_FOLDERS = { hexkeep: ['log', 'reserve'], etcd: ['wal'] } as const;

export async function measureDiskUse(cluster: Cluster, keys: number): Promise<DiskUse> {
  const { endpoint, options } = cluster.members[0] as Member;
  const member = new Connection(endpoint);
  const podOf = podMaker();
  const sizes = new Uint32Array(keys);
  /** Writes the pods, compacts the history, and returns the disk use once the member is idle. */
  const write = async (pods: readonly number[]): Promise<number> => {
    await inTransactions(member, pods.length, (i) => {
      const n = pods[i] as number;
      const [key, value] = [PODS.at(n), podOf(n)];
      sizes[n] = key.length + value.length;
      return { requestPut: { key, value } };
    });
    const { header } = await member.unary(KVService.range, { key: PODS.at(0) });
    await member.unary(KVService.compact, { revision: header?.revision ?? 0, physical: true });
    await untilFinished(() => cluster.pids);
    return diskBytes(options.dataDir, FIXED_FOLDERS[cluster.kind]);
  };
  try {
    // In a scattered order, because the pods of a deployment are not written next to each other in a busy cluster.
    const all = Array.from({ length: keys }, (_, n) => n).sort((a, b) => scatter(a) - scatter(b));
    const filledBytes = await write(all);
    // Updating every pod would flatter a store that frees only whole files.
    const updatedBytes = await write(all.filter((n) => n % 2 === 0));
    const liveBytes = sizes.reduce((sum, bytes) => sum + bytes, 0);
    return { liveBytes, filledBytes, updatedBytes, totalBytes: diskBytes(options.dataDir) };
  } finally {
    member.close();
  }
}
