// hexkeep.diagnostics.v1.Diagnostics.

import { DiagnosticsService } from '../../../proto/gen/diagnostics.js';
import { errors } from '../../errors.js';
import type { RpcMethod } from '../../rpc/handlers.js';
import { VERSION } from '../../version.js';
import type { Api } from '../api.js';
import type { DiagnosticsSource } from '../diagnostics-source.js';

export function createDiagnosticsMethods({ interceptor, services, diagnostics }: Api): RpcMethod[] {
  const { auth, config, memberId, router, runtime } = services;
  const source = (): DiagnosticsSource => {
    if (diagnostics === undefined) throw errors.diagnosticsUnsupported();
    return diagnostics;
  };
  return [
    interceptor.unary(DiagnosticsService.doctor, () => source().doctor()),
    interceptor.unary(DiagnosticsService.report, () => source().report()),
    interceptor.unary(DiagnosticsService.overview, (_request, context) => {
      const who = auth.reauthorize(context);
      return {
        memberId,
        version: VERSION,
        peers: source().peers(),
        failuresTolerated: services.failuresTolerated(),
        quotaBytes: router.system.store.quotaBytes,
        isAuthEnabled: auth.enabled,
        user: who?.user.name ?? '',
        isRoot: who?.isRoot ?? !auth.enabled,
        timeMs: Math.round(runtime.clock.wallMs()),
      };
    }),
    interceptor.unary(DiagnosticsService.samples, async ({ sinceMs }) => {
      const all = await source().samples();
      const members = all.members.map((member) => ({
        ...member,
        samples: member.samples.filter(({ timeMs }) => timeMs > sinceMs),
      }));
      return { ...all, members };
    }),
    interceptor.unary(DiagnosticsService.events, async ({ sinceMs }) => {
      const { events, absent } = await source().events();
      return { events: events.filter(({ timeMs }) => timeMs > sinceMs), absent };
    }),
    interceptor.unary(DiagnosticsService.slowRequests, () => source().slowRequests()),
    interceptor.unary(DiagnosticsService.logs, (request) => source().logs(request.memberId || memberId)),
    interceptor.unary(DiagnosticsService.profile, async ({ durationMs }, context) => {
      // Without authentication anyone is root, including a web page that can reach the gateway.
      if (!auth.enabled && config.allowsAnonymousProfiles !== true) throw errors.profileDisabled();
      return { name: config.name, profile: await source().profile(durationMs, (stop) => context.onCancel(stop)) };
    }),
  ];
}
