// What a promotion needs of the source besides its changes (docs/design/standby.md).

import type { RecordPage, RecordPosition } from '../../../proto/gen/changes.js';
import type { DescribeResponse } from '../../../proto/gen/hexkeep.js';
import type { RangeRequest, RangeResponse } from '../../../proto/gen/rpc.js';
import type { ExchangeRequestInit, ExchangeResponse } from '../../../proto/gen/standby.js';

export interface LeaseTimes {
  /** In whole seconds, rounded towards zero. */
  readonly leftSeconds: number;
  readonly ttlSeconds: number;
}

export interface SourceControl {
  /** The times of those of the leases that exist. */
  leaseTimes(ids: readonly bigint[], signal: AbortSignal): Promise<ReadonlyMap<bigint, LeaseTimes>>;
  /**
   * Makes the source refuse writes until an operator disarms its alarm. Resolves to false if it still accepts
   * deletions, as Hexkeep does below cluster version 6.
   */
  fence(signal: AbortSignal): Promise<boolean>;
  /** Rejects, without changing anything, if `switchOver` would not make this standby the only cluster that serves. */
  checkSwitchover?(standbyId: bigint, signal: AbortSignal): Promise<void>;
  /** Like `fence`, but the source also refuses reads, watches and keep-alives. `standbyId` is an incarnation ID. */
  switchOver?(standbyId: bigint, signal: AbortSignal): Promise<void>;
  /** The incarnation ID that the source's clients see. Undefined for etcd. */
  incarnationId?(signal: AbortSignal): Promise<bigint | undefined>;
  /** The next idempotency records of every group. Undefined for etcd and releases before 0.4.0. @internal */
  records?(positions: readonly RecordPosition[], signal: AbortSignal): Promise<readonly RecordPage[] | undefined>;
  /** Undefined for etcd, releases before 0.4.0, and a cluster that `switchOver` has marked. @internal */
  exchange?(request: ExchangeRequestInit, signal: AbortSignal): Promise<ExchangeResponse | undefined>;
  /** Needs no login. Undefined for etcd. @internal */
  describe?(signal: AbortSignal): Promise<DescribeResponse | undefined>;
  /** Whether authentication is enabled. @internal */
  hasLogin?(signal: AbortSignal): Promise<boolean>;
  /** A linearizable read. @internal */
  range?(request: RangeRequest, signal: AbortSignal): Promise<RangeResponse>;
  close(): void;
}
