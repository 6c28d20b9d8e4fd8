// The cluster's status as seen by the member that serves this page. It is available even without a quorum.

import { call, LoginNeeded } from './api.js';

export interface KnownMember {
  readonly id: string;
  readonly name: string;
  /** The member has started before, and the serving member cannot reach it now. */
  readonly isDown: boolean;
  /** False for a member that was added but has never started. */
  readonly isStarted: boolean;
  /** The member's first client URL; undefined until it has published one. */
  readonly url: string | undefined;
}

export interface ClusterStatus {
  /** ID of the member that serves the page; undefined before its first response. */
  readonly self: string | undefined;
  readonly responds: boolean;
  /** The member reports its status only to authenticated users. */
  readonly needsLogin: boolean;
  readonly isHealthy: boolean;
  readonly hasLeader: boolean;
  readonly members: readonly KnownMember[];
}

interface MemberList {
  readonly members?: {
    readonly ID: string;
    readonly name?: string;
    readonly clientURLs?: readonly string[];
  }[];
}

interface Status {
  readonly header?: { readonly member_id?: string };
  readonly leader?: string;
}

/** A member that takes longer than this is shown as not responding. */
const TIMEOUT_MS = 3_000;

let status: ClusterStatus = {
  self: undefined,
  responds: true,
  needsLogin: false,
  isHealthy: true,
  hasLeader: true,
  members: [],
};

/** The most recently fetched status. */
export const lastStatus = (): ClusterStatus => status;

/** Hexadecimal IDs of the members whose peer connection to the serving member is down. */
async function lostPeers(signal: AbortSignal): Promise<ReadonlySet<string>> {
  const text = await (await fetch('/metrics', { signal })).text();
  return new Set([...text.matchAll(/^hexkeep_peer_up\{peer="(\w+)"\} 0$/gm)].map(([, id = '']) => id));
}

/** Throws LoginNeeded if a login is required. Unlike member list and status, this request always needs one, and it works without a leader. */
async function checkLogin(signal: AbortSignal): Promise<void> {
  try {
    await call('hexkeep/partitions/locate', { key: btoa('/') }, signal);
  } catch (error) {
    if (error instanceof LoginNeeded) throw error;
  }
}

/** Fetches the current status. */
export async function fetchStatus(): Promise<ClusterStatus> {
  const signal = AbortSignal.timeout(TIMEOUT_MS);
  try {
    const [{ members = [] }, { header, leader }, lost, health] = await Promise.all([
      call<MemberList>('cluster/member/list', { linearizable: false }, signal),
      call<Status>('maintenance/status', {}, signal),
      lostPeers(signal),
      fetch('/health', { signal }),
      checkLogin(signal),
    ]);
    status = {
      self: header?.member_id,
      responds: true,
      needsLogin: false,
      isHealthy: health.ok,
      hasLeader: leader !== undefined,
      members: members
        .sort((a, b) => (a.name ?? '').localeCompare(b.name ?? '', 'en', { numeric: true }))
        .map(({ ID, name = '', clientURLs = [] }) => ({
          id: ID,
          name,
          isStarted: name !== '',
          isDown: name !== '' && lost.has(BigInt(ID).toString(16)),
          url: clientURLs[0],
        })),
    };
  } catch (error) {
    const needsLogin = error instanceof LoginNeeded;
    status = { ...status, responds: needsLogin, needsLogin, isHealthy: false };
  }
  return status;
}
