// What the workload needs from the system under test, and what it records about each request.

import type { Event } from '../../../proto/gen/kv.js';
import type * as rpc from '../../../proto/gen/rpc.js';

/** The request and response of each method. The names are those of `KVService` and `LeaseService`. */
interface Messages {
  range: [rpc.RangeRequest, rpc.RangeResponse];
  put: [rpc.PutRequest, rpc.PutResponse];
  deleteRange: [rpc.DeleteRangeRequest, rpc.DeleteRangeResponse];
  txn: [rpc.TxnRequest, rpc.TxnResponse];
  compact: [rpc.CompactionRequest, rpc.CompactionResponse];
  leaseGrant: [rpc.LeaseGrantRequest, rpc.LeaseGrantResponse];
  leaseRevoke: [rpc.LeaseRevokeRequest, rpc.LeaseRevokeResponse];
  /** One message of a keep-alive stream. */
  leaseKeepAlive: [rpc.LeaseKeepAliveRequest, rpc.LeaseKeepAliveResponse];
  leaseTimeToLive: [rpc.LeaseTimeToLiveRequest, rpc.LeaseTimeToLiveResponse];
  leaseLeases: [rpc.LeaseLeasesRequest, rpc.LeaseLeasesResponse];
}

export type Method = keyof Messages;
export type KvMethod = 'range' | 'put' | 'deleteRange' | 'txn';
export type Request<M extends Method = Method> = {
  [K in M]: { readonly method: K; readonly request: Messages[K][0] };
}[M];
export type Response<M extends Method = Method> = Messages[M][1];
export type Metadata = Readonly<Record<string, string>>;

export interface WatchConnection {
  /** Whether the member applies every revision itself. After a snapshot, it cannot know which watches have missed events. */
  readonly skipsNoRevision?: boolean;
  /** The member's memory for the events of one revision, if it is known. A watch that needs more is cancelled. */
  readonly revisionBytesMax?: number;
  send(request: rpc.WatchRequest): void;
  /** Reads again after the listener has returned false. */
  resume(): void;
  close(): void;
}

export interface WatchListener {
  /** Returns false to stop reading until `resume`. A target may ignore that. */
  response(response: rpc.WatchResponse): boolean;
  /** The stream has failed. */
  ended(error?: Error): void;
}

/** A store that is empty at first, and that only the workload writes to and compacts. */
export interface Target {
  /** Whether revisions are consecutive, and a lease's keys are always deleted in one revision. */
  readonly isOnePartition: boolean;
  /** Must settle, and must not retry a request that may have taken effect. `caller` counts from 0. */
  call(request: Request, metadata: Metadata, caller: number): Promise<Response>;
  /** Whether a fault or a limit explains an error that the model does not know. The outcome is then unknown. */
  tolerates(error: unknown): boolean;
  /** Whether such an error promises that the request had no effect. */
  hadNoEffect?(error: unknown): boolean;
  /** Whether the member that has just sent this response gets no response from the sequencer. */
  lacksSequencer?(response: Response): boolean;
  /**
   * Called when a request starts. The returned function gets its response, and tells whether that must include the
   * writes that the same member had acknowledged (C8). It need not if a fault made the member give up waiting.
   */
  owesOwnWrites?(): (response: Response) => boolean;
  watch(listener: WatchListener): WatchConnection;
  /**
   * Reports every event in order, each revision within one tick, even if it is compacted at once. Without this, the
   * workload watches all keys, and compacts only what that watch has received.
   */
  observe?(listener: (event: Event) => void): void;
}

/** When a request ran. `start` and `end` come from one counter, so they order all requests. */
export interface Timing {
  readonly start: number;
  /** Infinite if the outcome is unknown, because the request may take effect at any later time. */
  readonly end: number;
  readonly startMs: number;
  readonly endMs: number;
  /** The highest revision of any linearizable response before the start. */
  readonly floor: number;
  /** See Target. */
  readonly lacksSequencer?: boolean;
  /** See Target. */
  readonly owesOwnWrites?: boolean;
  /** It is a read with bounded staleness. */
  readonly isBounded?: boolean;
  /** It has failed with an error that the model does not predict, but that promises that it had no effect. */
  readonly hadNoEffect?: boolean;
}

/** A finished request with all its retries. Its outcome is unknown if it has neither a response nor a refusal. */
export type Call<M extends Method = Method> = {
  [K in M]: Request<K> & Timing & { readonly response: Response<K> | undefined; readonly refusal: Refusal | undefined };
}[M];

/** The errors that the model predicts, by their names in src/errors. A refused request has no effect. */
export const REFUSALS = [
  'emptyKey',
  'invalidSortOption',
  'valueProvided',
  'leaseProvided',
  'emptyBounds',
  'tooManyOps',
  'duplicateKey',
  'keyNotFound',
  'futureRevision',
  'compacted',
  'notAnInteger',
  'sumOutOfBounds',
  'leaseNotFound',
  'leaseExists',
  'leaseTtlTooLarge',
] as const;
export type Refusal = (typeof REFUSALS)[number];

export const isKv = <T extends Request>(one: T): one is T & Request<KvMethod> =>
  one.method === 'range' || one.method === 'put' || one.method === 'deleteRange' || one.method === 'txn';
