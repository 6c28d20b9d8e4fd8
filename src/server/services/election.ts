// v3electionpb.Election.

import { ElectionService, type LeaderKey } from '../../../proto/gen/v3election.js';
import { createElectionService } from '../../coordination/election.js';
import { acknowledgedWritesOf } from '../../kv/acknowledged-writes.js';
import type { RpcMethod } from '../../rpc/handlers.js';
import type { Api } from '../api.js';
import { callSignal, pacedSend } from '../streams.js';

export function createElectionMethods(api: Api): RpcMethod[] {
  const { interceptor, answers, writes, services } = api;
  const { auth } = services;
  const elections = createElectionService({ ...services, checkSpace: (bytes) => writes.checkSpace(bytes) });
  const acknowledge = (revision: number, leader: LeaderKey | undefined): void => {
    if (leader !== undefined) acknowledgedWritesOf(services).addKey(revision, leader.key);
  };

  return [
    interceptor.unary(ElectionService.campaign, async (request, context) => {
      const { name, lease, value } = request;
      const { leader, revision } = await elections.campaign(
        name,
        lease,
        value,
        callSignal(context),
        auth.requesterOf(context),
      );
      acknowledge(revision, leader);
      return { header: answers.header(revision), leader };
    }),
    interceptor.unary(ElectionService.proclaim, async (request, context) => {
      const { revision } = await elections.proclaim(request.leader, request.value, auth.requesterOf(context));
      acknowledge(revision, request.leader);
      return { header: answers.header(revision) };
    }),
    interceptor.unary(ElectionService.leader, async (request) => {
      const { kv, revision } = await elections.leader(request.name);
      return { header: answers.header(revision), kv };
    }),
    interceptor.serverStream(ElectionService.observe, (request, out, context) => {
      const send = pacedSend(out, context);
      elections
        .observe(request.name, (kv, revision) => send({ header: answers.header(revision), kv }), callSignal(context))
        .then(
          () => out.end(),
          (error: unknown) => out.fail(error),
        );
    }),
    interceptor.unary(ElectionService.resign, async (request, context) => {
      const { revision } = await elections.resign(request.leader, auth.requesterOf(context));
      acknowledge(revision, request.leader);
      return { header: answers.header(revision) };
    }),
  ];
}
