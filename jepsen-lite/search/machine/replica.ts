// One process of a replica, from its start to its shutdown or crash.

import { migrateState } from '../../../src/migrations/old-state.js';
import { convertToRecords } from '../../../src/migrations/records/conversion.js';
import { getDeferredDeletions } from '../../../src/mvcc/format/deferred-deletions.js';
import { type MvccStore, openMvcc } from '../../../src/mvcc/state-machine.js';
import type { Logger, Runtime } from '../../../src/runtime/ports.js';
import { sleep } from '../../../src/runtime/sleep.js';
import { openStateStore } from '../../../src/storage/shared-state.js';
import type { GroupState } from '../../../src/storage/storage-types.js';
import { Endpoint } from './endpoint.js';
import type { Host } from './host.js';
import { GROUP, LogGroup, type ReplicaParts } from './log-group.js';

/** The share of starts that find their state in the layout of records. */
const AS_RECORDS_SHARE = 0.2;

export class Replica {
  readonly host: Host;
  readonly store: MvccStore;
  readonly group: LogGroup;
  readonly endpoint: Endpoint;
  readonly #parts: ReplicaParts;
  readonly #state: GroupState;

  /** Opens what is on the host's disk and replays the log from there. Never resolves if the host crashes first. */
  static async start(parts: ReplicaParts): Promise<Replica> {
    const { self, host, failed } = parts;
    // No disk fails, so nothing justifies an error in the log.
    const error: Logger['error'] = (fields, message) => failed(`${message}: ${Object.values(fields).join()}`);
    const logger: Logger = { debug: () => {}, info: () => {}, warn: error, error, child: () => logger };
    const runtime = host.runtime(logger);
    const { timers } = runtime;
    await sleep(timers, 0);
    const states = await openStateStore(runtime, '/state');
    states.onFailure(failed);
    const state = await states.openGroup(GROUP);
    // The state then has to be converted back, as after an upgrade from release 0.1.0.
    if (parts.dice.chance(AS_RECORDS_SHARE) && getDeferredDeletions(state).length === 0) {
      const disk = state.hold();
      await convertToRecords(disk).finally(disk.release);
    }
    await migrateState(state, logger);
    const store = await openMvcc({ self, state, quotaBytes: 0, logger, timers });
    parts.log.checkConf(store.appliedIndex, store.confState);
    return new Replica(parts, runtime, state, store);
  }

  private constructor(parts: ReplicaParts, runtime: Runtime, state: GroupState, store: MvccStore) {
    this.#parts = parts;
    this.#state = state;
    this.host = parts.host;
    this.store = store;
    this.group = new LogGroup(parts, store);
    this.endpoint = new Endpoint(parts, this.group, runtime);
    parts.log.replicas.set(parts.self, this.group);
    this.group.wake();
  }

  /** Stops applying entries for a while, and then skips them with a snapshot. Reads and watches go on meanwhile. */
  installSnapshot(source: Replica, afterMs: number): Promise<void> {
    const { store, host, group } = this;
    return group.betweenBatches(async () => {
      await sleep(host.runtime().timers, afterMs);
      await source.host.enter();
      await source.group.readIndex();
      const { index, term, confState, chunks } = await source.store.exportSnapshot();
      this.#parts.log.checkConf(index, confState);
      const received: Uint8Array[] = [];
      for await (const chunk of chunks) received.push(chunk);
      await host.enter();
      if (!group.isRunning || index <= store.appliedIndex) return;
      const replacement = this.#state.replace();
      for (const chunk of received) await store.importChunk(replacement, chunk);
      await store.suspend();
      await replacement.finish({ index, term });
      await store.reload();
    });
  }

  /** Fails the open requests, and applies no further batch. */
  disconnect(): void {
    this.#parts.log.replicas.delete(this.#parts.self);
    this.endpoint.close();
  }

  async shutDown(): Promise<void> {
    await this.host.enter();
    this.disconnect();
    await this.group.betweenBatches(() => this.store.close());
  }
}
