// Runs every maintenance operation of the state concurrently with itself and all others, mixed with commits, restarts
// and crashes. The state must always equal a map, and a finished defragmentation must leave nothing encrypted with an
// older data key.

import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { SimDisk } from '../../jepsen-lite/runtime/sim-disk.js';
import { SimWorld } from '../../jepsen-lite/runtime/sim-world.js';
import { seeds } from '../../test/support/seeds.js';
import { KeyRing } from '../disk/encryption/data-keys.js';
import { EncryptedStore } from '../disk/encryption/encrypted-store.js';
import { Sealer } from '../disk/encryption/sealer.js';
import { removeFolder, temporaryFolder } from '../disk/os/temporary-folder.js';
import { RealDisk } from '../disk/real-disk.js';
import { errors } from '../errors.js';
import type { Disk, Random } from '../runtime/ports.js';
import { SerialQueue } from '../runtime/serial.js';
import { pause } from '../timer.js';
import { StateStore } from './shared-state.js';
import type { GroupState, StateReplacement } from './storage-types.js';

const LIVES = 3;
const STEPS = 60;
/** Small, so that merges are frequent. */
const SIZES = { pageBytes: 256, tableBytes: 3_000, cacheBytes: 5_000 };
const OPERATOR_KEY = Buffer.alloc(32, 1);

type Model = ReadonlyMap<string, string>;

interface Machine {
  readonly disk: Disk;
  readonly folder: string;
  readonly random: Random;
  pause(ms: number): Promise<void>;
  wait<T>(promise: Promise<T>): Promise<T>;
  /** Everything that the store's files hold. */
  stored(): Uint8Array[];
  readonly crash?: () => void;
}

async function contents(view: Pick<GroupState, 'iterate'>): Promise<Model> {
  const found = new Map<string, string>();
  const iterator = view.iterate({});
  for (let pairs = await iterator.nextMany(20); pairs.length > 0; pairs = await iterator.nextMany(20)) {
    for (const [key, value] of pairs) found.set(String(key), String(value));
  }
  await iterator.close();
  return found;
}

/** What one group must hold. */
class Expected {
  /** The expected content at each applied index. After a crash the state must equal one of these. */
  readonly models = new Map<number, Model>([[0, new Map()]]);
  durableIndex = 0;
  lastIndex = 0;

  at(index: number): Model {
    expect(this.models.has(index), `index ${index} was never committed`).toBe(true);
    return this.models.get(index) as Model;
  }

  add(model: Model): { index: number; term: number } {
    this.models.set(++this.lastIndex, model);
    return { index: this.lastIndex, term: 1 };
  }
}

/** Runs operations on one group of an open store. */
class Replica {
  readonly state: GroupState;
  readonly #expected: Expected;
  readonly #machine: Machine;
  /** Serializes commits and state replacements, as a real replica does. */
  readonly #applying = new SerialQueue();
  #replacement: StateReplacement | undefined;

  constructor(state: GroupState, expected: Expected, machine: Machine) {
    this.state = state;
    this.#expected = expected;
    this.#machine = machine;
  }

  #pair(): [string, string] {
    const { random } = this.#machine;
    return [`key/${random.below(120)}`, `value ${random.below(1e9)}`.repeat(random.below(8) === 0 ? 20 : 1)];
  }

  commit(): Promise<void> {
    const { state } = this;
    const { random } = this.#machine;
    return this.#applying.run(async () => {
      const model = new Map(this.#expected.at(state.appliedIndex));
      const batch = state.batch();
      for (let count = 1 + random.below(25); count > 0; count--) {
        const [key, value] = this.#pair();
        if (random.below(4) === 0) {
          batch.del(Buffer.from(key));
          model.delete(key);
        } else {
          batch.put(Buffer.from(key), Buffer.from(value));
          model.set(key, value);
        }
      }
      await state.commit(batch, this.#expected.add(model));
    });
  }

  async sync(): Promise<void> {
    const index = await this.#applying.run(async () => this.state.appliedIndex);
    await this.state.sync();
    this.#expected.durableIndex = Math.max(this.#expected.durableIndex, index);
  }

  /** Reads a snapshot slowly, as a client's backup or a state hash does. */
  async readView(): Promise<void> {
    const view = this.state.snapshot();
    await this.#machine.pause(this.#machine.random.below(20));
    expect(await contents(view)).toEqual(this.#expected.at(view.appliedIndex));
    await view.close();
  }

  /**
   * Installs a snapshot, or discards the replica if `chunks` is 0. If a later call supersedes this one, it aborts late.
   */
  async replace(chunks: number): Promise<void> {
    const { random } = this.#machine;
    const replacement = this.state.replace();
    this.#replacement = replacement;
    const model = new Map<string, string>();
    try {
      for (let chunk = 0; chunk < chunks; chunk++) {
        const pairs = Array.from({ length: 20 }, () => this.#pair());
        for (const [key, value] of pairs) model.set(key, value);
        await replacement.put(pairs.map(([key, value]) => [Buffer.from(key), Buffer.from(value)]));
      }
      if (random.below(4) > 0) await this.#applying.run(() => replacement.finish(this.#expected.add(model)));
    } catch (error) {
      if (this.#replacement === replacement) throw error;
      expect(String(error)).toContain('has ended');
    }
    await this.#machine.pause(random.below(10));
    await replacement.abort();
  }
}

class Run {
  readonly #machine: Machine;
  readonly #isEncrypted: boolean;
  readonly #expected = [new Expected(), new Expected()];
  readonly #failures: unknown[] = [];
  #keys: KeyRing | undefined;
  #store!: StateStore;
  #replicas: Replica[] = [];
  #running: Promise<unknown>[] = [];
  /** Defragmentations, which a close may interrupt. */
  #compactions: Promise<unknown>[] = [];
  #isClosing = false;
  /** The headers of encrypted records: format, data key ID and salt. */
  readonly #heads = new Map<string, number>();

  constructor(machine: Machine, isEncrypted: boolean) {
    this.#machine = machine;
    this.#isEncrypted = isEncrypted;
  }

  async #open(): Promise<void> {
    const { disk, folder, random } = this.#machine;
    let store = await disk.openStore(`${folder}/state`, { writeBufferBytes: 64 * 1024, compression: false });
    if (this.#isEncrypted) {
      const options = { disk, random, file: `${folder}/keys.json` };
      this.#keys = await KeyRing.open(options, [OPERATOR_KEY]);
      this.#keys ??= await KeyRing.create(options, 'encrypted', OPERATOR_KEY);
      const sealer = new Sealer(this.#keys, random, 'state', store.path);
      const seal = sealer.seal.bind(sealer);
      sealer.seal = (place, parts) => {
        const sealed = seal(place, parts);
        this.#heads.set(sealed.toString('hex', 0, 21), sealer.keyId);
        return sealed;
      };
      store = await EncryptedStore.open(store, sealer, SIZES);
    }
    this.#store = new StateStore(store);
    this.#store.onFailure((error) => this.#failures.push(error));
    this.#isClosing = false;
    this.#replicas = [];
    for (const [group, expected] of this.#expected.entries()) {
      const state = await this.#store.openGroup(group);
      expect(state.appliedIndex).toBeGreaterThanOrEqual(expected.durableIndex);
      expect(await contents(state)).toEqual(expected.at(state.appliedIndex));
      this.#replicas.push(new Replica(state, expected, this.#machine));
    }
  }

  async #defragment(): Promise<void> {
    const keyId = this.#keys?.current.id ?? 0;
    try {
      await this.#store.compactAll();
    } catch (error) {
      if (this.#isClosing && errors.stopped.is(error)) return;
      throw error;
    }
    const older = [...this.#heads].filter(([, id]) => id < keyId);
    const stored = Buffer.concat(this.#machine.stored());
    expect(older.filter(([head]) => stored.includes(head, 0, 'hex'))).toEqual([]);
  }

  #startOne(): void {
    const { random } = this.#machine;
    const replica = this.#replicas[random.below(this.#replicas.length)] as Replica;
    const kind = random.below(100);
    const watched = (work: Promise<unknown>): Promise<unknown> => work.catch((error) => this.#failures.push(error));
    const start = (): Promise<unknown> => {
      if (kind < 45) return replica.commit();
      if (kind < 50) return replica.sync();
      if (kind < 65) return replica.readView();
      if (kind < 75) return replica.replace(random.below(3));
      return this.#keys?.renew(OPERATOR_KEY) ?? replica.commit();
    };
    for (let times = 1 + random.below(2); times > 0; times--) {
      if (kind < 83) this.#running.push(watched(start()));
      else this.#compactions.push(watched(this.#defragment()));
    }
  }

  async #close(): Promise<void> {
    await Promise.all(this.#running);
    for (const [group, replica] of this.#replicas.entries()) {
      // The defragmentation may complete, or be interrupted at any point.
      this.#compactions.push(this.#defragment().catch((error) => this.#failures.push(error)));
      await replica.sync();
      expect(await contents(replica.state)).toEqual(this.#expected[group]?.at(replica.state.appliedIndex));
    }
    if (this.#machine.random.below(2) === 0) await Promise.all(this.#compactions);
    this.#isClosing = true;
    await Promise.all([this.#store.close(), this.#store.close(), ...this.#compactions]);
  }

  async all(): Promise<void> {
    const { random, crash, wait } = this.#machine;
    for (let life = 0; life < LIVES; life++) {
      await wait(this.#open());
      for (let step = 0; step < STEPS; step++) {
        this.#startOne();
        await wait(this.#machine.pause(random.below(4)));
      }
      if (crash !== undefined && random.below(2) === 0) crash();
      else await wait(this.#close());
      this.#running = [];
      this.#compactions = [];
      expect(this.#failures).toEqual([]);
    }
    await wait(this.#open().then(() => this.#close()));
    expect(this.#failures).toEqual([]);
  }
}

function simulated(seed: number): Machine {
  const world = new SimWorld(seed);
  const disk = new SimDisk(world);
  const random = world.randomOf('test');
  let life = 0;
  return {
    disk,
    random,
    folder: '/data',
    pause: (ms) => {
      const started = life;
      return new Promise((resolve) => world.after(ms, () => started === life && resolve()));
    },
    wait: (promise) => world.wait(promise, 60_000),
    stored: () => [...disk.contents('/data/state').values()],
    crash: () => {
      life++;
      disk.crash(random.below(2) === 0);
    },
  };
}

function filesIn(folder: string): Buffer[] {
  return readdirSync(folder).flatMap((name) => {
    try {
      // Closing LOCK would release LevelDB's lock.
      return name === 'LOCK' ? [] : [readFileSync(join(folder, name))];
    } catch (error) {
      // LevelDB has compacted and removed the file meanwhile.
      if ((error as NodeJS.ErrnoException).code === 'ENOENT') return [];
      throw error;
    }
  });
}

describe.each([
  ['plain', false],
  ['encrypted', true],
])('concurrent maintenance of a state that is %s', (_, isEncrypted) => {
  it.each(seeds(8))('loses nothing on the simulated disk, seed %i', (seed) =>
    new Run(simulated(seed), isEncrypted).all(),
  );

  it('loses nothing in LevelDB', async () => {
    const folder = await temporaryFolder('maintenance-');
    const machine: Machine = {
      disk: new RealDisk(false),
      folder,
      random: new SimWorld(1).randomOf('test'),
      pause,
      wait: (promise) => promise,
      stored: () => filesIn(`${folder}/state`),
    };
    await new Run(machine, isEncrypted).all().finally(() => removeFolder(folder));
  });
});
