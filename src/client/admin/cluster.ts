// Lists and changes the members of the cluster.

import { ClusterService, type Member } from '../../../proto/gen/rpc.js';
import { check, checkOptions, flag, id as identifier, texts } from '../base/arguments.js';
import type { Connection } from '../connection/connection.js';
import { type CallOptions, callOptions } from '../connection/options.js';

export class Cluster {
  readonly #connection: Connection;

  /** @internal */
  constructor(connection: Connection) {
    this.#connection = connection;
  }

  async members(options: CallOptions = {}): Promise<Member[]> {
    checkOptions(options, callOptions);
    return (await this.#connection.unary(ClusterService.memberList, { linearizable: true }, 'read', options)).members;
  }

  /** Adds a member and returns it. The member participates once its process has been started. */
  async add(
    peerURLs: readonly string[],
    options: CallOptions & { readonly learner?: boolean } = {},
  ): Promise<Member | undefined> {
    check('peerURLs', peerURLs, texts);
    checkOptions(options, { ...callOptions, learner: flag });
    const request = { peerURLs, isLearner: options.learner };
    return (await this.#connection.unary(ClusterService.memberAdd, request, 'write', options)).member;
  }

  async remove(id: bigint, options: CallOptions = {}): Promise<void> {
    check('id', id, identifier);
    checkOptions(options, callOptions);
    await this.#connection.unary(ClusterService.memberRemove, { ID: id }, 'write', options);
  }

  async update(id: bigint, peerURLs: readonly string[], options: CallOptions = {}): Promise<void> {
    check('id', id, identifier);
    check('peerURLs', peerURLs, texts);
    checkOptions(options, callOptions);
    await this.#connection.unary(ClusterService.memberUpdate, { ID: id, peerURLs }, 'write', options);
  }

  /** Promotes a learner to a voter. */
  async promote(id: bigint, options: CallOptions = {}): Promise<void> {
    check('id', id, identifier);
    checkOptions(options, callOptions);
    await this.#connection.unary(ClusterService.memberPromote, { ID: id }, 'write', options);
  }
}
