// Runs the availability check on a simulated cluster. It sends nothing and draws no random number, so a seed runs as it
// would without it.

import { AuthService } from '../../../proto/gen/auth.js';
import { AlarmAction, AlarmRequest, MaintenanceService } from '../../../proto/gen/rpc.js';
import { Code, errors, type RpcError } from '../../../src/errors.js';
import { MvccStore } from '../../../src/mvcc/state-machine.js';
import type { CallObserver } from '../../runtime/call-observer.js';
import type { SimCluster } from '../../sim/cluster.js';
import { isLarge } from '../../sim/large-shape.js';
import { hasTightLimit } from '../../sim/tight-limits.js';
import { Availability, EVERYWHERE } from './availability.js';
import type { FailedCall } from './failed-calls.js';
import { PresentFaults } from './present-faults.js';

const SAMPLE_MS = 100;
const TIMED_OUT = errors.timeout().message;
/** A change of a password reaches every healthy member within this time. */
const CHANGE_MS = 100;
const ENDS_LOGINS: readonly string[] = [AuthService.userChangePassword.path, AuthService.authEnable.path];
const NO_SPACE = errors.noSpace().message;

/** Create it when the cluster has started. Its anomalies become failures of the cluster. */
export class ClusterAvailability {
  readonly cluster: SimCluster;
  #passwordChangeMs = Number.NEGATIVE_INFINITY;
  readonly #availability: Availability;
  readonly #faults: PresentFaults;

  constructor(cluster: SimCluster) {
    this.cluster = cluster;
    this.#availability = new Availability(cluster.failures);
    this.#faults = new PresentFaults(cluster, this.#availability);
    this.#poll();
  }

  /** Whether no fault explains a failure at any member now. */
  get isCalm(): boolean {
    const { names, world } = this.cluster;
    return ![EVERYWHERE, ...names].some((scope) => this.#availability.isAffected(scope, world.nowMs));
  }

  checkCall(call: FailedCall): void {
    if (call.error.message === NO_SPACE && isLarge(this.cluster))
      this.cluster.failures.push(`${call.member} responds with NOSPACE although the data fits`);
    if (this.#availability.explains(call) || this.#isBeyondLimit(call) || this.#runsEarlierRelease(call.member)) return;
    if (this.#hasLostItsToken(call)) return;
    this.#faults.sample();
    this.#availability.checkCall(call);
  }

  #poll(): void {
    const { world, names, nodes, network } = this.cluster;
    for (const name of nodes.keys()) network.callObservers.set(name, this.#observe);
    this.#faults.sample();
    for (const name of names) if (!this.cluster.serves(name)) this.#availability.checkNotServing(name, world.nowMs);
    world.after(SAMPLE_MS, () => this.#poll());
  }

  readonly #observe: CallObserver = (call) => {
    const { world } = this.cluster;
    const startMs = world.nowMs;
    if (ENDS_LOGINS.includes(call.path)) this.#passwordChangeMs = startMs;
    const alarm = call.path === MaintenanceService.alarm.path && call.request && AlarmRequest.decode(call.request);
    if (alarm && alarm.action === AlarmAction.ACTIVATE)
      this.#availability.noteFault(EVERYWHERE, "an operator's alarm", startMs);
    return (error: RpcError) => this.checkCall({ ...call, error, startMs, endMs: world.nowMs });
  };

  /** A write that is in progress while its user's password changes, or the login is enabled, reports an unknown outcome, which is a timeout. */
  #hasLostItsToken({ error, startMs, endMs }: FailedCall): boolean {
    const changeMs = this.#passwordChangeMs;
    return error.message === TIMED_OUT && startMs >= changeMs - CHANGE_MS && endMs <= changeMs + CHANGE_MS;
  }

  /** Its known bugs cannot be fixed any more. */
  #runsEarlierRelease(name: string): boolean {
    const store = this.cluster.node(name)?.services.router.system.store;
    return store !== undefined && !(store instanceof MvccStore);
  }

  /** Whether the run has lowered a limit so far that the callers' data may exceed it. */
  #isBeyondLimit({ error, member }: FailedCall): boolean {
    if (error.message === NO_SPACE) return (this.cluster.node(member)?.services.config.quotaBytes ?? 0) > 0;
    return error.code === Code.resourceExhausted && hasTightLimit('shared');
  }
}
