// Maintenance operations. Status, defragment, hash and snapshot apply to the member that receives the request. To
// choose that member, create a client with a single endpoint.

import {
  AlarmAction,
  AlarmMember,
  type HashKVResponse,
  MaintenanceService,
  type StatusResponse,
} from '../../../proto/gen/rpc.js';
import { clientErrors } from '../../errors.js';
import { signal as abortSignal, check, checkMessage, checkOptions, flag, id, wholeNumber } from '../base/arguments.js';
import type { Connection } from '../connection/connection.js';
import { type CallOptions, callOptions } from '../connection/options.js';
import { responsesOf } from '../connection/responses.js';

export class Maintenance {
  readonly #connection: Connection;

  /** @internal */
  constructor(connection: Connection) {
    this.#connection = connection;
  }

  async status(options: CallOptions = {}): Promise<StatusResponse> {
    checkOptions(options, callOptions);
    return this.#connection.unary(MaintenanceService.status, {}, 'read', options);
  }

  /**
   * Hashes the keys at `revision` (0 for the latest). All members should return the same hash. `withHistory` includes the
   * changes since the last compaction; compare such hashes only if their `compactRevision` is equal.
   */
  async hashKv(revision = 0, options: CallOptions & { readonly withHistory?: boolean } = {}): Promise<HashKVResponse> {
    check('revision', revision, wholeNumber);
    checkOptions(options, { ...callOptions, withHistory: flag });
    const request = { revision, withHistory: options.withHistory };
    return this.#connection.unary(MaintenanceService.hashKV, request, 'read', options);
  }

  async alarms(options: CallOptions = {}): Promise<AlarmMember[]> {
    checkOptions(options, callOptions);
    const request = { action: AlarmAction.GET };
    return (await this.#connection.unary(MaintenanceService.alarm, request, 'read', options)).alarms;
  }

  /** Clears one alarm, after which the storage quota is checked again. Returns the alarms that were cleared. */
  async disarm(alarm: AlarmMember, options: CallOptions = {}): Promise<AlarmMember[]> {
    checkMessage('alarm', alarm, AlarmMember);
    checkOptions(options, callOptions);
    const request = { action: AlarmAction.DEACTIVATE, ...alarm };
    return (await this.#connection.unary(MaintenanceService.alarm, request, 'write', options)).alarms;
  }

  async defragment(options: CallOptions = {}): Promise<void> {
    checkOptions(options, callOptions);
    await this.#connection.unary(MaintenanceService.defragment, {}, 'write', options);
  }

  /** Transfers leadership. It must be sent to the leader; other members reject it with `etcdserver: not leader`. */
  async moveLeader(to: bigint, options: CallOptions = {}): Promise<void> {
    check('to', to, id);
    checkOptions(options, callOptions);
    await this.#connection.unary(MaintenanceService.moveLeader, { targetID: to }, 'write', options);
  }

  /**
   * Streams a snapshot of the member in chunks. The last 32 bytes are the SHA-256 hash of the preceding bytes. A member with
   * encryption at rest encrypts the snapshot with its key, unless `plaintext` is set.
   */
  async *snapshot(
    options: { readonly signal?: AbortSignal; readonly plaintext?: boolean } = {},
  ): AsyncGenerator<Uint8Array> {
    checkOptions(options, { signal: abortSignal, plaintext: flag });
    const request = { plaintext: options.plaintext === true };
    const waiting = { signal: options.signal, interrupted: clientErrors.snapshotCanceled };
    for await (const { blob } of responsesOf(this.#connection, MaintenanceService.snapshot, request, waiting))
      yield blob;
  }
}
