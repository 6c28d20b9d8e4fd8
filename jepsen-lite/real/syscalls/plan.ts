// Draws the system calls that fail in a round.

import type { Dice } from '../../search/model/profile.js';
import type { CallCounts, CallFault, ErrorName, Site, SystemCall } from '../disk/call-sites.js';

/** What the member does while the calls fail. The workload runs in all phases, but without its writes in `reads`. */
export type Phase = 'load' | 'reads' | 'start' | 'stop' | 'defragmentation';

/** Weights of the errors that say nothing about a file's content. ENOSPC is rare, because a member waits 10 s after it. */
const ERRORS: Record<SystemCall, Partial<Record<ErrorName, number>>> = {
  open: { EIO: 3, EMFILE: 3, ENFILE: 2, ENOMEM: 2, EACCES: 2, ESTALE: 1, EINTR: 1, ENOSPC: 1 },
  read: { EIO: 6, ENOMEM: 2, ESTALE: 1, ETIMEDOUT: 1, EINTR: 1 },
  write: { EIO: 4, EDQUOT: 2, EROFS: 2, ENOMEM: 1, EINTR: 1, ENOSPC: 1 },
  sync: { EIO: 5, EDQUOT: 2, EROFS: 2, ENOSPC: 1 },
};

const EXPLORE_CHANCE = 0.25;
/** Intermittent failures are far enough apart that a retry or a verification of the failed read succeeds. */
const INTERMITTENT_EVERY = [3, 30] as const;
/** Under load, most code that can fail is behind the reads of stored data, so they get this share of the rounds. */
const DATA_READ_CHANCES: Partial<Record<Phase, number>> = { load: 0.35, reads: 1 };

interface Experience {
  /** The number of calls that a round is expected to make. */
  calls: number;
  injections: number;
}

export class FaultPlan {
  readonly #sites: readonly Site[];
  readonly #experience = new Map<string, Experience>();

  constructor(sites: readonly Site[]) {
    this.#sites = sites;
  }

  #of(phase: Phase, { call, file }: Site): Experience {
    return this.#experience.getOrInsertComputed(`${phase} ${call} ${file}`, () => ({ calls: 0, injections: 0 }));
  }

  /** Most calls are rare, so a round waits for several at once. It prefers those that have failed least often. */
  draw(dice: Dice, phase: Phase): CallFault[] {
    const dataReads = this.#sites.filter(({ call, file }) => call === 'read' && ['table', 'segment'].includes(file));
    const sites =
      dataReads.length > 0 && dice.chance(DATA_READ_CHANCES[phase] ?? 0)
        ? [dice.pick(dataReads)]
        : this.#neglected(dice, phase);
    return sites.map((site) => {
      const error = dice.weighted(ERRORS[site.call] as Record<ErrorName, number>);
      const calls = Math.ceil(this.#of(phase, site).calls) || 1;
      const nth = dice.chance(0.5) ? dice.scale(1, calls) : 1 + dice.below(calls);
      const every = dice.pick([0, 1, dice.scale(...INTERMITTENT_EVERY)]);
      // libuv repeats an interrupted call at once, so a lasting EINTR would be a hung disk.
      return { ...site, error, nth, every: error === 'EINTR' && every === 1 ? 0 : every };
    });
  }

  /** The sites with the fewest injections, until one of them is likely to be called. */
  #neglected(dice: Dice, phase: Phase): Site[] {
    const ranked = this.#sites
      .map((site) => ({ site, rank: this.#of(phase, site).injections + 3 * dice.float() }))
      .sort((a, b) => a.rank - b.rank);
    const sites: Site[] = [];
    for (const { site } of ranked) {
      const isLikely = this.#of(phase, site).calls >= 1;
      // Otherwise an early call would always fail before the member reaches one that it has never made.
      if (!isLikely || sites.length === 0 || !dice.chance(EXPLORE_CHANCE)) sites.push(site);
      if (isLikely) break;
    }
    return sites;
  }

  /** `countsOf` describes one round. */
  learn(phase: Phase, countsOf: (site: Site) => CallCounts): void {
    for (const site of this.#sites) {
      const [known, { seen, failed }] = [this.#of(phase, site), countsOf(site)];
      const reached = seen - failed + Math.min(failed, 1);
      // A failure ends a start early, so only the longest start shows how many calls there are.
      known.calls = phase === 'start' ? Math.max(0.95 * known.calls, reached) : (known.calls + reached) / 2;
      if (failed > 0) known.injections++;
    }
  }
}
