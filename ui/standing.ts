// How the cluster stands, as the member knows it that serves this page: it tells that also without a majority.

import { call, LoginNeeded } from './api.js';

export interface KnownMember {
  readonly id: string;
  readonly name: string;
  /** It was started once, and can not be reached from here. */
  readonly isDown: boolean;
  /** One that was announced, and never came, is not. */
  readonly isStarted: boolean;
  /** Undefined while it has not told where it serves clients. */
  readonly url: string | undefined;
}

export interface Standing {
  /** The one that serves the page; undefined before it has answered. */
  readonly self: string | undefined;
  readonly answers: boolean;
  /** It tells nobody whom it does not know. */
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

/** A member that takes longer does not answer, as far as somebody who waits is concerned. */
const ANSWER_MS = 3_000;

let standing: Standing = {
  self: undefined,
  answers: true,
  needsLogin: false,
  isHealthy: true,
  hasLeader: true,
  members: [],
};

/** As it was found last. */
export const known = (): Standing => standing;

/** IDs of members whose streams to this one are broken, in hexadecimal. */
async function lostPeers(signal: AbortSignal): Promise<ReadonlySet<string>> {
  const text = await (await fetch('/metrics', { signal })).text();
  return new Set([...text.matchAll(/^hexkeep_peer_up\{peer="(\w+)"\} 0$/gm)].map(([, id = '']) => id));
}

/** Members and status may be served without a login. This request never is, and it works without a leader. */
async function checkLogin(signal: AbortSignal): Promise<void> {
  try {
    await call('hexkeep/partitions/locate', { key: btoa('/') }, signal);
  } catch (error) {
    if (error instanceof LoginNeeded) throw error;
  }
}

/** Looks anew. */
export async function look(): Promise<Standing> {
  const signal = AbortSignal.timeout(ANSWER_MS);
  try {
    const [{ members = [] }, { header, leader }, lost, health] = await Promise.all([
      call<MemberList>('cluster/member/list', { linearizable: false }, signal),
      call<Status>('maintenance/status', {}, signal),
      lostPeers(signal),
      fetch('/health', { signal }),
      checkLogin(signal),
    ]);
    standing = {
      self: header?.member_id,
      answers: true,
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
    standing = { ...standing, answers: needsLogin, needsLogin, isHealthy: false };
  }
  return standing;
}
