// A simulated cluster in which every key and value is a unique random text, so that a search of a disk finds what is left.

import { expect, onTestFinished, vi } from 'vitest';
import type { SimRandom } from '../../../jepsen-lite/runtime/random.js';
import type { SimWorld } from '../../../jepsen-lite/runtime/sim-world.js';
import { SimCluster } from '../../../jepsen-lite/sim/cluster.js';
import type { Client } from '../../../src/client/index.js';
import type { NodeConfig } from '../../../src/config.js';
import { Sealer } from '../../../src/disk/encryption/sealer.js';
import type { NodeServices } from '../../../src/kv/node-services.js';
import type { Node } from '../../../src/node/node.js';
import { occurrences, type Places, placesOn } from '../../support/disk-search.js';

export const WAIT_MS = 120_000;
export const ENCRYPTED: Partial<NodeConfig> = { encryption: { keys: async () => [Buffer.alloc(32, 1)] } };
const TAG_BYTES = 16;

export class ErasureScene {
  readonly cluster: SimCluster;
  readonly world: SimWorld;
  readonly random: SimRandom;
  readonly client: Client;
  /** What was encrypted, by the first bytes of the authentication tag that marks its ciphertext. */
  readonly #sealed = new Map<number, { readonly tag: Buffer; readonly plain: Buffer }>();

  private constructor(cluster: SimCluster) {
    this.cluster = cluster;
    this.world = cluster.world;
    this.random = cluster.world.randomOf('erasure');
    this.client = cluster.client('c', { retryWrites: true });
    const { seal } = Sealer.prototype;
    const sealed = this.#sealed;
    const spy = vi.spyOn(Sealer.prototype, 'seal').mockImplementation(function (this: Sealer, place, parts) {
      const out = seal.call(this, place, parts);
      const tag = Buffer.from(out.subarray(-TAG_BYTES));
      sealed.set(tag.readInt32LE(), { tag, plain: Buffer.concat(parts) });
      return out;
    });
    onTestFinished(() => {
      spy.mockRestore();
      cluster.closeClients();
    });
  }

  static async start(seed: number, size: number, config: Partial<NodeConfig> = {}): Promise<ErasureScene> {
    const scene = new ErasureScene(new SimCluster(seed, size, config));
    await scene.cluster.startAll();
    return scene;
  }

  wait<T>(promise: Promise<T>): Promise<T> {
    return this.world.wait(promise, WAIT_MS);
  }

  sleep(ms: number): Promise<void> {
    return new Promise((resolve) => this.world.after(ms, resolve));
  }

  services(name: string): NodeServices {
    return (this.cluster.node(name) as Node).services;
  }

  secret(): string {
    return Buffer.from(Array.from({ length: 12 }, () => this.random.below(256))).toString('base64url');
  }

  /** Stores a key in each partition that owns some, deletes them and compacts. Resolves to their names and values. */
  async erase(): Promise<string[]> {
    const { router } = this.services(this.cluster.leader as string);
    const secrets: string[] = [];
    for (const partition of router.routes.view.owners) {
      let key = this.secret();
      while (router.forKey(Buffer.from(key)).id !== partition) key = this.secret();
      const value = this.secret();
      await this.wait(this.client.kv.put(key, value));
      await this.wait(this.client.kv.delete(key));
      secrets.push(key, value);
    }
    await this.wait(this.compact());
    return secrets;
  }

  /** Compacts at a new revision, and resolves to it. */
  async compact(): Promise<number> {
    const { revision } = await this.client.kv.put('later', '');
    await this.client.kv.compact(revision);
    return revision;
  }

  async defragment(name: string, timeoutMs = 5_000): Promise<void> {
    using client = this.cluster.client('operator', { endpoints: [`${name}:2379`] });
    await client.maintenance.defragment({ timeoutMs });
  }

  /** Where the holder of the encryption key finds one of `secrets` on the member's disk. */
  found(name: string, secrets: Iterable<string>): string[] {
    const places = placesOn(this.cluster.machine(name).disk);
    const decrypted: Places = places.map(([place, content]) => {
      const plain: Buffer[] = [];
      for (let at = 0; this.#sealed.size > 0 && at + TAG_BYTES <= content.length; at++) {
        const record = this.#sealed.get(content.readInt32LE(at));
        if (record?.tag.equals(content.subarray(at, at + TAG_BYTES))) plain.push(record.plain);
      }
      return [`${place}, encrypted`, Buffer.concat(plain)];
    });
    return occurrences([...places, ...decrypted], secrets);
  }

  async expectErased(name: string, secrets: readonly string[]): Promise<void> {
    await this.wait(this.defragment(name));
    expect(this.found(name, secrets)).toEqual([]);
  }
}
