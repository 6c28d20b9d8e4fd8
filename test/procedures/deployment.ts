// A cluster of real processes with default settings or a given shape, and the commands that an operator runs against it.
// Every command uses only etcd's API and flags, so it works on both products.

import { cpSync, existsSync, readdirSync } from 'node:fs';
import { basename, join } from 'node:path';
import { SHORT_RUN_OPTION } from '../../cli/kvd/v8-flags.js';
import { ClusterService, type Member as Listed, MaintenanceService } from '../../proto/gen/rpc.js';
import { freePorts } from '../../src/net/free-ports.js';
import { removeFolder, temporaryFolder } from '../support/harness/cleanup.js';
import { type Kind, Member, type MemberOptions } from '../support/harness/member.js';
import { KVD } from '../support/harness/paths.js';
import { Caller, type Identity } from '../support/harness/rpc.js';
import { Volume } from '../support/harness/volume.js';
import { COMMAND_MS, COPY_MS, retry } from './retry.js';
import { flagsOf, type Shape } from './shapes/shape.js';

/** Where a member runs, and the flags that this place requires. */
export type Address = Pick<MemberOptions, 'name' | 'host' | 'clientPort' | 'peerPort' | 'launcher' | 'flags'>;

export interface AddOptions {
  /** Adds the member as a learner, and promotes it once it has caught up. */
  readonly learner?: boolean;
  /** A removed member whose name and ports the new member reuses. */
  readonly at?: Member | undefined;
  /** The flags of a member at a new address, in place of those that the shape would give it. */
  readonly flags?: readonly string[];
}

/** Options of mkfs for a small journal and few inodes. */
const LEAN_FILE_SYSTEM = ['-J', 'size=4', '-N', '2048'];

/** Keeps the folder itself, which may be a mount point. */
function empty(folder: string): void {
  for (const name of readdirSync(folder)) removeFolder(join(folder, name));
}

export const peerUrlOf = ({ host = '127.0.0.1', peerPort }: Address): string => `http://${host}:${peerPort}`;
const isListed = (list: readonly Listed[], address: Address): boolean =>
  list.some(({ peerURLs }) => peerURLs.includes(peerUrlOf(address)));

export class Deployment {
  readonly kind: Kind;
  /** The current members, oldest first, running or not. */
  members: readonly Member[] = [];
  /** The build of Hexkeep that new members run. */
  kvd: string;
  /** Whether each new member gets a small file system of its own. */
  usesVolumes = false;
  /** Decides the flags and volumes of new members. */
  shape: Shape | undefined;
  /** Sent with every call, as for a login. */
  readonly metadata: Record<string, string> = {};
  /** The CA and certificate of the clients, if new members serve them with mutual TLS. */
  clientTls: (Identity & { readonly ca: string }) | undefined;
  readonly folder: string;
  readonly #volumes = new Map<Member, Volume>();
  /** The client connection to each member, including removed members. */
  readonly #callers = new Map<Member, Caller>();
  #names = 0;

  constructor(kind: Kind, kvd = KVD) {
    this.kind = kind;
    this.kvd = kvd;
    this.folder = temporaryFolder(`procedure-${kind}`);
  }

  get running(): Member[] {
    return this.members.filter(({ pid }) => pid !== undefined);
  }

  caller(member: Member): Caller {
    return this.#callers.get(member) as Caller;
  }

  /** Opens another connection to a member, which the caller must close. */
  connect({ endpoint }: Member, metadata = this.metadata): Caller {
    return new Caller(endpoint, this.clientTls?.ca, metadata, this.clientTls);
  }

  volumeOf(member: Member): Volume {
    return this.#volumes.get(member) as Volume;
  }

  /** Starts a new cluster whose members all name each other in --initial-cluster. */
  async bootstrap(size: number): Promise<void> {
    await this.start(await this.prepare(size));
  }

  /** Like `bootstrap`, but does not start the members, so that their directories can be restored first. */
  async prepare(size: number): Promise<readonly Member[]> {
    const addresses: Address[] = [];
    while (addresses.length < size) addresses.push(await this.#newAddress(addresses.length));
    return this.#prepareAt(addresses);
  }

  async bootstrapAt(addresses: readonly Address[]): Promise<void> {
    await this.start(this.#prepareAt(addresses));
  }

  #prepareAt(addresses: readonly Address[]): readonly Member[] {
    this.members = addresses.map((address) => this.#create(address, addresses, 'new'));
    return this.members;
  }

  /** Runs `member add`, then starts the member with an empty data directory. */
  async add({ learner = false, at, flags }: AddOptions = {}): Promise<void> {
    const address = at?.options ?? { ...(await this.#newAddress()), ...(flags && { flags }) };
    const request = { peerURLs: [peerUrlOf(address)], isLearner: learner };
    await retry(`member add ${address.name}`, async (attempt) => {
      const caller = this.#anyCaller(attempt);
      // An attempt that timed out may have taken effect.
      if (!isListed(await this.#list(caller), address)) await caller.unary(ClusterService.memberAdd, request);
    });
    // A new etcd member compares --initial-cluster with the member list of the first peer that it queries.
    await this.#awaitLists(`${address.name} is listed`, (list) => isListed(list, address));
    const member = this.#create(address, [...this.members.map(({ options }) => options), address], 'existing');
    await this.start([member]);
    if (learner) await this.#promote(member);
    this.members = [...this.members, member];
  }

  #promote(member: Member): Promise<void> {
    return retry(`member promote ${member.name}`, async (attempt) => {
      const caller = this.#anyCaller(attempt);
      const listed = await this.#find(caller, member);
      if (listed === undefined) throw new Error('the member is not listed');
      if (listed.isLearner) await caller.unary(ClusterService.memberPromote, { ID: listed.ID });
    });
  }

  /** Runs `member remove` until it succeeds, then stops the member's process. */
  async remove(member: Member): Promise<void> {
    await retry(`member remove ${member.name}`, (attempt) => this.requestRemoval(member, attempt), this.#copyMs);
    await this.awaitRemoval(member);
  }

  /** Sends one `member remove` request to another member. Does nothing if `member` is not listed. */
  async requestRemoval(member: Member, attempt = 0): Promise<void> {
    const caller = this.#anyCaller(attempt, member);
    const listed = await this.#find(caller, member);
    if (listed !== undefined) await caller.unary(ClusterService.memberRemove, { ID: listed.ID });
  }

  /** Waits until no other member lists `member`, then stops its process. */
  async awaitRemoval(member: Member): Promise<void> {
    this.members = this.members.filter((other) => other !== member);
    await this.#awaitLists(`${member.name} is no longer listed`, (list) => !isListed(list, member.options));
    await member.kill();
  }

  /** Starts members with their usual flags, and waits until they serve. */
  async start(members: readonly Member[]): Promise<void> {
    for (const member of members) member.start();
    await Promise.all(members.map((member) => member.ready(this.#copyMs)));
  }

  async kill(members: readonly Member[]): Promise<void> {
    await Promise.all(members.map((member) => member.kill()));
  }

  /** Replaces a stopped member's data directory with an empty one, to simulate an unmounted volume. */
  detachVolume({ options: { dataDir } }: Member): void {
    cpSync(dataDir, `${dataDir}.detached`, { recursive: true });
    empty(dataDir);
  }

  /** Restores a stopped member's original data directory. */
  reattachVolume(member: Member): void {
    const { dataDir } = member.options;
    if (!existsSync(`${dataDir}.detached`)) throw new Error(`${dataDir} was not detached`);
    this.restoreVolume(member, `${dataDir}.detached`);
  }

  /** Takes a disk snapshot of a running member, and returns its folder. */
  snapshotVolume(member: Member): string {
    const copy = `${member.options.dataDir}.snapshot`;
    member.pause();
    try {
      cpSync(member.options.dataDir, copy, { recursive: true });
    } finally {
      member.resume();
    }
    return copy;
  }

  /** Replaces a stopped member's data directory with a snapshot. */
  restoreVolume({ options: { dataDir } }: Member, snapshot: string): void {
    if (existsSync(dataDir)) empty(dataDir);
    cpSync(snapshot, dataDir, { recursive: true });
    removeFolder(snapshot);
  }

  /** A stopped node with a new name and address, and a snapshot of `original` as its volume. It is not a member. */
  async cloneOf(original: Member): Promise<Member> {
    const address = await this.#newAddress();
    const clone = this.#create(address, [...this.members.map(({ options }) => options), address], 'existing');
    this.restoreVolume(clone, this.snapshotVolume(original));
    return clone;
  }

  /** The members, with the current leader first. */
  leaderFirst(): Promise<Member[]> {
    return retry('finding the leader', async () => {
      for (const member of this.running) {
        const { leader, header } = await this.caller(member).unary(MaintenanceService.status, {});
        if (leader === header?.memberId) return [member, ...this.members.filter((other) => other !== member)];
      }
      throw new Error('no member is the leader');
    });
  }

  /** The tail of each member's log. */
  logs(chars = 2_000): string {
    return this.members.map((member) => `--- ${this.kind} ${member.name}\n${member.log.slice(-chars)}`).join('\n');
  }

  async close(): Promise<void> {
    for (const caller of this.#callers.values()) caller.close();
    for (const volume of this.#volumes.values()) await volume.resume();
    await this.kill([...this.#callers.keys()]);
    for (const volume of this.#volumes.values()) await volume.unmount();
    removeFolder(this.folder);
  }

  /** The deadline for a start or a removal, which may have to copy replicas. */
  get #copyMs(): number {
    return this.shape === undefined ? COMMAND_MS : COPY_MS;
  }

  async #newAddress(position = this.members.length): Promise<Address> {
    const [clientPort, peerPort] = (await freePorts(2)) as [number, number];
    return { name: `n${++this.#names}`, clientPort, peerPort, flags: this.shape ? flagsOf(this.shape, position) : [] };
  }

  #create(address: Address, all: readonly Address[], clusterState: 'new' | 'existing'): Member {
    const member = new Member({
      ...address,
      kind: this.kind,
      dataDir: join(this.folder, `${address.name}-${this.#callers.size}`),
      initialCluster: all.map((other) => `${other.name}=${peerUrlOf(other)}`).join(','),
      clusterState,
      token: basename(this.folder),
      nodeOptions: this.shape ? [SHORT_RUN_OPTION] : [],
    });
    member.kvd = this.kvd;
    const { dataDir } = member.options;
    const bytes = this.shape?.volumeBytes;
    if (bytes !== undefined) this.#volumes.set(member, new Volume(dataDir, String(bytes), LEAN_FILE_SYSTEM));
    else if (this.usesVolumes) this.#volumes.set(member, new Volume(dataDir));
    this.#callers.set(member, this.connect(member));
    return member;
  }

  /** Picks a running member round-robin by attempt number. */
  #anyCaller(attempt: number, except?: Member): Caller {
    const members = this.running.filter((member) => member !== except);
    if (members.length === 0) throw new Error('no member is running');
    return this.caller(members[attempt % members.length] as Member);
  }

  async #list(caller: Caller): Promise<readonly Listed[]> {
    return (await caller.unary(ClusterService.memberList, {})).members;
  }

  async #find(caller: Caller, member: Member): Promise<Listed | undefined> {
    return (await this.#list(caller)).find((listed) => isListed([listed], member.options));
  }

  #awaitLists(what: string, holds: (list: readonly Listed[]) => boolean): Promise<void> {
    return retry(`waiting until ${what}`, async () => {
      for (const member of this.running) {
        if (!holds(await this.#list(this.caller(member)))) throw new Error(`not yet true at ${member.name}`);
      }
    });
  }
}
