// What all objects of a service share on one connection. It outlasts them, because a program may define its service again for every call.

import type { CollectionAccess } from '../../collection/collection.js';
import type { Connection } from '../../connection/connection.js';
import type { GroupAccess } from '../ownership/context.js';
import { Linger } from '../shared/linger.js';
import { Caller, type Calling } from './caller/caller.js';
import { Sender } from './caller/sender.js';
import { gatedAccess, UpgradeGate } from './migration/upgrade.js';
import { Copies } from './reads/copies.js';
import { Queries } from './reads/queries.js';
import { Expiry } from './stored/expiry.js';
import { type LaneReads, laneReads } from './stored/lane-batcher.js';

export interface SharedGroup extends Calling {
  readonly caller: Caller;
  readonly sender: Sender;
  readonly reads: LaneReads;
  readonly copies: Copies;
  readonly queries: Queries;
  readonly collectionAccess: CollectionAccess;
}

const groupsByConnection = new WeakMap<Connection, Map<string, SharedGroup>>();

function createGroup(access: GroupAccess, closed: AbortSignal): SharedGroup {
  const expiry = new Expiry(access.connection, access.layout.group);
  const calling: Calling = {
    ...access,
    closed,
    expiry,
    linger: new Linger(access.connection.environment),
    upgrade: new UpgradeGate(access),
  };
  const [reads, copies] = [laneReads(access), new Copies(access, closed)];
  const queries = new Queries(calling, copies, reads);
  const collectionAccess = gatedAccess(access, calling.upgrade);
  return {
    ...calling,
    caller: new Caller(calling),
    sender: new Sender(calling),
    reads,
    copies,
    queries,
    collectionAccess,
  };
}

export function sharedGroupOf(access: GroupAccess, closed: AbortSignal): SharedGroup {
  const groups = groupsByConnection.getOrInsertComputed(access.connection, () => new Map<string, SharedGroup>());
  return groups.getOrInsertComputed(access.layout.group, () => createGroup(access, closed));
}
