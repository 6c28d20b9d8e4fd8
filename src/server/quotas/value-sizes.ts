// Finds out which keys exist and how large their values are, without sending the values between members.

import { ValueSizesQuery } from '../../../proto/gen/remote.js';
import { EMPTY } from '../../../proto/wire.js';
import { toName } from '../../bytes.js';
import { type GroupHandle, PeerMethod } from '../../multiraft/group-handle.js';
import { fromOneReplica, localOrRemote, ReplicaView } from '../../multiraft/remote/replica-view.js';
import { packNumbers, unpackNumbers } from '../../multiraft/transport/wire.js';
import type { Router } from '../../placement/routing/router-types.js';

const ABSENT = -1;

/** According to the local replica, which may lag. Undefined if the key does not exist. */
export const valueSizeIn = ({ store }: GroupHandle, key: Uint8Array): number | undefined =>
  store.current(toName(key))?.kv.value.length;

async function readHere(group: GroupHandle, keys: readonly Uint8Array[]): Promise<number[]> {
  await group.readIndex();
  return keys.map((key) => valueSizeIn(group, key) ?? ABSENT);
}

export function serveValueSizes(group: GroupHandle): void {
  const serve = async (body: Uint8Array): Promise<Uint8Array> => {
    const sizes = await readHere(group, ValueSizesQuery.decode(body).keys);
    return Buffer.concat(sizes.map((size) => packNumbers(size)));
  };
  group.setLeaderHandler(PeerMethod.valueSizes, fromOneReplica(group, serve));
}

/** A linearizable read. Resolves to the sizes of the keys that exist, by their names. Rejects with RpcError. */
export async function readValueSizes(router: Router, all: readonly Uint8Array[]): Promise<Map<string, number>> {
  const byGroup = new Map<GroupHandle, Uint8Array[]>();
  for (const key of all)
    for (const group of router.routes.forRange(key, EMPTY)) byGroup.getOrInsertComputed(group, () => []).push(key);
  const found = new Map<string, number>();
  const read = async ([group, keys]: [GroupHandle, Uint8Array[]]): Promise<void> => {
    const atLeader = async (): Promise<readonly number[]> => {
      const body = await group.callLeader(PeerMethod.valueSizes, ValueSizesQuery.encode({ keys }));
      return unpackNumbers(body, keys.length);
    };
    const sizes = await localOrRemote(ReplicaView.of(group), () => readHere(group, keys), atLeader);
    for (const [i, size] of sizes.entries()) if (size !== ABSENT) found.set(toName(keys[i] as Uint8Array), size);
  };
  await Promise.all([...byGroup].map(read));
  return found;
}
