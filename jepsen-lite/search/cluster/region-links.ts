// Links mirror folders of the workload into the cluster of another region, whose member crashes. The copy may only ever
// get what the model had, must never go back, and must end up equal.

import { EventType } from '../../../proto/gen/kv.js';
import { toName } from '../../../src/bytes.js';
import type { Client } from '../../../src/client/index.js';
import { LINK_PREFIX } from '../../../src/client/regions/key-map.js';
import type { RegionLink } from '../../../src/client/regions/link.js';
import { RegionalClient } from '../../../src/client/regions/regional-client.js';
import { SimCluster } from '../../sim/cluster.js';
import { difference } from '../model/difference.js';
import { History } from '../model/history.js';
import { type Activity, PREFIXES, type Scene } from './scene.js';

async function historyOf(client: Client): Promise<History> {
  const history = new History();
  const { revision } = await client.kv.put('end', '');
  for await (const { events } of client.watch.prefix('', { startRevision: 1 })) {
    for (const event of events) {
      if (event.kv?.modRevision === revision) return history;
      history.add(event);
    }
  }
  throw new Error('the watch of the mirrored keys has ended');
}

/** Each transaction of a link names the revision at which it has read the source. */
function checkCopies(scene: Scene, copy: History): void {
  const copiedAt = new Map<string, number>();
  for (const { revision, changes } of copy.revisions) {
    const marker = changes.find(({ name }) => name.startsWith(LINK_PREFIX));
    const readAt = Number(Buffer.from(marker?.kv.value ?? []).toString());
    for (const { name, type, kv } of changes.filter((one) => one !== marker)) {
      scene.expect(
        `the mirrored key ${name} at revision ${revision}, which was read at ${readAt}`,
        { value: type === EventType.PUT ? kv.value : undefined, isNewer: readAt > (copiedAt.get(name) ?? 0) },
        { value: scene.history.get(name, readAt)?.value, isNewer: true },
      );
      copiedAt.set(name, readAt);
    }
  }
  scene.trace?.(`links: ${copy.size} changes in ${copy.revisions.length} transactions`);
}

export function regionLinks(scene: Scene): Activity {
  const { cluster: home, dice } = scene;
  const away = new SimCluster(home, 1);
  const [member] = away.names as [string];
  const prefixes = PREFIXES.slice(0, 1 + dice.below(PREFIXES.length));
  const options = home.connectionOptions('links');
  const { credentials: _, ...anonymous } = options;
  const regional = new RegionalClient({
    local: 'away',
    regions: {
      home: { ...options, prefixes: ['home/'] },
      away: { ...anonymous, endpoints: [`${member}:2379`], prefixes: ['away/'] },
    },
    mirrored: Object.fromEntries(prefixes.map((prefix) => [prefix, 'home'])),
  });
  const startLink = (): RegionLink =>
    regional.link({ syncMs: dice.scale(20, 1_000), onError: (error) => scene.trace?.(`a link reports ${error}`) });
  const links: RegionLink[] = [];
  const compare = async (): Promise<void> => {
    const client = away.client('reader', { callTimeoutMs: 60_000 });
    const isMirrored = ({ key }: { key: Uint8Array }): boolean => prefixes.some((one) => toName(key).startsWith(one));
    const expected = scene
      .keysAt()
      .filter(isMirrored)
      .map(({ key, value }) => ({ key, value }));
    await scene.until('the links are current', () => links.every(({ sync }) => sync.state === 'current'));
    await scene.until(
      'the mirrored keys equal those of the model',
      async () => !difference((await scene.read(client)).filter(isMirrored), expected),
    );
    checkCopies(scene, await historyOf(client));
  };
  return {
    async run() {
      void away.start(member);
      links.push(...Array.from({ length: dice.pick([1, 2, 3]) }, startLink));
      await scene.repeat(3_000, async () => {
        if (dice.chance(0.2)) links.splice(dice.below(links.length), 1, startLink())[0]?.close();
        if (dice.chance(0.9)) return;
        away.crash(member);
        await scene.sleep(dice.scale(10, 1_000));
        void away.start(member);
      });
    },
    check: () =>
      compare().finally(() => {
        regional.close();
        away.closeClients();
        away.retire(member);
        home.failures.push(...away.failures);
      }),
  };
}
