// What must hold for a pair after every way, whichever came before it.

import { DiagnosticsService, Severity } from '../../../proto/gen/diagnostics.js';
import { type DescribeResponse, ServerService } from '../../../proto/gen/hexkeep.js';
import { crc32 } from '../../../src/checksum.js';
import { limits } from '../../../src/limits.js';
import type { Pair } from './pair.js';
import type { Site } from './site.js';
import type { Way } from './ways.js';

/** Time for two exchanges of roles, of which the first may have begun too early. */
const reportMs = (): number => 2 * limits.counterpartRefreshMs + 2_000;

const describe = (site: Site): Promise<DescribeResponse> =>
  site.command((client) => client.call(ServerService.describe, {}, 'read'));

export class PairChecks {
  readonly #pair: Pair;
  /** The standby had already fallen behind a compaction, so it asks its source again only after a long pause. */
  awaitsRetry = false;

  constructor(pair: Pair) {
    this.#pair = pair;
  }

  async after(way: Way): Promise<void> {
    const { active, other, keys, scene } = this.#pair;
    await this.#checkRivalry(way);
    scene.expect(await active.accepts('served'), `after ${way.name}, the cluster in charge refuses a write`);
    await this.#checkEpoch(way);
    // In this order, a standby that follows has no key that its source lacks.
    for (const site of [other, active]) await keys.check(site);
    await this.#checkLastCopy(way, true);
  }

  /** Call it if `awaitsRetry`, once that pause is over. */
  afterRetry(way: Way): Promise<void> {
    this.awaitsRetry = false;
    return this.#checkLastCopy(way, false);
  }

  /** An epoch falls no lower than that of restored data, and a healthy pair has the highest that either cluster had. */
  async #checkEpoch({ name }: Way): Promise<void> {
    const { active, other, otherIs, epochs, scene } = this.#pair;
    const { epoch } = await describe(active);
    const known = otherIs === 'following' ? [active, other] : [active];
    const lowest = Math.max(...known.map((site) => epochs.get(site) ?? 0));
    scene.expect(epoch >= lowest, `after ${name}, the epoch is ${epoch} instead of ${lowest}`);
    epochs.set(active, epoch);
    if (other.isUp) epochs.set(other, other.epoch);
  }

  /** `find` describes a problem, which may last only as long as the clusters need to notice it. */
  async #expectSoon(find: () => Promise<string | undefined>): Promise<void> {
    const { scene } = this.#pair;
    const endMs = scene.nowMs + reportMs();
    let found = await find();
    for (; found !== undefined && scene.nowMs < endMs; found = await find()) await scene.sleep(500);
    if (found !== undefined) scene.report(found);
  }

  /** Two serving clusters of a pair that can connect resolve that, or both report it. */
  async #checkRivalry({ name }: Way): Promise<void> {
    const { active, other, otherIs } = this.#pair;
    if (otherIs === 'independent' || active.isCutFrom(other)) return;
    if (!other.isWritable) return;
    // A restored cluster may have met only a third one, such as a copy of its standby.
    const knows = async (site: Site, rival: Site): Promise<boolean> => {
      const { pairUrlHashes } = await describe(site);
      return rival.urls.some((url) => pairUrlHashes.includes(crc32(url)));
    };
    const learns = async (site: Site, rival: Site): Promise<boolean> =>
      (await knows(site, rival)) || ((await knows(rival, site)) && rival.reaches(site));
    // docs/reference/standby.md: a restored cluster has no address of the other one, so it must be told.
    const sites = [(await learns(active, other)) ? [active] : [], (await learns(other, active)) ? [other] : []].flat();
    await this.#expectSoon(async () => {
      for (const site of sites) {
        if (!active.isWritable || !other.isWritable) return undefined;
        const silent = await silentPlaceOf(site);
        if (silent !== undefined) return `after ${name}, both clusters serve, but not by ${silent} of ${site.names}`;
      }
      return undefined;
    });
  }

  /** A standby reports that it has keys which its source has lost. */
  async #checkLastCopy({ name }: Way, mayBePaused: boolean): Promise<void> {
    const { active, other, keys } = this.#pair;
    const [key] = keys.onlyAt(other, active);
    if (key === undefined || !other.isPromotable || !other.reaches(active)) return;
    await this.#expectSoon(async () => {
      const { state, obstacle, problem } = await other.standbyStatus();
      this.awaitsRetry = mayBePaused && obstacle.includes('has compacted');
      if (this.awaitsRetry) return undefined;
      if (state === 'superseded' || /\blost\b|restored|rolled back/.test(obstacle)) return undefined;
      return `after ${name}, only the standby has ${key}, but it reports "${obstacle || problem}"`;
    });
  }
}

/** A place in which a serving cluster does not report the conflict. */
async function silentPlaceOf(site: Site): Promise<string | undefined> {
  if (!(await site.standbyStatus()).conflict) return 'the status';
  if (!site.warnings.some((message) => message.startsWith('standby: '))) return 'the log';
  const { findings } = await site.command((client) => client.call(DiagnosticsService.doctor, {}, 'read'));
  const isReported = findings.some(({ check, severity }) => check === 'standby' && severity > Severity.NOTE);
  return isReported ? undefined : 'the doctor';
}
