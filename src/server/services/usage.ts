// hexkeep.usage.v1.Usage: decides what the caller may see. src/observability/usage computes the reports.

import type { RangeRequest } from '../../../proto/gen/rpc.js';
import { UsageService, UsageViewer } from '../../../proto/gen/usage.js';
import { EMPTY } from '../../../proto/wire.js';
import { Principal } from '../../auth/permissions.js';
import { fromName, toName } from '../../bytes.js';
import { errors } from '../../errors.js';
import { NO_END } from '../../mvcc/format/key-range.js';
import type { CallContext, RpcMethod, ServerStream, ServerStreamHandler } from '../../rpc/handlers.js';
import { isBytes } from '../../value-kinds.js';
import type { Api } from '../api.js';
import { InterceptedStream } from '../intercepted-streams.js';
import { encodedBytes } from '../memory/message-size.js';
import type { StreamClient, UsageReports } from '../usage-reports.js';

/** Undefined if the caller may see everything. */
function viewerOf({ services }: Api, { user: name }: CallContext): UsageViewer | undefined {
  const { enabled, users, roles } = services.router.system.store.users;
  if (!enabled) return undefined;
  const user = users.get(name ?? '');
  if (user === undefined) throw errors.permissionDenied();
  const who = new Principal(user, roles);
  if (who.isRoot) return undefined;
  const ranges = who
    .intervals('read')
    .map(({ start, end }) => ({ start: fromName(start), end: end === NO_END ? EMPTY : fromName(end) }));
  return { user: user.name, ranges };
}

const idOf = (viewer: UsageViewer | undefined): string =>
  viewer === undefined ? '' : toName(UsageViewer.encode(viewer));

export const streamClientOf = (context: CallContext): StreamClient => ({
  peer: context.peer,
  commonName: context.commonName,
  user: () => (context instanceof InterceptedStream ? context.caller?.user.name : undefined),
});

/** Counts the messages of a RangeStream as traffic. Request observers see a stream only when it has ended. */
export function countingRangeStream<Res>(
  { usage }: Api,
  handler: ServerStreamHandler<RangeRequest, Res>,
): typeof handler {
  if (usage === undefined) return handler;
  return (request, out, context) => {
    const client = streamClientOf(context);
    let messages = 0;
    const counted: ServerStream<Res> = {
      send: (response) => {
        const bytes = isBytes(response) ? response.length : encodedBytes(response);
        usage.observer.rangeSent(client, request, bytes, messages++ === 0);
        return out.send(response);
      },
      onDrain: (fn) => out.onDrain(fn),
      end: () => out.end(),
      fail: (error) => out.fail(error),
    };
    handler(request, counted, context);
  };
}

export function createUsageMethods(api: Api): RpcMethod[] {
  const { interceptor, answers, usage } = api;
  if (usage !== undefined) interceptor.observe(usage.observer);
  const respond = async <Res>(
    context: CallContext,
    report: (reports: UsageReports, viewer: UsageViewer | undefined) => Promise<Res>,
  ): Promise<Res> => {
    if (usage === undefined) throw errors.usageUnavailable();
    const viewer = viewerOf(api, context);
    const response = await report(usage, viewer);
    // The request names no keys, so the interceptor does not end it when the caller loses a permission.
    if (idOf(viewerOf(api, context)) !== idOf(viewer)) throw errors.permissionsChanged();
    return { ...response, header: answers.headerNow() };
  };
  return [
    interceptor.unary(UsageService.stored, (request, context) =>
      respond(context, (reports, viewer) => reports.stored(request, viewer, context)),
    ),
    interceptor.unary(UsageService.traffic, (request, context) =>
      respond(context, (reports, viewer) => reports.traffic(request, viewer)),
    ),
  ];
}
