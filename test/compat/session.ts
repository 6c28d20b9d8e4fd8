// Runs the same steps against etcd and Hexkeep, and requires equal responses.

import { beforeAll, describe, expect, it } from 'vitest';
import { ClusterService, KVService } from '../../proto/gen/rpc.js';
import { Cluster, type ClusterOptions } from '../support/harness/cluster.js';
import type { Kind, Member } from '../support/harness/member.js';
import { until } from '../support/harness/wait.js';
import { Aliases } from './normalize.js';
import { ETCD_MINOR } from './releases.js';
import { ranked } from './revisions.js';

export interface Step {
  readonly name: string;
  /** The resolved value is compared. If it throws, the step fails on that server. */
  readonly run: (session: Session) => Promise<unknown>;
  /** The step runs, but this release of etcd is known to respond differently. */
  readonly isOutdated?: boolean;
}

/** A step in which Hexkeep follows etcd 3.`minor` and later. */
export const since = (minor: number, step: Step): Step => ({ ...step, isOutdated: ETCD_MINOR < minor });

/** The state of a scripted comparison run on one of the two clusters, etcd or Hexkeep. */
export class Session {
  readonly cluster: Cluster;
  readonly aliases: Aliases;
  /** Values that earlier steps save for later ones, by name. */
  readonly saved = new Map<string, unknown>();
  readonly #onClose: (() => unknown)[] = [];

  constructor(cluster: Cluster, aliases: Aliases) {
    this.cluster = cluster;
    this.aliases = aliases;
  }

  member(index: number): Member {
    return this.cluster.members[index] as Member;
  }

  get<T>(name: string): T {
    if (!this.saved.has(name)) throw new Error(`nothing was saved as ${name}`);
    return this.saved.get(name) as T;
  }

  onClose(action: () => unknown): void {
    this.#onClose.push(action);
  }

  async close(): Promise<void> {
    for (const action of this.#onClose) await action();
    await this.cluster.close();
  }
}

/**
 * Starts a cluster, retrying until its revisions begin without a gap. Scripts hard-code the revisions of the first
 * writes, which would differ if the leader that assigns revisions had changed before them.
 */
async function startAtFirstRevision(options: ClusterOptions): Promise<Cluster> {
  for (;;) {
    const cluster = await Cluster.start(options);
    const all = { key: Buffer.of(0), rangeEnd: Buffer.of(0) };
    const { header } = await cluster.caller(cluster.members[0] as Member).unary(KVService.range, all);
    if (header?.revision === 1) return cluster;
    await cluster.close();
  }
}

interface Versions {
  readonly etcdserver: string;
  readonly etcdcluster?: string;
}

async function open(options: ClusterOptions): Promise<Session> {
  const cluster = await startAtFirstRevision(options);
  // Members publish their attributes after they start serving, and etcd agrees on a cluster version after that.
  const members = await until('all members to be published', async () => {
    const answers = await Promise.all(
      cluster.members.map((m) =>
        cluster
          .caller(m)
          .unary(ClusterService.memberList, {})
          .catch(() => undefined),
      ),
    );
    const whole = answers.every((a) => a?.members.every((m) => m.name !== '' && m.clientURLs.length > 0));
    return whole ? answers[0] : undefined;
  });
  for (const member of cluster.members)
    await until('a cluster version', async () => {
      const version = (await (await fetch(`http://${member.endpoint}/version`)).json()) as Versions;
      if (cluster.kind === 'hexkeep') return version.etcdcluster !== undefined;
      return version.etcdcluster === version.etcdserver.replace(/^(\d+\.\d+).*/, '$1.0');
    });
  const aliases = new Aliases();
  aliases.add(cluster.folder, 'folder');
  aliases.addId(members.header?.clusterId ?? 0n, 'cluster');
  for (const m of members.members) aliases.addId(m.ID, m.name);
  for (const m of cluster.members) {
    aliases.add(`127.0.0.1:${m.options.clientPort}`, `${m.name}-client`);
    aliases.add(`127.0.0.1:${m.options.peerPort}`, `${m.name}-peer`);
  }
  return new Session(cluster, aliases);
}

const STEP_MS_MAX = 20_000;
const SCRIPT_MS_MAX = 180_000;

function withinTime<T>(work: Promise<T>, limitMs: number): Promise<T> {
  let timer: NodeJS.Timeout | undefined;
  const late = new Promise<never>((_, reject) => {
    timer = setTimeout(() => reject(new Error(`no response for ${limitMs} ms`)), limitMs);
  });
  return Promise.race([work, late]).finally(() => clearTimeout(timer));
}

type Outcome = { readonly answer: string } | { readonly failure: Error };

/**
 * Replaces each revision with its position in the sorted order of all revisions, which needs all responses of the run.
 */
function withRanks(outcomes: readonly Outcome[]): Outcome[] {
  const answers = ranked(outcomes.map((outcome) => ('answer' in outcome ? outcome.answer : '')));
  return outcomes.map((outcome, i) => ('answer' in outcome ? { answer: answers[i] as string } : outcome));
}

async function play(steps: readonly Step[], stepMs: number, options: ClusterOptions): Promise<Outcome[]> {
  const session = await open(options);
  try {
    const outcomes: Outcome[] = [];
    for (const step of steps)
      try {
        outcomes.push({ answer: session.aliases.render(await withinTime(step.run(session), stepMs)) });
      } catch (error) {
        outcomes.push({ failure: error as Error });
      }
    return outcomes;
  } finally {
    await session.close();
  }
}

export interface CompareOptions {
  /**
   * Number of Hexkeep partitions. With one, the default, revisions have no gaps, as in etcd. With several, only the
   * order of revisions is compared.
   */
  readonly partitions?: number;
  /** Number of members of each cluster. Default 3. */
  readonly size?: number;
  /** Replaces the time limits of a step and of the script, if steps make many requests with deadlines of their own. */
  readonly limitMs?: number;
}

/** Declares one test per step. With HEXKEEP_COMPAT_SELF=1 etcd is compared with itself, which tests the script. */
export function compareSessions(title: string, steps: readonly Step[], options: CompareOptions = {}): void {
  const { partitions = 1, size = 3, limitMs } = options;
  const ours: Kind = process.env['HEXKEEP_COMPAT_SELF'] === '1' ? 'etcd' : 'hexkeep';
  describe(title, () => {
    let expected: Outcome[] = [];
    let actual: Outcome[] = [];
    const stepMs = limitMs ?? STEP_MS_MAX;
    beforeAll(async () => {
      const flags = ours === 'hexkeep' && partitions > 1 ? [`--partitions=${partitions}`] : [];
      [expected, actual] = await Promise.all([
        play(steps, stepMs, { kind: 'etcd', size, flags: ['--bcrypt-cost=4'] }),
        play(steps, stepMs, { kind: ours, size, flags }),
      ]);
      if (partitions > 1) [expected, actual] = [withRanks(expected), withRanks(actual)];
    }, limitMs ?? SCRIPT_MS_MAX);

    it.each(steps.flatMap((step, i) => (step.isOutdated === true ? [] : [[step.name, i] as const])))('%s', (_, i) => {
      const [etcd, hexkeep] = [expected[i], actual[i]];
      if (etcd === undefined || 'failure' in etcd) throw new Error('the step failed on etcd', { cause: etcd?.failure });
      if (hexkeep === undefined) throw new Error('not run');
      if ('failure' in hexkeep) throw hexkeep.failure;
      expect(hexkeep.answer, 'first: hexkeep, second: etcd').toBe(etcd.answer);
    });

    it('has no two steps of one name', () => {
      const names = steps.map((s) => s.name);
      expect(names.filter((name, i) => names.indexOf(name) !== i)).toEqual([]);
    });
  });
}
