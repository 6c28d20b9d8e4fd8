// The errors of a client of several regional clusters (docs/guide/regions.md).

import { Code, RpcError } from './rpc-error.js';

export const regionalErrors = {
  noRegion: (key: string): RpcError =>
    new RpcError(
      Code.invalidArgument,
      `no region has the key ${JSON.stringify(key)}: add its prefix to a region, to the mirrored prefixes or to the counters`,
    ),
  spansRegions: (first: string, second: string): RpcError =>
    new RpcError(
      Code.failedPrecondition,
      `the request spans the clusters of two regions: ${first}, but ${second}; send one request to each region`,
    ),
  wrongRegion: (region: string, reason: string): RpcError =>
    new RpcError(Code.failedPrecondition, `the request cannot go to region ${region}: ${reason}`),
  withoutKeys: (): RpcError =>
    new RpcError(Code.invalidArgument, 'the request has no key that selects a region: send it through one region'),
  emptySource: (prefix: string, revision: number, copiedRevision: number): RpcError =>
    new RpcError(
      Code.failedPrecondition,
      `the home region has no keys under ${JSON.stringify(prefix)}, and went back from revision ${copiedRevision} to ${revision}; the copy is kept until the region is restored or has such a key`,
    ),
  noStandby: (region: string, endpoints: string, reason: string): RpcError =>
    new RpcError(
      Code.failedPrecondition,
      `region ${region} could not fail over to the cluster at ${endpoints}: ${reason}`,
    ),
  twoPrimaries: (region: string): RpcError =>
    new RpcError(
      Code.unavailable,
      `both clusters of region ${region} accept writes, and neither has taken over from the other: stop one of them, or make it the standby`,
    ),
  onlyRestored: (region: string): RpcError =>
    new RpcError(
      Code.unavailable,
      `one cluster of region ${region} was restored, and the other, which may still serve, does not respond: if that is lost, run "kvctl standby promote --force" at the restored one`,
    ),
  awaitsPair: (refusal: string): RpcError => new RpcError(Code.unavailable, refusal),
  failedOver: (region: string): RpcError =>
    new RpcError(Code.unavailable, `region ${region} has failed over to its standby cluster`),
} as const;
