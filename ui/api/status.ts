// The cluster's status as seen by the member that serves this page. It is available even without a quorum.

import { hexId, num } from '../model/format.js';
import { call, type Header, LoginNeeded, NoResponse, session } from './gateway.js';

export interface Member {
  readonly id: string;
  readonly name: string;
  /** The position among the members by name. It selects the colour and the shape. */
  readonly index: number;
  readonly state: 'up' | 'down' | 'not started';
  readonly isLearner: boolean;
  /** The first client URL; undefined until the member has published one. */
  readonly url: string | undefined;
}

export interface ClusterStatus {
  /** ID of the member that serves the page; undefined before its first response. */
  readonly self: string | undefined;
  readonly responds: boolean;
  readonly needsLogin: boolean;
  /** Why /health fails; undefined if it succeeds. */
  readonly problem: string | undefined;
  readonly hasLeader: boolean;
  readonly isAuthEnabled: boolean;
  readonly quotaBytes: number;
  readonly members: readonly Member[];
}

interface MemberList {
  readonly members?: readonly {
    readonly ID: string;
    readonly name?: string;
    readonly isLearner?: boolean;
    readonly clientURLs?: readonly string[];
  }[];
}

interface StatusResponse {
  readonly header?: Header;
  readonly leader?: string;
}

interface Overview {
  readonly peers?: readonly { readonly member_id: string; readonly is_connected?: boolean }[];
  readonly quota_bytes?: string;
  readonly is_auth_enabled?: boolean;
}

/** A member that takes longer than this is shown as not responding. */
const TIMEOUT_MS = 5_000;
const OVERVIEW_TIMEOUT_MS = 2_000;

let current: ClusterStatus = {
  self: undefined,
  responds: true,
  needsLogin: false,
  problem: undefined,
  hasLeader: true,
  isAuthEnabled: false,
  quotaBytes: 0,
  members: [],
};

/** The most recently fetched status. */
export const status = (): ClusterStatus => current;

/** Fires `change` when the status differs from the one before. */
export const statusEvents = new EventTarget();

async function fetchProblem(): Promise<string | undefined> {
  try {
    // A former primary is a healthy standby.
    const response = await fetch('/health?exclude=SWITCHOVER', { signal: AbortSignal.timeout(TIMEOUT_MS) });
    const { reason } = await response.json();
    return response.ok ? undefined : String(reason);
  } catch {
    return 'the health check timed out';
  }
}

type LocalState = Pick<ClusterStatus, 'isAuthEnabled' | 'quotaBytes'> & {
  readonly disconnectedHexIds: readonly string[];
};

async function fetchLocalState(): Promise<LocalState> {
  try {
    const {
      peers = [],
      quota_bytes,
      is_auth_enabled = false,
    } = await call<Overview>('hexkeep/diagnostics/overview', {}, OVERVIEW_TIMEOUT_MS);
    const disconnectedHexIds = peers
      .filter(({ is_connected }) => is_connected !== true)
      .map(({ member_id }) => hexId(member_id));
    return { disconnectedHexIds, isAuthEnabled: is_auth_enabled, quotaBytes: num(quota_bytes) };
  } catch (error) {
    if (error instanceof LoginNeeded) throw error;
    // A member without a quorum cannot check a login, and a corrupt one refuses the request. Both still serve metrics.
    const text = await fetch('/metrics', { signal: AbortSignal.timeout(TIMEOUT_MS) }).then(
      (response) => response.text(),
      () => '',
    );
    const disconnectedHexIds = [...text.matchAll(/^hexkeep_peer_up\{peer="(\w+)"\} 0$/gm)].map(([, id = '']) => id);
    return {
      disconnectedHexIds,
      isAuthEnabled: current.self === undefined ? session() !== undefined : current.isAuthEnabled,
      quotaBytes: current.quotaBytes,
    };
  }
}

async function load(): Promise<ClusterStatus> {
  const [{ members = [] }, { header, leader }, { disconnectedHexIds, ...local }] = await Promise.all([
    call<MemberList>('cluster/member/list', { linearizable: false }, TIMEOUT_MS),
    call<StatusResponse>('maintenance/status', {}, TIMEOUT_MS),
    fetchLocalState(),
  ]);
  // A member has no name until it starts. Such members come last, so that they do not change the others' colours.
  const sorted = members.toSorted(
    (a, b) =>
      Number(!a.name) - Number(!b.name) || (a.name ?? a.ID).localeCompare(b.name ?? b.ID, 'en', { numeric: true }),
  );
  return {
    ...local,
    self: header?.member_id,
    responds: true,
    needsLogin: false,
    problem: leader === undefined ? 'no leader' : await fetchProblem(),
    hasLeader: leader !== undefined,
    members: sorted.map(({ ID, name, isLearner = false, clientURLs = [] }, index) => ({
      id: ID,
      name: name ?? hexId(ID),
      index,
      state: name === undefined ? 'not started' : disconnectedHexIds.includes(hexId(ID)) ? 'down' : 'up',
      isLearner,
      url: clientURLs.find((url) => /^https?:\/\//.test(url)),
    })),
  };
}

let newestRefresh = 0;

export async function refreshStatus(): Promise<void> {
  const refresh = ++newestRefresh;
  const next = await load().catch((error: Error): ClusterStatus => {
    const needsLogin = error instanceof LoginNeeded;
    return { ...current, responds: !(error instanceof NoResponse), needsLogin, problem: error.message };
  });
  // A request from before a login may finish after one from after it.
  if (refresh !== newestRefresh || JSON.stringify(next) === JSON.stringify(current)) return;
  current = next;
  statusEvents.dispatchEvent(new Event('change'));
}
