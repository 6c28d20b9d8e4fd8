// Runs one fault on one product, and records what it cost.

import { execFile } from 'node:child_process';
import { dirname, join } from 'node:path';
import type { Kind, Member } from '../../support/harness/member.js';
import { KVD } from '../../support/harness/paths.js';
import { cleanEnvironment } from '../../support/harness/programs.js';
import { sleep } from '../../support/harness/wait.js';
import type { Address, Deployment } from '../deployment.js';
import { type Outcome, type Procedure, runScenario } from '../run.js';
import { Clients } from './clients.js';
import { type LeaderChanges, leaderChanges, termsOf } from './elections.js';
import type { Hosts } from './hosts.js';

/** In each direction of each link of a lossy network. */
export const DELAY_MS = 50;
export const LOSS_PERCENT = 1;
/** Lets leadership settle before a fault. */
const SETTLE_MS = 2_000;
const DOCTOR_MS = 20_000;
const DOCTOR_PAUSE_MS = 2_000;

export interface Fault {
  readonly name: string;
  /** The fault takes all the CPU time, so the two products cannot run side by side. */
  readonly runsAlone?: boolean;
  run(trial: Trial): Promise<void>;
}

export interface Result extends LeaderChanges {
  readonly outcome: Outcome;
  readonly clients: Clients;
  readonly logs: string;
}

interface Finding {
  readonly check: string;
  readonly summary: string;
  readonly members: readonly string[];
}

export class Trial {
  readonly hosts: Hosts;
  readonly procedure: Procedure;
  readonly cluster: Deployment;
  readonly clients = new Clients();
  /** Undefined until `measure` has ended. */
  changes: LeaderChanges | undefined;
  readonly #isLossy: boolean;

  constructor(procedure: Procedure, hosts: Hosts, isLossy: boolean) {
    this.procedure = procedure;
    this.cluster = procedure.cluster;
    this.hosts = hosts;
    this.#isLossy = isLossy;
  }

  /** Starts a member on each host. Resolves to the members, with the leader first. */
  async start(adapt = (_: Required<Address>): Partial<Address> => ({})): Promise<[Member, Member, Member]> {
    const addresses = this.hosts.addresses.map((address) => ({ ...address, ...adapt(address) }));
    // On an open connection, BBR would keep the earlier round-trip time for 10 s, and send almost nothing.
    if (this.#isLossy) await this.hosts.degrade(DELAY_MS, LOSS_PERCENT);
    await this.procedure.step('start 3 members', () => this.cluster.bootstrapAt(addresses));
    await sleep(SETTLE_MS);
    const members = (await this.cluster.leaderFirst()) as [Member, Member, Member];
    this.procedure.notes.push(`${members[0].name} led at first`);
    return members;
  }

  /** Runs `fault`, with clients at every member that is running now. */
  async measure(seconds: number, fault: () => Promise<unknown>): Promise<void> {
    const { cluster, clients } = this;
    const before = await termsOf(cluster);
    try {
      await clients.run(cluster, seconds, fault);
    } finally {
      this.changes = leaderChanges(before, await termsOf(cluster), cluster.logs(Infinity));
    }
    if (!this.#isLossy) return;
    if (Math.min(...clients.latenciesMs) < DELAY_MS) throw new Error('the packets were not delayed');
    if (!((await this.hosts.lostPackets()) > 0)) throw new Error('no packet was lost');
  }

  /** On Hexkeep, waits until `kvctl doctor` has a finding of such a check that names all of `members`. */
  async expectDoctor(check: RegExp, ...members: Member[]): Promise<void> {
    if (this.cluster.kind !== 'hexkeep') return;
    const fits = (finding: Finding): boolean =>
      check.test(finding.check) && members.every(({ name }) => finding.members.includes(name));
    for (const endMs = performance.now() + DOCTOR_MS; ; await sleep(DOCTOR_PAUSE_MS)) {
      const findings = await this.#doctor();
      const found = findings.find(fits);
      if (found !== undefined) return void this.procedure.notes.push(`doctor: ${found.summary}`);
      if (performance.now() < endMs) continue;
      const others = findings.map(({ summary }) => summary).join(' ');
      throw new Error(`kvctl doctor reports no ${check.source} at ${members.map(({ name }) => name)}: ${others}`);
    }
  }

  async #doctor(): Promise<Finding[]> {
    const endpoints = this.cluster.running.map(({ endpoint }) => endpoint);
    const args = [join(dirname(KVD), 'kvctl.js'), `--endpoints=${endpoints}`, 'doctor', '-w', 'json'];
    // The exit code is not 0 if there are findings.
    const text = await new Promise<string>((resolve, reject) => {
      execFile(process.execPath, args, { env: cleanEnvironment() }, (error, stdout) =>
        stdout === '' ? reject(error ?? new Error('kvctl doctor printed nothing')) : resolve(stdout),
      );
    });
    return (JSON.parse(text) as { findings: Finding[] }).findings;
  }
}

/** After the fault, every member must serve every acknowledged write. `kvd` is the build that Hexkeep starts with. */
export async function runTrial(
  fault: Fault,
  kind: Kind,
  hosts: Hosts,
  isLossy: boolean,
  kvd?: string,
): Promise<Result> {
  let trial!: Trial;
  const run = async (procedure: Procedure): Promise<void> => {
    trial = new Trial(procedure, hosts, isLossy);
    await fault.run(trial);
    await procedure.step('the fault ends', () => hosts.heal(), procedure.cluster.members);
  };
  const outcome = await runScenario({ name: fault.name, run }, kind, kvd);
  const { changes = { elections: Number.NaN, transfers: Number.NaN }, clients, cluster } = trial;
  return { ...changes, outcome, clients, logs: cluster.logs(Infinity).replaceAll(/^.*"slowestStage".*\n/gm, '') };
}
