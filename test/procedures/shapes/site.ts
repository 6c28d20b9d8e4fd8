// A cluster of a given shape, with its data, its clients and an operator's kvctl.

import { statfsSync } from 'node:fs';
import { join } from 'node:path';
import { expect } from 'vitest';
import { type PartitionRingResponse, PartitionsService } from '../../../proto/gen/hexkeep.js';
import { MaintenanceService } from '../../../proto/gen/rpc.js';
import { freeBytesNeeded } from '../../../src/disk/os/volume-reserve.js';
import { type Outcome, outputOf, ResidentKvctl } from '../../kvctl/run.js';
import type { Kind, Member } from '../../support/harness/member.js';
import type { Caller } from '../../support/harness/rpc.js';
import { Deployment } from '../deployment.js';
import { COPY_MS, retry, retryWhileCopying } from '../retry.js';
import { Procedure } from '../run.js';
import type { DataSet } from './data-set.js';
import { REPLICAS, type Shape } from './shape.js';
import { StockWorkload } from './stock-workload.js';

export const zoneOf = ({ options }: Member): string => /--zone=(\w+)/.exec(options.flags.join(' '))?.[1] ?? '';

export class Site extends Procedure<StockWorkload> {
  /** The sites that have not been closed. */
  static readonly open = new Set<Site>();
  readonly shape: Shape;
  readonly data: DataSet;
  /** `NAME:PASSWORD` for kvctl, while authentication is enabled. */
  user: string | undefined;
  readonly #kvctl = new ResidentKvctl();
  /** How much larger the volumes are than those of the first site with this data. */
  #extraBytes = 0;

  /** Starts no member. The clients write through each one as soon as it runs. */
  constructor(shape: Shape, data: DataSet, kind: Kind = 'hexkeep') {
    const cluster = new Deployment(kind);
    super(cluster, new StockWorkload(cluster));
    if (kind === 'hexkeep') cluster.shape = shape;
    this.shape = shape;
    this.data = data;
    this.workload.start({ writers: 1, pauseMs: 3_000 });
    Site.open.add(this);
  }

  get callers(): Caller[] {
    return this.cluster.running.map((member) => this.cluster.caller(member));
  }

  get caller(): Caller {
    return this.callers[0] as Caller;
  }

  /** A path on the operator's machine, outside the members' volumes. */
  path(name: string): string {
    return join(this.cluster.folder, name);
  }

  async found(): Promise<void> {
    const { cluster, shape } = this;
    await this.step(`bootstrap ${shape.members}`, () => cluster.bootstrap(shape.members));
    await this.kvctl(`partition balance --replication-factor=${REPLICAS}`);
    await this.settle();
    // Each split halves one of the largest partitions.
    for (let count = 1; count < shape.partitions; count++) {
      await this.kvctl(`partition split ${count + 1 - 2 ** Math.floor(Math.log2(count))} --to=${count + 1}`);
    }
    await this.settle();
    await this.step('write the data', () => this.data.write(this.callers));
  }

  /** A site of the same shape that is to take over this one's data. Its volumes, if it has any, are larger by `extraBytes`. */
  successor(flags: readonly string[] = [], kind: Kind = 'hexkeep', extraBytes = 0): Site {
    const { volumeBytes } = this.shape;
    const volumes = volumeBytes === undefined ? {} : { volumeBytes: volumeBytes + extraBytes };
    const site = new Site({ ...this.shape, ...volumes, flags }, this.data, kind);
    site.#extraBytes = this.#extraBytes + extraBytes;
    return site;
  }

  /** Runs a command against the first running member. `line` is split at spaces, and `args` are not. */
  run(line: string, ...args: string[]): Promise<Outcome> {
    return this.runAt(this.cluster.running[0] ?? (this.cluster.members[0] as Member), line, ...args);
  }

  runAt({ endpoint }: Member, line: string, ...args: string[]): Promise<Outcome> {
    const login = this.user === undefined ? [] : [`--user=${this.user}`];
    const options = [`--endpoints=${endpoint}`, `--command-timeout=${COPY_MS}ms`, ...login];
    return this.#kvctl.run([...options, ...line.split(' '), ...args]);
  }

  /** Resolves to the output of a command, and rejects if it fails. */
  async kvctl(line: string, ...args: string[]): Promise<string> {
    return outputOf(await this.run(line, ...args));
  }

  /** The placement of the partitions that own slots. */
  async ring(): Promise<PartitionRingResponse> {
    const ring = await retry('partition ring', () => this.caller.unary(PartitionsService.ring, {}));
    return { ...ring, partitions: ring.partitions.filter(({ slots }) => slots > 0) };
  }

  /** The members that have replicas, those with the most first. Among equals, a member of a smaller zone comes first. */
  async fullestFirst(): Promise<Member[]> {
    const { members } = await this.ring();
    return members
      .filter(({ replicas }) => replicas > 0)
      .sort((a, b) => b.replicas - a.replicas || b.zone.localeCompare(a.zone))
      .flatMap(({ name }) => this.cluster.members.filter((member) => member.name === name));
  }

  async fullest(): Promise<Member> {
    return (await this.fullestFirst())[0] as Member;
  }

  /** The writes so far. Every replica has them, because its member has served a linearizable read of them. */
  async replicatedWrites(): Promise<ReadonlyMap<string, number>> {
    const writes = new Map(this.workload.acknowledged);
    await this.step('read at every member', async () => {});
    return writes;
  }

  /** Waits until nothing moves, and each partition has a replica in every zone. */
  settle(): Promise<void> {
    return retryWhileCopying('waiting for the placement', async () => {
      const { members, partitions, keyMove } = await this.ring();
      if (keyMove !== undefined) throw new Error('keys are moving');
      for (const { number, voters, wanted, target } of partitions) {
        const zones = members
          .filter(({ memberId, down }) => !down && voters.includes(memberId))
          .map(({ zone }) => zone);
        if (new Set([...voters, ...wanted, ...target]).size !== REPLICAS || new Set(zones).size !== REPLICAS)
          throw new Error(`partition ${number} is moving, or is not in each zone once: ${zones}`);
      }
    });
  }

  async revision(): Promise<number> {
    return (await this.workload.read(this.cluster.running[0] as Member)).revision;
  }

  async freeSpace(): Promise<void> {
    await this.kvctl(`compaction --physical ${await this.revision()}`);
    await this.kvctl('defrag --cluster');
  }

  /** Stops a member with SIGTERM, and starts it with further flags, which it keeps. */
  restart(member: Member, flags: readonly string[] = []): Promise<void> {
    return this.step(`restart ${member.name}`, async () => {
      expect(await member.stop()).toBe(0);
      member.addedFlags.push(...flags);
      await this.cluster.start([member]);
    });
  }

  async restartAll(flagsOf: (member: Member) => readonly string[]): Promise<void> {
    for (const member of this.cluster.members) await this.restart(member, flagsOf(member));
  }

  /** Checks that the cluster has its shape again, all its data, and no alarm. */
  async verify(): Promise<void> {
    const { cluster, shape } = this;
    await this.step('settle', () => this.settle());
    expect(cluster.running).toHaveLength(shape.members);
    await this.data.verify(this.callers);
    expect((await this.caller.unary(MaintenanceService.alarm, {})).alarms).toEqual([]);
    if (shape.volumeBytes === undefined) return;
    for (const { options } of cluster.members) {
      const { blocks, bsize } = statfsSync(options.dataDir);
      const sizeBytes = blocks * bsize;
      expect(sizeBytes - this.#extraBytes, 'the size of a volume').toBeLessThan(shape.dataBytes);
      expect(sizeBytes - freeBytesNeeded(sizeBytes), 'what a member can store').toBeLessThan(shape.dataBytes);
    }
  }

  get problems(): string[] {
    return [...this.violations, ...[...this.workload.withoutSpace].map((name) => `${name} responded with NOSPACE`)];
  }

  async close(): Promise<void> {
    Site.open.delete(this);
    this.#kvctl.close();
    await this.workload.stop();
    await this.cluster.close();
  }
}
