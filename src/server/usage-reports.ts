// What the Usage and Watch services need from src/observability/usage, which is a layer above them.

import type { Event } from '../../proto/gen/kv.js';
import type { RangeRequest } from '../../proto/gen/rpc.js';
import type {
  StoredRequest,
  StoredResponseInit,
  TrafficRequest,
  TrafficResponseInit,
  UsageViewer,
} from '../../proto/gen/usage.js';
import type { KeySpan } from '../mvcc/format/key-range.js';
import type { CallContext } from '../rpc/handlers.js';
import type { RequestObserver } from './request-observer.js';

/** The caller of a streaming RPC. */
export interface StreamClient extends Pick<CallContext, 'peer' | 'commonName'> {
  /** Undefined if authentication is disabled, and before the first request. */
  user(): string | undefined;
}

/** One client's watch stream. */
export interface WatchClient extends StreamClient {
  watches(): Iterable<KeySpan>;
}

export interface StreamObserver {
  watchOpened(client: WatchClient): void;
  watchClosed(client: WatchClient): void;
  /** Runs for every response with events, so it must not allocate in the common case. */
  eventsSent(client: WatchClient, events: readonly Event[], bytes: number): void;
  /** Runs for every message of a RangeStream. */
  rangeSent(client: StreamClient, request: RangeRequest, bytes: number, isFirst: boolean): void;
}

/** A `viewer` restricts a report to what that user may see. Both reports reject with RpcError. */
export interface UsageReports {
  readonly observer: RequestObserver & StreamObserver;
  stored(
    request: StoredRequest,
    viewer: UsageViewer | undefined,
    call?: Pick<CallContext, 'onCancel'>,
  ): Promise<StoredResponseInit>;
  traffic(request: TrafficRequest, viewer: UsageViewer | undefined): Promise<TrafficResponseInit>;
}
