// Carries out the output of a replica's Raft core: it sends messages, appends and applies entries, and installs snapshots.

import { errors } from '../../errors.js';
import { limits } from '../../limits.js';
import type { MvccStore } from '../../mvcc/state-machine.js';
import {
  type Message,
  MessageType,
  NO_NODE,
  type NodeId,
  type RaftCore,
  type Ready,
  type SnapshotMeta,
} from '../../raft/raft-types.js';
import { poll } from '../../runtime/poll.js';
import type { LogShare } from '../../storage/log-budget.js';
import type { GroupHandle } from '../group-handle.js';
import type { ReplicaTiming } from '../timing/replica-timing.js';
import type { Peer } from '../transport/peer.js';
import type { GroupHost } from './group-host.js';
import { checkMessage } from './peer-input.js';
import type { GroupParts, ReplicaShared } from './replica-context.js';
import { Appender, Applier } from './replicate.js';
import { Installer, SnapshotSender } from './snapshot.js';

type Host = Pick<GroupHost<GroupHandle>, 'self' | 'runtime' | 'peer' | 'seen' | 'fail' | 'disks'>;

interface Replica extends ReplicaShared {
  readonly timing: ReplicaTiming;
  readonly withholdsState: () => boolean;
  readonly updateLeadership: () => void;
  readonly scheduleIfDue: () => void;
}

export class ReadyHandler {
  readonly installer: Installer;
  readonly #id: number;
  readonly #raft: RaftCore;
  readonly #store: MvccStore;
  readonly #log: GroupParts['log'];
  readonly #host: Host;
  readonly #replica: Replica;
  readonly #applier: Applier;
  readonly #appender: Appender;
  readonly #snapshots: SnapshotSender;
  readonly #visibleListeners: (() => void)[] = [];
  #appliedTerm: number;

  constructor(parts: GroupParts, host: Host, replica: Replica) {
    const { timers, logger } = host.runtime;
    this.#id = parts.id;
    this.#raft = parts.raft;
    this.#store = parts.store;
    this.#log = parts.log;
    this.#host = host;
    this.#replica = replica;
    this.#appliedTerm = parts.store.appliedTerm;
    this.#applier = new Applier(parts.raft, parts.store, timers, {
      visible: () => this.#applied(),
      // Synced, so that the new voters can elect a leader even if all of them crash and lose the commit index.
      configured: () => parts.state.sync(),
      failed: (error) => host.fail(error),
    });
    this.#snapshots = new SnapshotSender(parts.id, parts.store, host.runtime);
    this.#appender = new Appender(parts, {
      timing: replica.timing,
      send: (message) => this.#send(message),
      stepped: replica.scheduleIfDue,
      fail: (error) => host.fail(error),
    });
    const drain = (): Promise<void> => this.#applier.drain();
    const take = (message: Message): void => {
      if (message.from !== NO_NODE) checkMessage(message, parts.raft);
      replica.take(message);
    };
    const isDiskExhausted = (): boolean => host.disks.isExhausted;
    this.installer = new Installer(parts, { self: host.self, timers, logger, take, drain, isDiskExhausted });
  }

  /** Whether no entry is being written and no snapshot is being installed. */
  get isIdle(): boolean {
    return this.#appender.isIdle && this.installer.isIdle;
  }

  get storedTerm(): number {
    return this.#appender.storedTerm;
  }

  /** Registers a listener for when the applied state may have advanced. */
  onVisible(fn: () => void): void {
    this.#visibleListeners.push(fn);
  }

  /** Call it when the replica's log and state have been discarded. */
  forget(): void {
    this.#appender.forget();
    this.#appliedTerm = 0;
  }

  limitLog(shareOf: (bytes: number) => LogShare): void {
    // While a snapshot is installed or the replica is discarded, the log does not continue from the state.
    if (!this.installer.busy && !this.#replica.isClosed()) this.#appender.cutToShare(shareOf);
  }

  /** Resolves when the log has no entry up to `index`, and the record of that is queued. It waits for their flush. */
  async truncateLog(index: number): Promise<void> {
    const isDone = (): boolean => {
      if (this.#replica.isClosed()) throw errors.stopped();
      if (this.installer.busy) return false;
      // The log of a discarded replica ends before `index`.
      if (this.#log.firstIndex > Math.min(index, this.#log.lastIndex)) return true;
      this.#appender.cutTo(index);
      return false;
    };
    await poll(this.#host.runtime, isDone, limits.defragmentCheckMs);
  }

  /** Ends appending and installing. */
  close(): void {
    this.#appender.close();
    this.installer.close();
  }

  /** Resolves when no entry is being applied. */
  stopApplying(): Promise<void> {
    return this.#applier.stop();
  }

  /** Sends the messages of a Ready, appends its entries and applies its committed entries. */
  handle(rd: Ready): void {
    this.#replica.quiescence.handling(rd);
    if (rd.softState !== undefined) this.#replica.updateLeadership();
    for (const message of rd.messages) this.#send(message);
    if (rd.snapshot !== undefined) {
      this.installer.busy = true;
      this.#install(rd, rd.snapshot).catch((error) => {
        if (!this.#replica.isClosed()) this.#host.fail(error);
      });
      return;
    }
    this.#appender.append(rd);
    this.#applier.add(rd.committed);
    this.#replica.reads.ended(rd);
  }

  #send(message: Message): void {
    const peer = this.#host.peer(message.to);
    if (message.type === MessageType.snapshot) return this.#sendSnapshot(message.to, peer);
    const traces = this.#replica.timing.spans?.tracesOf(message.entries);
    const sent = peer?.sendRaft(this.#id, message, this.#replica.quiescence.numberFor(message), traces) ?? false;
    if (!sent && message.type === MessageType.append) this.#raft.reportUnreachable(message.to);
  }

  #sendSnapshot(to: NodeId, peer: Peer | undefined): void {
    this.#snapshots.send(this.#replica.withholdsState() ? undefined : peer, this.#raft.term).then(
      (ok) => {
        if (this.#replica.isClosed()) return;
        this.#raft.reportSnapshot(to, ok);
        this.#replica.scheduleIfDue();
      },
      (error) => this.#host.fail(error),
    );
  }

  /** Installs a snapshot: the state first, then the log. */
  async #install(rd: Ready, meta: SnapshotMeta): Promise<void> {
    await this.installer.install(meta);
    this.#replica.proposals.superseded(errors.timeoutConnectionLost);
    this.#appender.restart(rd, meta, () => {
      this.#replica.needsTicks(true);
      this.installer.installed();
      this.#applier.add(rd.committed);
      this.#replica.reads.ended(rd);
      this.#applied();
    });
  }

  /** Called when the applied state may have advanced. */
  #applied(): void {
    const { appliedIndex, appliedTerm } = this.#store;
    this.#raft.applied(appliedIndex);
    this.installer.applied(appliedIndex);
    this.#replica.timing.applied(appliedIndex);
    this.#replica.reads.applied(appliedIndex, appliedTerm);
    this.#host.seen.learn(this.#store.revision);
    if (appliedTerm > this.#appliedTerm) {
      this.#appliedTerm = appliedTerm;
      this.#replica.proposals.termApplied(appliedTerm);
    }
    this.#appender.cut();
    for (const listener of this.#visibleListeners) listener();
    this.#replica.scheduleIfDue();
  }
}
