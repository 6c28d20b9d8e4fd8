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
   * deletions.
   */
  fence(signal: AbortSignal): Promise<boolean>;
  /** The incarnation ID that the source's clients see. Undefined for etcd. */
  incarnationId?(signal: AbortSignal): Promise<bigint | undefined>;
  /** The next idempotency records of every group. Undefined for a source that serves none, such as etcd. @internal */
  records?(positions: readonly RecordPosition[], signal: AbortSignal): Promise<readonly RecordPage[] | undefined>;
  /**
   * Undefined for a cluster without this method, such as etcd, and for one with the mark of a switchover. The step CHECK
   * rejects at such a mark instead.
   *
   * @internal
   */
  exchange?(request: ExchangeRequestInit, signal: AbortSignal): Promise<ExchangeResponse | undefined>;
  /** Needs no login. Undefined for etcd. @internal */
  describe?(signal: AbortSignal): Promise<DescribeResponse | undefined>;
  /** Whether authentication is enabled. @internal */
  hasLogin?(signal: AbortSignal): Promise<boolean>;
  /** A linearizable read. @internal */
  range?(request: RangeRequest, signal: AbortSignal): Promise<RangeResponse>;
  close(): void;
}
