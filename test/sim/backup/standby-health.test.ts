// What `kvctl endpoint health`, /health and reads say about a cluster that does not serve.

import { expect, it } from 'vitest';
import { probeQuorum } from '../../../cli/kvctl/connection/quorum-probe.js';
import type { SimCluster } from '../../../jepsen-lite/sim/cluster.js';
import { restoreInPlace } from '../../../jepsen-lite/sim/restore-in-place.js';
import { saveSnapshot } from '../../../jepsen-lite/sim/saved-data.js';
import { KVService } from '../../../proto/gen/rpc.js';
import { MAX_STALENESS_MS, PAIR, PAIR_EXISTS } from '../../../proto/metadata.js';
import { errors } from '../../../src/errors.js';
import { Health } from '../../../src/server/health.js';
import { Serving } from '../../../src/server/serving.js';
import { FORCE, operatorOf, promote, withStandby } from './two-sites.js';

function probe(cluster: SimCluster): Promise<void> {
  const connection = cluster.connection('operator');
  return probeQuorum(connection).finally(() => connection.close());
}

it('finds a former primary healthy after a switchover, but not once it is superseded', () =>
  withStandby(async (scene, first, second) => {
    await promote(second);
    await scene.sleep(2_000);
    await expect(probe(first)).resolves.toBeUndefined();
    await promote(first, FORCE);
    await scene.sleep(5_000);
    await expect(probe(second)).rejects.toThrow(/switched over/);
  }));

it('says that a restored standby is one, until it is promoted', () =>
  withStandby(async (scene, first, second) => {
    await operatorOf(first).kv.put('ride', 'real');
    await scene.sleep(500);
    const saved = await saveSnapshot(second);
    scene.setFlags(second, first);
    await restoreInPlace(second, saved, { continueAt: 2 ** 44 });
    await scene.powerOn(second);
    const { services } = second.node(second.names[0] as string) ?? expect.unreachable();
    const serving = new Serving(services, new Health(services));
    const health = (...excluded: string[]) => serving.healthProblem(new Set(excluded), false);
    const connection = second.connection('operator');
    const read = (serializable: boolean, metadata: Record<string, string> = {}) =>
      connection.unary(KVService.range, { key: Buffer.from('ride'), serializable }, 'read', { metadata });

    const message =
      'hexkeep: this cluster is a restored standby, and serves only serializable reads until it rejoins or is promoted';
    await expect(read(false)).rejects.toThrow(message);
    await expect(read(true, { [MAX_STALENESS_MS]: '1000' })).rejects.toThrow(message);
    await expect(probe(second)).rejects.toThrow(message);
    expect(await health()).toBe(`RANGE ERROR:${message}`);
    expect(await health('SWITCHOVER')).toBeUndefined();
    expect((await read(true)).count).toBe(1);
    await expect(read(false, { [PAIR]: PAIR_EXISTS })).rejects.toSatisfy(errors.standbyRestored.is);

    await promote(second, FORCE);
    expect((await read(false)).count).toBe(1);
    expect(await health()).toBeUndefined();
    connection.close();
  }));
