// A member's usage reports for the whole cluster (docs/design/observability.md).

import {
  MemberTrafficRequest,
  StoredOrder,
  type StoredRequest,
  type StoredResponseInit,
  TrafficOrder,
  TrafficRequest,
  TrafficResponse,
  type TrafficResponseInit,
} from '../../../proto/gen/usage.js';
import { errors } from '../../errors.js';
import type { NodeServices } from '../../kv/node-services.js';
import { limits } from '../../limits.js';
import { PeerMethod } from '../../multiraft/group-handle.js';
import type { CallContext } from '../../rpc/handlers.js';
import type { UsageReports } from '../../server/usage-reports.js';
import { MemberCall } from '../diagnostics/member-calls.js';
import { MemberTraffic } from './member-traffic.js';
import { StoredUsage } from './stored-usage.js';
import { TrafficTable } from './traffic-table.js';
import type { Viewer } from './viewer.js';

const SLASH = Buffer.from('/');

function atMost(name: string, value: number, max: number): number {
  if (value > max) throw errors.invalidUsageRequest(`${name} is ${value}, but may be at most ${max}`);
  return value;
}

/** Checks the fields that both requests have, and fills in their defaults. */
function checked<T extends StoredRequest | TrafficRequest>(request: T, orders: object): T {
  const { prefix, separator, depth, order } = request;
  atMost('the length of the prefix', prefix.length, limits.routingPrefixBytesMax);
  atMost('the length of the separator', separator.length, 1);
  atMost('the depth', depth, limits.usageDepthMax);
  if (!Object.values(orders).includes(order)) throw errors.invalidUsageRequest(`unknown order ${order}`);
  return { ...request, depth: depth || 1, separator: separator.length === 0 ? SLASH : separator };
}

/** Create it once per node. It starts no timer and sends no message until a report is requested. */
export class ClusterUsage implements UsageReports {
  readonly observer: MemberTraffic;
  readonly #stored: StoredUsage;
  readonly #members: MemberCall;

  constructor(services: Pick<NodeServices, 'hasGroup' | 'memberId' | 'peer' | 'router' | 'runtime'>) {
    this.observer = new MemberTraffic(services.runtime, Number(BigInt.asUintN(31, services.memberId)));
    this.#stored = new StoredUsage(services);
    this.#members = new MemberCall(services, PeerMethod.usageTraffic, async (body) => {
      const { request = TrafficRequest.empty(), viewer } = MemberTrafficRequest.decode(Buffer.from(body));
      return TrafficResponse.encode(await this.observer.report(checked(request, TrafficOrder), viewer));
    });
  }

  async stored(
    request: StoredRequest,
    viewer: Viewer,
    call?: Pick<CallContext, 'onCancel'>,
  ): Promise<StoredResponseInit> {
    const limit = atMost('the limit', request.limit, limits.usageChildrenMax) || limits.usageChildrenDefault;
    return this.#stored.report({ ...checked(request, StoredOrder), limit }, viewer, call);
  }

  async traffic(given: TrafficRequest, viewer: Viewer): Promise<TrafficResponseInit> {
    const limit = atMost('the limit', given.limit, limits.trafficRowsMax) || limits.trafficRowsDefault;
    const wantedMs =
      atMost('the window in ms', given.windowMs, limits.trafficWindowMsMax) || limits.trafficWindowMsDefault;
    const keptMs = viewer === undefined ? limits.trafficWindowMsMax : limits.trafficWindowMsDefault;
    const request = { ...checked(given, TrafficOrder), windowMs: Math.min(wantedMs, keptMs) };
    const { responses, absent } = await this.#members.all(MemberTrafficRequest.encode({ request, viewer }));
    // This member is never down, so it has refused. A report of no members would look like an idle cluster.
    if (responses.length === 0) throw errors.tooManyRequests();
    const table = new TrafficTable(request);
    let windowMs = 1;
    for (const { body } of responses) {
      const report = TrafficResponse.decode(body);
      table.merge(report);
      windowMs = Math.max(windowMs, report.windowMs);
    }
    return { ...table.lists(limit), windowMs, missingMembers: absent.map(({ name }) => name) };
  }

  /** Cancels the running scans. */
  close(): void {
    this.#stored.close();
  }
}
