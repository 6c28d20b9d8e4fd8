// The cluster's status as seen by the member that serves this page. It is available even without a quorum.

import { hexId, num } from '../model/format.js';
import { call, type Header, LoginNeeded, NoLeader, NoResponse, session } from './gateway.js';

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
  /** Authentication is enabled and the member has no quorum, so it refuses every login and token. */
  readonly isLockedOut: boolean;
  readonly quotaBytes: number;
  readonly members: readonly Member[];
}

interface ListedMember {
  readonly ID: string;
  readonly name?: string;
  readonly isLearner?: boolean;
  readonly clientURLs?: readonly string[];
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
  isLockedOut: false,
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

type LocalState = Pick<ClusterStatus, 'self' | 'isAuthEnabled' | 'isLockedOut' | 'quotaBytes'> & {
  /** Whether each peer is connected, by member ID. */
  readonly peers: ReadonlyMap<string, boolean>;
};

async function readMetrics(): Promise<Pick<LocalState, 'self' | 'peers'>> {
  const text = await fetch('/metrics', { signal: AbortSignal.timeout(TIMEOUT_MS) }).then(
    (response) => response.text(),
    () => '',
  );
  const idOf = (hex = '0'): string => String(BigInt(`0x${hex}`));
  const self = /^etcd_server_id\{server_id="(\w+)"\}/m.exec(text)?.[1];
  const peers = [...text.matchAll(/^hexkeep_peer_up\{peer="(\w+)"\} ([01])$/gm)];
  return { self: self && idOf(self), peers: new Map(peers.map(([, id, up]) => [idOf(id), up === '1'])) };
}

async function fetchLocalState(): Promise<LocalState> {
  try {
    const overview = await call<Overview>('hexkeep/diagnostics/overview', {}, OVERVIEW_TIMEOUT_MS);
    return {
      self: current.self,
      peers: new Map(overview.peers?.map(({ member_id, is_connected = false }) => [member_id, is_connected])),
      isAuthEnabled: overview.is_auth_enabled ?? false,
      isLockedOut: false,
      quotaBytes: num(overview.quota_bytes),
    };
  } catch (error) {
    if (error instanceof LoginNeeded) throw error;
    // The request needs a leader only for the check of a login. A corrupt member also refuses it. Both serve metrics.
    const isLockedOut = error instanceof NoLeader;
    const wasAuthEnabled = current.self === undefined ? session() !== undefined : current.isAuthEnabled;
    return {
      ...(await readMetrics()),
      isLockedOut,
      isAuthEnabled: isLockedOut || wasAuthEnabled,
      quotaBytes: current.quotaBytes,
    };
  }
}

/** With --auth-protect-status, these requests also fail while logins cannot be checked. */
const callUnlessLockedOut = <T>(path: string, body: object): Promise<T | undefined> =>
  call<T>(path, body, TIMEOUT_MS).catch((error) => (error instanceof NoLeader ? undefined : Promise.reject(error)));

/** Stands in for a member's entry in a list that is refused. */
function rememberedMember(ID: string): ListedMember {
  const { name = hexId(ID), isLearner = false, url } = current.members.find(({ id }) => id === ID) ?? {};
  return { ID, name, isLearner, clientURLs: url === undefined ? [] : [url] };
}

async function load(): Promise<ClusterStatus> {
  const [list, { header, leader } = {}, { peers, ...local }] = await Promise.all([
    callUnlessLockedOut<{ readonly members?: readonly ListedMember[] }>('cluster/member/list', { linearizable: false }),
    callUnlessLockedOut<StatusResponse>('maintenance/status', {}),
    fetchLocalState(),
  ]);
  const self = header?.member_id ?? local.self;
  const members = list?.members ?? [self ?? [], ...peers.keys()].flat().map(rememberedMember);
  const hasLeader = leader !== undefined && !local.isLockedOut;
  // A member has no name until it starts. Such members come last, so that they do not change the others' colours.
  const sorted = members.toSorted(
    (a, b) =>
      Number(!a.name) - Number(!b.name) || (a.name ?? a.ID).localeCompare(b.name ?? b.ID, 'en', { numeric: true }),
  );
  return {
    ...local,
    self,
    responds: true,
    needsLogin: false,
    problem: hasLeader ? await fetchProblem() : 'no leader',
    hasLeader,
    members: sorted.map(({ ID, name, isLearner = false, clientURLs = [] }, index) => ({
      id: ID,
      name: name ?? hexId(ID),
      index,
      state: name === undefined ? 'not started' : peers.get(ID) === false ? 'down' : 'up',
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
    return {
      ...current,
      responds: !(error instanceof NoResponse),
      needsLogin,
      isLockedOut: current.isLockedOut && !needsLogin,
      problem: error.message,
    };
  });
  // A request from before a login may finish after one from after it.
  if (refresh !== newestRefresh || JSON.stringify(next) === JSON.stringify(current)) return;
  current = next;
  statusEvents.dispatchEvent(new Event('change'));
}
