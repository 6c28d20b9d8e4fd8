// The live values behind the metrics, for components that need them without a scrape.

import type { Distribution } from './distribution.js';

export interface MethodFigures {
  readonly started: number;
  /** Completed calls, indexed by gRPC status code. */
  readonly finished: ArrayLike<number>;
  /** Only unary calls and range streams are recorded. */
  readonly latency: Distribution;
}

export interface PeerFigures {
  readonly roundTrip: Distribution;
  /** The round-trip time of the last probe that got a response. */
  readonly lastMs: number | undefined;
  /** Probe intervals in which the peer was disconnected or its response was overdue. */
  readonly failures: number;
}

export interface CertificateExpiry {
  readonly use: `${'client' | 'peer'}${'' | '-outgoing' | '-ca'}`;
  readonly file: string;
  /** Milliseconds since the epoch. */
  readonly expiresMs: number;
}

export interface TlsFileState {
  readonly use: CertificateExpiry['use'] | `${'client' | 'peer'}-crl`;
  readonly file: string;
  /** Why the member goes on with an earlier version of the file. A restart loads one that is `isUsable`, and fails otherwise. */
  readonly refusal: { readonly reason: string; readonly isUsable: boolean } | undefined;
}

export interface DiskSpace {
  readonly directory: 'data' | 'log';
  readonly path: string;
  readonly availableBytes: number;
  readonly sizeBytes: number;
}

/** Facts about the machine, which a simulated member does not have. The methods omit what they cannot read. */
export interface Machine {
  certificates(): Promise<readonly CertificateExpiry[]>;
  tlsFiles(): Promise<readonly TlsFileState[]>;
  disks(): Promise<readonly DiskSpace[]>;
}

export interface Figures {
  readonly logSync: Distribution;
  readonly backendCommit: Distribution;
  /** Event-loop delay. */
  readonly tickDelay: Distribution;
  /** By RPC path, such as `/etcdserverpb.KV/Range`. */
  readonly calls: ReadonlyMap<string, MethodFigures>;
  /** By member ID. Empty if peers are not probed. */
  readonly peers: ReadonlyMap<bigint, PeerFigures>;
  readonly machine: Machine | undefined;
}
