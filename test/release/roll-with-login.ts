// Rolls a cluster with a login to this build and back, one member at a time, while a client writes.

import { expect } from 'vitest';
import { Frame } from '../../proto/gen/peer.js';
import { KVService } from '../../proto/gen/rpc.js';
import { UpgradeService } from '../../proto/gen/upgrade.js';
import { FIRST_PARTITION } from '../../proto/slots.js';
import { Client } from '../../src/client/index.js';
import { GrpcNetwork } from '../../src/net/peer/network.js';
import { TestAuthority } from '../support/fakes/certificates.js';
import { Cluster } from '../support/harness/cluster.js';
import type { Member } from '../support/harness/member.js';
import { KVD } from '../support/harness/paths.js';
import { sleep, until } from '../support/harness/wait.js';

/** Number of acknowledged writes to wait for with each mix of releases. */
const PROGRESS = 10;
const PAUSE_MS = 25;
const ROOT = { username: 'root', password: 'pw' };

export function tlsFlags(authority: TestAuthority): string[] {
  const { certFile, keyFile } = authority.issue('member');
  const ports = ['', 'peer-'].flatMap((port) => [`--${port}cert-file=${certFile}`, `--${port}key-file=${keyFile}`]);
  return [...ports, `--peer-trusted-ca-file=${authority.caFile}`, '--peer-client-cert-auth'];
}

/** Whether a process without a proof gets a snapshot if it asks as an earlier release does, in the name of a member. */
async function givesSnapshot({ host, options }: Member, clusterId: bigint, memberId: bigint): Promise<boolean> {
  const link = new GrpcNetwork({ silenceMs: 60_000 }).dial(`${host}:${options.peerPort}`);
  const first = new Promise<Frame>((resolve, reject) => {
    link.onFrame((bytes) => resolve(Frame.decode(bytes)));
    link.onClose((reason) => reject(new Error(reason)));
  });
  link.send(Frame.encode({ query: { clusterId, memberId, repair: { copies: true, group: FIRST_PARTITION } } }));
  return (await first.finally(() => link.close())).chunk !== undefined;
}

/** `previous`: the path of the earlier release's kvd.js. With `https`, peers have certificates, and clients use TLS. */
export async function rollWithLogin(previous: string, scheme: 'http' | 'https'): Promise<void> {
  using cleanup = new DisposableStack();
  const authority = cleanup.adopt(new TestAuthority(), (each) => each.remove());
  const [flags, tls] = scheme === 'https' ? [tlsFlags(authority), { tls: { ca: authority.ca.cert } }] : [[], {}];
  await using cluster = await Cluster.start({ kind: 'hexkeep', kvd: previous, scheme, flags });
  const connect = (members: readonly Member[]): Client =>
    new Client({ endpoints: members.map(({ endpoint }) => `${scheme}://${endpoint}`), credentials: ROOT, ...tls });
  using root = connect(cluster.members);
  await root.users.add(ROOT.username, ROOT.password);
  await root.users.grantRole(ROOT.username, 'root');
  await root.users.enable();

  const load = { acknowledged: [] as string[], isStopped: false };
  const running = (async () => {
    for (let i = 0; !load.isStopped; i++) {
      await root.kv.put(`k/${i}`, 'v').then(
        () => load.acknowledged.push(`k/${i}`),
        () => {},
      );
      await sleep(PAUSE_MS);
    }
  })();
  const restart = async (member: Member, kvd: string): Promise<void> => {
    await member.stop();
    member.kvd = kvd;
    await cluster.startAll();
    const wanted = load.acknowledged.length + PROGRESS;
    await until(`writes with ${member.name} on ${kvd}`, () => load.acknowledged.length >= wanted, 30_000);
    using own = connect([member]);
    const status = () => own.call(UpgradeService.status, {}, 'read');
    await until('all members to connect', async () => (await status()).members.every(({ connected }) => connected));
    const written = [...load.acknowledged];
    const { kvs, header } = await own.call(
      KVService.range,
      { key: Buffer.from('k/'), rangeEnd: Buffer.from('k0') },
      'read',
    );
    expect(kvs.map(({ key }) => String(key))).toEqual(expect.arrayContaining(written));
    if (scheme === 'https') return;
    expect(await givesSnapshot(member, header?.clusterId ?? 0n, header?.memberId ?? 0n)).toBe(kvd === previous);
  };
  try {
    for (const kvd of [KVD, previous]) for (const member of cluster.members) await restart(member, kvd);
  } catch (error) {
    throw new Error(`${(error as Error).message}\n${cluster.logs()}`, { cause: error });
  } finally {
    load.isStopped = true;
    await running;
  }
}
