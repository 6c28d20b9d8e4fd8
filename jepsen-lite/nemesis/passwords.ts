// Changes the password of the workloads' user, in the cluster and in the workloads' source of credentials.

import { sleep } from '../../src/runtime/sleep.js';
import type { SimRandom } from '../runtime/random.js';
import { APPLICATION, distribute } from '../sim/authentication.js';
import type { SimCluster } from '../sim/cluster.js';

const RETRY_MS = 100;

export class PasswordChanges {
  readonly #cluster: SimCluster;
  #changes = 0;
  /** A request has failed, and may still take effect. Later changes keep its password, so that it cannot undo them. */
  #isUncertain = false;
  /** How many of the two sides do not have the latest password yet. */
  #behind = 0;

  constructor(cluster: SimCluster) {
    this.#cluster = cluster;
  }

  get idle(): boolean {
    return this.#behind === 0;
  }

  /** One side gets the password now, and the other when the fault ends. */
  begin(random: SimRandom): readonly [what: string, end: () => void] | undefined {
    if (this.#cluster.credentials === undefined || !this.idle) return undefined;
    if (!this.#isUncertain) this.#changes++;
    const password = `password ${this.#changes}`;
    const inCluster = (): void => void this.#change(password);
    const inClients = (): void => {
      distribute(this.#cluster, password);
      this.#behind--;
    };
    this.#behind = 2;
    const isClusterFirst = random.float() < 0.5;
    (isClusterFirst ? inCluster : inClients)();
    return isClusterFirst ? ['first in the cluster', inClients] : ['first in the clients', inCluster];
  }

  async #change(password: string): Promise<void> {
    for (;;) {
      // The members may have changed since the last attempt.
      const client = this.#cluster.client('nemesis');
      try {
        await client.users.changePassword(APPLICATION.username, password);
        this.#behind--;
        return;
      } catch {
        this.#isUncertain = true;
      } finally {
        client.close();
      }
      await sleep(this.#cluster.world, RETRY_MS);
    }
  }
}
