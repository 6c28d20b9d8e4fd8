// A watch stream whose client creates and cancels watches at random, and may read slowly.

import { WatchRequest, type WatchResponse } from '../../../proto/gen/rpc.js';
import type { SimWorld } from '../../runtime/sim-world.js';
import { show } from './difference.js';
import type { Generator } from './generator.js';
import type { History } from './history.js';
import type { Dice } from './profile.js';
import type { Target, WatchConnection, WatchListener } from './target.js';
import { WatchChecker } from './watch-checker.js';

export interface WatchClientParts {
  readonly world: Pick<SimWorld, 'after'>;
  readonly target: Target;
  readonly dice: Dice;
  readonly generator: Generator;
  readonly history: History;
  readonly watchesMax: number;
  /** Advances the counter of `Timing`. */
  readonly tick: () => number;
  readonly trace?: ((line: string) => void) | undefined;
}

export class WatchClient implements WatchListener {
  readonly checker: WatchChecker;
  isOpen = true;
  /** The probability that the client stops reading after a response. */
  pauseChance: number;
  readonly #pauseMsMax: number;
  readonly #parts: WatchClientParts;
  readonly #connection: WatchConnection;
  readonly #ids = new Set<number>();
  #creating = 0;

  constructor(parts: WatchClientParts) {
    const { dice, generator, history, target } = parts;
    this.#parts = parts;
    this.pauseChance = generator.uses('slowWatch') ? dice.pick([0.02, 0.3, 1]) : 0;
    this.#pauseMsMax = dice.scale(1, 1_000);
    this.#connection = target.watch(this);
    this.checker = new WatchChecker(history, this.#connection);
  }

  act(): void {
    const { dice, generator, watchesMax } = this.#parts;
    if (dice.chance(0.02)) this.close();
    else if (dice.chance(0.2)) this.#send({ progressRequest: {} });
    else if (this.#ids.size + this.#creating >= watchesMax)
      this.#send({ cancelRequest: { watchId: dice.pick([...this.#ids, dice.below(8)]) } });
    else {
      for (let left = dice.scale(1, watchesMax); left > 0; left--) {
        this.#creating++;
        this.#send({ createRequest: generator.watch() });
      }
    }
  }

  #send(fields: Partial<WatchRequest>): void {
    if (!this.isOpen) return;
    const request = { ...WatchRequest.empty(), ...fields };
    this.#parts.trace?.(`watch request ${show(request)}`);
    this.checker.sent(request);
    this.#connection.send(request);
  }

  response(response: WatchResponse): boolean {
    const { dice, world, tick, trace } = this.#parts;
    const end = tick();
    trace?.(`#${end} watch response ${show(response)}`);
    this.checker.received(response, end);
    if (response.created) {
      this.#creating--;
      this.#ids.add(response.watchId);
    }
    if (response.canceled) this.#ids.delete(response.watchId);
    if (!dice.chance(this.pauseChance)) return true;
    world.after(dice.scale(0, this.#pauseMsMax), () => this.isOpen && this.#connection.resume());
    return false;
  }

  ended(): void {
    this.isOpen = false;
  }

  close(): void {
    if (this.isOpen) this.#connection.close();
    this.isOpen = false;
  }
}
