// Adds and removes routing rules, and splits and merges partitions, in a cluster of real processes through the operator
// API.

import { PartitionsService, RoutingService } from '../../proto/gen/hexkeep.js';
import type { Client } from '../../src/client/index.js';
import { shuffled } from '../nemesis/partitions.js';
import { drawPrefixes } from '../nemesis/rules.js';
import { counted } from '../report/format.js';
import type { SimRandom } from '../runtime/random.js';
import { sleep } from './wait.js';

const MERGED_SHARE = 0.4;

/** A repeating activity. `end` stops it and resolves to a summary of how often it succeeded. */
export interface Going {
  readonly what: string;
  readonly end: () => Promise<string>;
}

export class RuleChanges {
  readonly #operator: Client;
  /** A fingerprint that changes whenever a rule change begins or ends, or keys have moved. */
  state = '';

  constructor(operator: Client) {
    this.#operator = operator;
  }

  begin(random: SimRandom): Going {
    const prefixes = drawPrefixes(random);
    let on = true;
    const isOn = (): boolean => on;
    const changing = Promise.all(prefixes.map((prefix) => this.#toggle(prefix, random, isOn)));
    const end = async (): Promise<string> => {
      on = false;
      return `: ${counted(
        (await changing).reduce((sum, changes) => sum + changes, 0),
        'change',
      )}`;
    };
    return { what: prefixes.join(', '), end };
  }

  async #toggle(text: string, random: SimRandom, isOn: () => boolean): Promise<number> {
    const prefix = Buffer.from(text);
    let changes = 0;
    while (isOn()) {
      // The request is rejected during a key move, and may time out with an unknown outcome.
      const done = await this.#change(prefix).then(
        () => true,
        () => false,
      );
      if (done) changes++;
      await sleep(10 + random.below(done ? 400 : 60));
    }
    return changes;
  }

  async #change(prefix: Buffer): Promise<void> {
    const { rules } = await this.#operator.call(RoutingService.list, {}, 'read');
    const isThere = rules.some((rule) => Buffer.compare(rule.prefix, prefix) === 0);
    if (isThere) await this.#operator.call(RoutingService.remove, { prefix }, 'write');
    else await this.#operator.call(RoutingService.add, { rule: { prefix, segments: 1 } }, 'write');
  }

  /** Repeatedly splits and merges among the first `partitions` partitions. */
  moveSlots(random: SimRandom, partitions: number): Going {
    let on = true;
    const counts = { split: 0, merge: 0 };
    const moving = (async (): Promise<void> => {
      while (on) {
        const done = await this.#move(random, partitions).catch(() => undefined);
        if (done !== undefined) counts[done]++;
        await sleep(10 + random.below(done === undefined ? 60 : 600));
      }
    })();
    const end = async (): Promise<string> => {
      on = false;
      await moving;
      return `: ${counted(counts.split, 'split')}, ${counted(counts.merge, 'merge')}`;
    };
    return { what: 'between any partitions', end };
  }

  /** Rejects during a key move, or on a timeout. */
  async #move(random: SimRandom, partitions: number): Promise<'split' | 'merge'> {
    const ring = await this.#operator.call(PartitionsService.ring, {}, 'read');
    const owning = ring.partitions.filter(({ slots }) => slots > 0).map(({ number }) => number);
    const [from = 1] = shuffled(owning, random);
    const to = 1 + ((from + random.below(partitions - 1)) % partitions);
    if (random.float() < MERGED_SHARE) {
      await this.#operator.call(PartitionsService.merge, { from, into: to, noWait: true }, 'write');
      return 'merge';
    }
    await this.#operator.call(PartitionsService.split, { from, to, noWait: true }, 'write');
    return 'split';
  }

  /** Removes one rule per call. Call it until it resolves to true: no rule is left and no key move is pending. */
  async clear(): Promise<boolean> {
    const { rules, version, pending, keysMoved } = await this.#operator.call(RoutingService.list, {}, 'read');
    this.state = `${version} ${pending} ${keysMoved}`;
    const [rule] = rules;
    if (pending || rule === undefined) return !pending;
    await this.#operator.call(RoutingService.remove, { prefix: rule.prefix, noWait: true }, 'write');
    return false;
  }
}
