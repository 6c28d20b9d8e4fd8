// An application that charges fares under its own idempotency keys, and repeats them after each procedure.

import { op, type RegionalClient } from '../../../src/client/index.js';
import type { Scene } from '../library/scene.js';

/** They lie in different partitions, so that the records are in partitions and in the system group. */
export const LEDGERS = ['fares/', 'taxes/', 'tips/', 'tolls/'];
/** A write may be repeated for a minute, less the time that the repetition may take. */
const REPEAT_MS_MAX = 45_000;
const REPEATED_MAX = 8;

interface Fare {
  readonly id: number;
  readonly keys: readonly string[];
  /** The response of an add has a value, which changes where its record is stored (G4). */
  readonly adds: boolean;
  readonly sentAtMs: number;
  /** Undefined while the outcome is unknown. */
  revision?: number;
}

export class Fares {
  readonly #scene: Scene;
  readonly #client: RegionalClient;
  readonly #sent: Fare[] = [];

  constructor(scene: Scene, client: RegionalClient) {
    this.#scene = scene;
    this.#client = client;
  }

  async charge(): Promise<void> {
    const scene = this.#scene;
    const id = scene.nextId();
    const keys = [...new Set([scene.pick(LEDGERS), scene.pick(LEDGERS)])].map((ledger) => `${ledger}${id}`);
    const fare: Fare = { id, keys, adds: scene.chance(0.5), sentAtMs: scene.nowMs };
    this.#sent.push(fare);
    fare.revision = await this.#send(fare);
  }

  async #send({ id, keys, adds }: Fare): Promise<number> {
    const txn = this.#client.local.kv.txn().do(...keys.map((key) => (adds ? op.add(key, 12) : op.put(key, '12'))));
    return (await txn.commit({ idempotencyKey: `fare ${id}` })).header?.revision ?? 0;
  }

  /** Each recent fare must have been charged exactly once after its repetition, whatever its first outcome was. */
  async repeat(after: string): Promise<void> {
    const scene = this.#scene;
    const repeatOne = async (fare: Fare): Promise<void> => {
      const revision = await this.#send(fare);
      fare.revision ??= revision;
      scene.expect(revision === fare.revision, `after ${after}, fare ${fare.id} got a second revision`);
      for (const key of fare.keys) {
        const version = (await this.#client.kv.get(key))?.version ?? 0;
        scene.expect(version === 1, `after ${after}, ${key} was charged ${version} times`);
      }
    };
    const recent = this.#sent.filter(({ sentAtMs }) => scene.nowMs - sentAtMs < REPEAT_MS_MAX);
    const share = REPEATED_MAX / recent.length;
    await Promise.all(recent.filter(({ revision }) => revision === undefined || scene.chance(share)).map(repeatOne));
  }

  /** For a procedure that loses writes, and with them the idempotency records. */
  forget(): void {
    this.#sent.length = 0;
  }
}
