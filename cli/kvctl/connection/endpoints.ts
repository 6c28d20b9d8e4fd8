// Selects the endpoints for commands that contact each one separately.

import { ClusterService } from '../../../proto/gen/rpc.js';
import type { Context } from '../context.js';
import { Exit, ExitError } from '../exit.js';
import { permittedUrls } from './encryption.js';

/** Returns the configured endpoints or, with `--cluster`, the client URLs of all members. */
export async function endpointsOf(context: Context): Promise<readonly string[]> {
  if (!context.options<{ cluster: boolean }>().cluster) return context.endpoints();
  const { members } = await context.ask(ClusterService.memberList, {}, 'read', {
    text: (reason) => `failed to fetch endpoints from etcd cluster member list: ${reason}`,
  });
  const protection = await context.protection(await context.endpoints());
  const endpoints = members.flatMap((member) => permittedUrls(member.clientURLs, protection));
  if (endpoints.length === 0) throw new ExitError(Exit.error, 'no member of the cluster has a client URL');
  return endpoints;
}
