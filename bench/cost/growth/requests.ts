// The kinds of request whose cost is followed. Each leaves the member about as large as it was, and waits for no timer.

import { AuthService } from '../../../proto/gen/auth.js';
import { LocksService } from '../../../proto/gen/hexkeep.js';
import {
  KVService,
  LeaseService,
  MaintenanceService,
  type RangeRequestInit,
  type RequestOpInit,
} from '../../../proto/gen/rpc.js';
import { ElectionService } from '../../../proto/gen/v3election.js';
import { CountingWatch } from '../../load/reads.js';
import { NAMES } from './contention.js';
import { SAMPLE_KEYS, type Scene } from './scene.js';

/** `n` counts the repetitions at one size. */
export type Request = (scene: Scene, n: number) => Promise<unknown>;

const PAGE_KEYS = SAMPLE_KEYS / 2;
/** The sample that requests overwrite. It is in no page, so its versions add nothing to the reads. */
const UNREAD = SAMPLE_KEYS - 1;

async function read({ user }: Scene, request: RangeRequestInit, expected: number): Promise<void> {
  const { kvs } = await user.unary(KVService.range, request);
  if (kvs.length !== expected) throw new Error(`a read returned ${kvs.length} keys, not ${expected}`);
}

const page = (scene: Scene, n: number, revision: number): Promise<void> =>
  read(scene, { ...scene.keys.range, key: scene.sample(n), limit: PAGE_KEYS, revision }, PAGE_KEYS);

const scratchKeys = ({ operations, scratch }: Scene): Buffer[] =>
  Array.from({ length: operations }, (_, i) => scratch.at(i));
const under = (key: Buffer) => ({ key, rangeEnd: Buffer.concat([key, Buffer.of(0xff)]) });
const txn = ({ user }: Scene, success: RequestOpInit[]): Promise<unknown> => user.unary(KVService.txn, { success });

export const REQUESTS: Readonly<Record<string, Request>> = {
  get: (scene, n) => read(scene, { key: scene.sample(n) }, 1),
  'old-get': (scene, n) => read(scene, { key: scene.sample(n), revision: scene.oldRevision }, 1),
  page: (scene, n) => page(scene, n, 0),
  'old-page': (scene, n) => page(scene, n, scene.oldRevision),
  count: (scene, n) => read(scene, { ...scene.keys.range, key: scene.sample(n), countOnly: true }, 0),
  /** Puts a key and compacts one revision, which flushes the state. */
  async flush(scene) {
    await scene.put(scene.sample(UNREAD));
    await scene.flush();
  },
  async 'put-delete'(scene) {
    await scene.put(scene.scratch.at(0), scene.lease);
    await scene.user.unary(KVService.deleteRange, { ...scene.scratch.range, prevKv: true });
  },
  async txn(scene) {
    const keys = scratchKeys(scene);
    const compare = keys.map((key) => ({ key, version: 0 }));
    await scene.user.unary(KVService.txn, { compare, success: keys.map((key) => ({ requestPut: { key } })) });
    await txn(
      scene,
      keys.map((key) => ({ requestRange: { key } })),
    );
    await txn(
      scene,
      keys.map((key) => ({ requestDeleteRange: { key } })),
    );
  },
  async 'range-txn'(scene) {
    const keys = scratchKeys(scene);
    await txn(
      scene,
      keys.flatMap((key) => [{ requestPut: { key } }, { requestRange: under(key) }]),
    );
    await txn(
      scene,
      keys.map((key) => ({ requestDeleteRange: under(key) })),
    );
  },
  /** Fills prefixes in small transactions, and deletes them in one. */
  async 'prefix-txn'(scene) {
    const prefixes = scratchKeys(scene);
    const putsUnder = (prefix: Buffer): RequestOpInit[] =>
      Array.from({ length: scene.prefixKeys }, (_, i) => ({ requestPut: { key: Buffer.from(`${prefix}${i}`) } }));
    await scene.write(prefixes.flatMap(putsUnder));
    await txn(
      scene,
      prefixes.map((key) => ({ requestDeleteRange: under(key) })),
    );
  },
  async watch(scene) {
    const [key, watchId] = [scene.sample(UNREAD), scene.unique()];
    await scene.onWatchStream([{ createRequest: { key, watchId, prevKv: true } }]);
    await scene.put(key);
    await scene.onWatchStream([{ cancelRequest: { watchId } }]);
  },
  progress: (scene) => scene.onWatchStream([{ progressRequest: {} }]),
  /** A watch of a quiet key resumes from before the last growth. */
  async 'old-watch'(scene) {
    const key = Buffer.from(`quiet/${scene.unique()}`);
    await scene.put(key);
    const watch = new CountingWatch(scene.user, { key, startRevision: scene.grownFrom });
    await watch.received(1);
    watch.cancel();
  },
  async lease(scene) {
    const ID = await scene.grant();
    await scene.put(scene.scratch.at(0), ID);
    await scene.user.unary(LeaseService.leaseTimeToLive, { ID, keys: true });
    await scene.user.unary(LeaseService.leaseTimeToLive, { ID: scene.lease });
    await scene.user.unary(LeaseService.leaseRevoke, { ID });
  },
  'keep-alive': ({ user, lease }) =>
    new Promise<void>((resolve, reject) => {
      const stream = user.stream(LeaseService.leaseKeepAlive, () => resolve(stream.cancel()), reject);
      stream.send({ ID: lease });
    }),
  lock: ({ contention }) => contention.handOver('lock'),
  'try-lock': ({ user, lease }) => user.unary(LocksService.acquire, { name: NAMES.lock, lease, onlyTry: true }),
  mutex: ({ contention }) => contention.handOverMutex(),
  campaign: ({ contention }) => contention.handOver('election'),
  leader: ({ user }) => user.unary(ElectionService.leader, { name: NAMES.election }),
  async 'user-change'({ root }) {
    await root.unary(AuthService.userAdd, { name: 'passing', options: { noPassword: true } });
    await root.unary(AuthService.userDelete, { name: 'passing' });
  },
  status: ({ root }) => root.unary(MaintenanceService.status, {}),
  metrics: async ({ cluster }) => (await fetch(`http://${cluster.members.leader.endpoint}/metrics`)).text(),
};
