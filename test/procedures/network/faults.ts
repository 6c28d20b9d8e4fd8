// Partial failures, through which a quorum can always talk. No scenario changes a timeout or a limit of either product.

import { randomBytes } from 'node:crypto';
import { readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { Connection } from '../../../bench/load/connection.js';
import { output } from '../../../jepsen-lite/real/network/command.js';
import { KVService, LeaseService } from '../../../proto/gen/rpc.js';
import { SYSTEM_GROUP } from '../../../proto/slots.js';
import { limits } from '../../../src/limits.js';
import type { Member } from '../../support/harness/member.js';
import { KVD } from '../../support/harness/paths.js';
import { sleep, until } from '../../support/harness/wait.js';
import { COMMAND_MS, retry } from '../retry.js';
import { groupsOf } from './elections.js';
import { SOURCES } from './hosts.js';
import type { Fault, Trial } from './trial.js';

const MB = 1_000_000;
const LARGE_PUT_MS = 15_000;
const STALL_MS = 2_500;
/** More than either product keeps in its log for a member that is down. */
const ENTRIES_FOR_SNAPSHOT = 16_000;
const SENDS_SNAPSHOT = /sending a snapshot|send(ing)? database snapshot/;
const SYNC_MS = 1_500;
const TLS_PORT = 2381;
const TLS_CLIENTS = 1_000;

/** Runs `action` `rounds` times in a row in each of `callers` concurrent loops. */
async function repeat(callers: number, rounds: number, action: (id: string) => Promise<unknown>): Promise<void> {
  const loop = async (_: unknown, caller: number): Promise<void> => {
    for (let round = 0; round < rounds; round++) await action(`${caller}-${round}`);
  };
  await Promise.all(Array.from({ length: callers }, loop));
}

function putLarge({ cluster, clients }: Trial, member: Member, key: string, value: Buffer): Promise<void> {
  const put = cluster.caller(member).unary(KVService.put, { key: Buffer.from(key), value }, LARGE_PUT_MS);
  return clients.count(`large put at ${member.name}`, put);
}

async function stall({ hosts }: Trial, { name }: Member): Promise<void> {
  await hosts.cut(name);
  await sleep(STALL_MS);
  await hosts.heal();
}

async function restart({ cluster }: Trial, member: Member, kvd = member.kvd): Promise<void> {
  await member.stop();
  member.kvd = kvd;
  await cluster.start([member]);
}

async function timed({ procedure }: Trial, what: string, action: () => Promise<unknown>): Promise<void> {
  const beganMs = performance.now();
  await action();
  procedure.notes.push(`${what} took ${((performance.now() - beganMs) / 1_000).toFixed(1)} s`);
}

const largePuts: Fault = {
  name: '32 puts of 1 MB over links of 4 MB/s',
  runsAlone: true,
  async run(trial) {
    const [leader] = await trial.start();
    await trial.hosts.narrow(4 * MB);
    const value = randomBytes(MB);
    const puts = () => repeat(8, 4, (id) => putLarge(trial, leader, `large-${id}`, value));
    // The doctor can see that a link is narrow only while it is full.
    const doctor = sleep(4_000).then(() => trial.expectDoctor(/slow-link/, leader));
    const measured = trial.measure(12, () => timed(trial, 'the large puts', puts));
    await Promise.allSettled([measured, doctor]);
    await Promise.all([measured, doctor]);
  },
};

const resets: Fault = {
  name: "7 resets of the leader's connections",
  async run(trial) {
    const [leader] = await trial.start();
    const caller = trial.cluster.caller(leader);
    const { ID } = await caller.unary(LeaseService.leaseGrant, { TTL: 8 });
    await trial.measure(14, () => repeat(1, 7, () => trial.hosts.reset(leader.name).then(() => sleep(2_000))));
    const { TTL } = await caller.unary(LeaseService.leaseTimeToLive, { ID });
    if (TTL >= 0) throw new Error('an abandoned lease of 8 s is alive after 14 s');
    await trial.expectDoctor(/unstable-link/, leader);
  },
};

const stalls: Fault = {
  name: "3 stalls of a follower's links, of 2.5 s each",
  async run(trial) {
    const [, follower] = await trial.start();
    // The follower does lose its leader, so the number of refusals would only compare random election timeouts.
    trial.clients.requiresLeader = false;
    await trial.measure(17, () => repeat(1, 3, () => stall(trial, follower).then(() => sleep(3_000))));
    await trial.expectDoctor(/unstable-link/, follower);
  },
};

/** Writes about 2.5 MB, and the key "last" at the end. */
async function outgrowLog({ endpoint }: Member): Promise<void> {
  const client = new Connection(endpoint);
  const put = (key: string) =>
    retry('a put', () => client.unary(KVService.put, { key: Buffer.from(key), value: randomBytes(128) }));
  try {
    await repeat(800, ENTRIES_FOR_SNAPSHOT / 800, (id) => put(`fill/${id}`));
    await put('last');
  } finally {
    client.close();
  }
}

const snapshot: Fault = {
  name: 'a snapshot over links of 0.5 MB/s that stall every 8 s',
  async run(trial) {
    const { cluster, hosts } = trial;
    const [leader, , away] = await trial.start();
    await away.kill();
    await outgrowLog(leader);
    await hosts.narrow(MB / 2, away.name);
    const hasAll = async (): Promise<boolean> => {
      const read = cluster.caller(away).unary(KVService.range, { key: Buffer.from('last'), serializable: true }, 1_000);
      return (await read.catch(() => undefined))?.kvs.length === 1;
    };
    await sleep(2_000);
    await trial.measure(15, async () => {
      away.start();
      await until('a snapshot', () => SENDS_SNAPSHOT.test(cluster.logs(Infinity)), COMMAND_MS, 250);
      let isOver = false;
      const stalling = (async () => {
        for (await sleep(2_000); !isOver; await sleep(5_500)) await stall(trial, away);
      })();
      try {
        await timed(trial, 'catching up', () => until(`${away.name} to catch up`, hasAll, COMMAND_MS, 250));
      } finally {
        isOver = true;
        await stalling;
      }
    });
  },
};

async function breakLink(trial: Trial, seconds: number, [a, b]: readonly [Member, Member, ...Member[]]): Promise<void> {
  await trial.measure(seconds, () => trial.hosts.cut(a.name, [b.name]));
  await trial.expectDoctor(/broken-link/, a, b);
  // etcd's follower serves nothing until the link is back.
  if (trial.cluster.kind === 'hexkeep')
    await trial.procedure.step('all members serve despite the link', async () => {});
}

const brokenLink: Fault = {
  name: 'a broken link between the leader and a follower',
  async run(trial) {
    // Both products behave alike for the first 30 s, after which Hexkeep moves the leader.
    await breakLink(trial, 36, await trial.start());
  },
};

const brokenLinkWithPartitions: Fault = {
  name: 'a broken link between leaders, with 4 partitions on Hexkeep',
  async run(trial) {
    if (trial.cluster.kind === 'etcd') return breakLink(trial, 20, await trial.start());
    await trial.start(() => ({ flags: ['--partitions=4'] }));
    const separateLeaders = async (): Promise<[Member, Member] | undefined> => {
      const led = (await groupsOf(trial.cluster)).filter(({ leader }) => leader !== undefined);
      const sequencer = led.find(({ group }) => group === SYSTEM_GROUP)?.leader;
      const other = led.find(({ leader }) => leader !== sequencer)?.leader;
      // A member that stops usually gives the system group to one peer, and its partitions to the other. While a peer is
      // cold, the other gets them all.
      if (sequencer && !other) {
        await sleep(limits.coldAfterStartMs);
        await trial.procedure.step('restart the leader', () => restart(trial, sequencer));
      }
      return sequencer && other && [sequencer, other];
    };
    await breakLink(trial, 20, await until('two members to lead', separateLeaders, COMMAND_MS, 2_000));
  },
};

const oneSided = (dialer: 'the leader' | 'a follower'): Fault => ({
  name: `a link that only ${dialer} can dial`,
  async run(trial) {
    const [leader, follower] = await trial.start();
    const [open, blocked] = dialer === 'the leader' ? [leader, follower] : [follower, leader];
    await trial.hosts.refuse(blocked.name, open.name);
    await trial.measure(6, () => trial.hosts.reset(leader.name, [follower.name]));
    await trial.expectDoctor(/one-way-link/, leader, follower);
  },
});

const slowDisk: Fault = {
  name: "syncs of 1.5 s on the leader's disk",
  async run(trial) {
    const program = await trial.hosts.compile('slow-sync');
    const switchOf = (name: string): string => join(trial.hosts.folder, `${name}-is-slow`);
    const [leader] = await trial.start(({ name, launcher }) => ({
      launcher: [...launcher, program, switchOf(name), String(SYNC_MS)],
    }));
    await trial.measure(15, async () => writeFileSync(switchOf(leader.name), ''));
    await trial.expectDoctor(/slow-disk/, leader);
    rmSync(switchOf(leader.name));
  },
};

const tlsStorm: Fault = {
  name: `${TLS_CLIENTS} mutual TLS handshakes at the leader`,
  runsAlone: true,
  async run(trial) {
    const { hosts, clients } = trial;
    const [cert, key] = [join(hosts.folder, 'cert.pem'), join(hosts.folder, 'key.pem')];
    // RSA is the common key type that costs a server the most.
    const names = hosts.addresses.map(({ host }) => `IP:${host}`);
    const request = `req -x509 -newkey rsa:2048 -nodes -subj /CN=storm -addext subjectAltName=DNS:localhost,${names}`;
    await output('openssl', [...request.split(' '), '-out', cert, '-keyout', key]);
    const pem = readFileSync(cert, 'utf8');
    trial.cluster.clientTls = { ca: pem, cert: pem, key: readFileSync(key, 'utf8') };
    const [leader] = await trial.start(({ host, clientPort }) => ({
      flags: [
        `--advertise-client-urls=https://${host}:${clientPort}`,
        `--listen-client-urls=https://${host}:${clientPort},https://${host}:${TLS_PORT}`,
        `--cert-file=${cert}`,
        `--key-file=${key}`,
        `--trusted-ca-file=${cert}`,
        '--client-cert-auth',
      ],
    }));
    const storm = async (): Promise<void> => {
      const args = [join(SOURCES, 'storm.mjs'), leader.host, TLS_PORT, cert, key, TLS_CLIENTS];
      const unserved = Number(await output(process.execPath, args.map(String)));
      if (unserved === TLS_CLIENTS) throw new Error('no TLS client was served');
      clients.requests += TLS_CLIENTS;
      clients.failures.push(...Array<string>(unserved).fill('a TLS client was not served'));
    };
    await trial.measure(10, () => timed(trial, 'the handshakes', storm));
  },
};

export const FAULTS: readonly Fault[] = [
  largePuts,
  resets,
  stalls,
  snapshot,
  brokenLink,
  brokenLinkWithPartitions,
  oneSided('the leader'),
  oneSided('a follower'),
  slowDisk,
  tlsStorm,
];

/** The cluster starts with the earlier release. */
export const mixedReleases: Fault = {
  name: 'an upgrade from 0.6.0 and its rollback, with resets and large puts',
  async run(trial) {
    const { cluster, hosts, procedure } = trial;
    const members = await trial.start(() => ({ flags: ['--partitions=3'] }));
    await hosts.narrow(8 * MB);
    const exchangeValues = async (): Promise<void> => {
      for (const member of members) {
        const [key, value] = [Buffer.from(`large-${member.name}`), randomBytes(MB)];
        const put = () => cluster.caller(member).unary(KVService.put, { key, value });
        // The value needs 125 ms on a link, so the reset interrupts it.
        const reset = sleep(50).then(() => retry('a reset', () => hosts.reset(member.name)));
        await Promise.all([retry(`a large put at ${member.name}`, put), reset]);
        for (const reader of members) {
          const { kvs } = await retry('a large get', () => cluster.caller(reader).unary(KVService.range, { key }));
          if (!value.equals(kvs[0]?.value ?? Buffer.alloc(0))) throw new Error(`${reader.name} has a wrong ${key}`);
        }
      }
    };
    for (const [verb, kvd] of Object.entries({ upgrade: KVD, 'roll back': cluster.kvd })) {
      for (const member of members) {
        await procedure.step(`${verb} ${member.name}`, () => restart(trial, member, kvd), members);
        await procedure.step(`${verb} ${member.name}: resets and large puts`, exchangeValues, members);
      }
    }
  },
};
