// hexkeep.v1.Partitions: lists, moves, splits and merges partitions, and locates keys.

import { type PartitionInit, PartitionsService } from '../../../proto/gen/hexkeep.js';
import type { SlotMoveInit } from '../../../proto/gen/routing.js';
import { errors } from '../../errors.js';
import { limits } from '../../limits.js';
import type { GroupHandle } from '../../multiraft/group-handle.js';
import { currentKeyMove } from '../../placement/migration/key-move.js';
import { confOf, queryStanding } from '../../placement/replicas/partition-status.js';
import type { CallContext, RpcMethod } from '../../rpc/handlers.js';
import type { Api } from '../api.js';
import { mayLocate } from '../quotas/visibility.js';
import { RoutingEdits } from './routing-edits.js';

export function createPartitionMethods(api: Api): RpcMethod[] {
  const { interceptor, answers, services } = api;
  const { router } = services;
  const { system } = router;
  const describe = async (group: GroupHandle): Promise<PartitionInit> => {
    const slotsOwned = router.groups.includes(group) ? router.routes.view.slots.slotsOf(group.id) : 0;
    if (group !== system && !services.hasGroup(group.id)) return { number: group.id, slots: slotsOwned };
    if (!group.isHere) return { number: group.id, slots: slotsOwned, ...(await describeRemote(group)) };
    const { store, leadership } = group;
    return {
      number: group.id,
      leaderMemberId: leadership.leader,
      term: leadership.term,
      appliedIndex: store.appliedIndex,
      revision: store.revision,
      keys: store.keyCount,
      sizeBytes: store.sizeBytes,
      voters: [...store.confState.voters],
      learners: [...store.confState.learners],
      slots: slotsOwned,
    };
  };
  /**
   * Describes a partition without a local replica: the status from its leader or, failing that, the voters in the
   * placement table.
   */
  const describeRemote = async (group: GroupHandle): Promise<PartitionInit> => {
    const remoteStatus = await queryStanding(group, limits.partitionStatusTimeoutMs).catch(() => undefined);
    if (remoteStatus === undefined) return { voters: [...(system.store.placement.voters.get(group.id) ?? [])] };
    const { voters, learners } = confOf(remoteStatus);
    return { ...remoteStatus, voters: [...voters], learners: [...learners] };
  };
  const { placement } = services;
  const edits = new RoutingEdits(services);
  const move = async (slots: SlotMoveInit, noWait: boolean, context: CallContext) => {
    const edited = await edits.ask({ slots }, noWait, context);
    const { pending } = await edits.whenDone(edited, noWait, context);
    return { header: answers.headerNow(), pending };
  };
  return [
    interceptor.unary(PartitionsService.split, ({ from, to, noWait }, context) => move({ from, to }, noWait, context)),
    interceptor.unary(PartitionsService.merge, ({ from, into, noWait }, context) =>
      move({ from, to: into, all: true }, noWait, context),
    ),
    interceptor.unary(PartitionsService.show, async ({ partition }) => ({
      ...(await placement.show(partition)),
      header: answers.headerNow(),
    })),
    interceptor.unary(PartitionsService.ring, async () => {
      const ring = await placement.ring();
      const { view } = router.routes;
      const partitions = (ring.partitions ?? []).map((one) => ({ ...one, slots: view.slots.slotsOf(one.number ?? 0) }));
      return { ...ring, partitions, keyMove: currentKeyMove(view), header: answers.headerNow() };
    }),
    interceptor.unary(PartitionsService.move, async (request, context) => ({
      ...(await placement.move(request, services.auth.callerOf(context))),
      header: answers.headerNow(),
    })),
    interceptor.unary(PartitionsService.balance, async (request, context) => ({
      ...(await placement.balance(request, services.auth.callerOf(context))),
      header: answers.headerNow(),
    })),
    interceptor.unary(PartitionsService.recover, async (request, context) => ({
      ...(await services.recovery.recover(request, services.auth.callerOf(context))),
      header: answers.headerNow(),
    })),
    interceptor.unary(PartitionsService.list, async () => {
      const all = router.groups.includes(system) ? router.groups : [system, ...router.groups];
      const keyMove = currentKeyMove(router.routes.view);
      const partitions = (await Promise.all(all.map(describe))).map((one) => ({
        ...one,
        regions: system.store.placement.regions.get(one.number ?? 0)?.regions,
      }));
      return { header: answers.headerNow(), partitions, keyMove };
    }),
    interceptor.unary(PartitionsService.locate, async ({ key }, context) => {
      if (key.length === 0) throw errors.emptyKey();
      if (!mayLocate(services, context, key)) throw errors.permissionDenied();
      const group = router.forKey(key);
      const { leaderMemberId } = group.isHere
        ? { leaderMemberId: group.leadership.leader }
        : await describeRemote(group);
      const location = router.routes.view.slots.locate(key);
      return { header: answers.headerNow(), ...location, partition: group.id, leaderMemberId };
    }),
  ];
}
