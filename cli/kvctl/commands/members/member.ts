import { PartitionsService } from '../../../../proto/gen/hexkeep.js';
import { ClusterService, KVService } from '../../../../proto/gen/rpc.js';
import type { Context } from '../../context.js';
import { Exit, ExitError, refuse } from '../../exit.js';
import type { Run } from '../../syntax/command-spec.js';
import { quote } from '../../syntax/go-format.js';
import { resolveMemberId } from '../../syntax/member-id.js';
import { fromUtf8, toUtf8, write } from '../../text.js';
import { isSerializable } from '../keys/operations.js';
import { toleranceText } from './member-tolerance.js';

interface UrlOptions {
  readonly peerUrls: string;
}

interface AddOptions extends UrlOptions {
  readonly learner: boolean;
}

function peerUrlsOf(context: Context): string[] {
  const { peerUrls } = context.options<UrlOptions>();
  const urls = peerUrls === '' ? refuse('member peer urls not provided') : toUtf8(peerUrls).split(',');
  for (const url of urls) checkPeerUrl(url);
  return urls;
}

/** Validates a peer URL before it is sent, as etcd's client library does. */
function checkPeerUrl(url: string): void {
  const fail = (what: string): never => {
    throw new ExitError(Exit.error, `${what}: ${fromUtf8(url)}`);
  };
  const match = /^([A-Za-z][A-Za-z0-9+.-]*):\/\/([^/?#]*)([^?#]*)/.exec(url);
  if (match === null) {
    const colonFirst = /^[^/?#]*:/.test(url);
    if (!colonFirst) return fail('URL scheme must be http, https, unix, or unixs');
    throw new ExitError(Exit.error, `parse ${quote(fromUtf8(url))}: first path segment in URL cannot contain colon`);
  }
  const [, scheme = '', host = '', path = ''] = match;
  if (!['http', 'https', 'unix', 'unixs'].includes(scheme)) fail('URL scheme must be http, https, unix, or unixs');
  if (scheme.startsWith('unix') && host + path !== '') return;
  if (!/:\d+$/.test(host)) fail('URL address does not have the form "host:port"');
  if (path !== '') fail('URL must not contain a path');
}

export const list: Run = async (context) => {
  const linearizable = !isSerializable(context.options<{ consistency: string }>().consistency);
  const response = await context.ask(ClusterService.memberList, { linearizable }, 'read');
  (await context.printer()).memberList(response);
};

export const add: Run = async (context, args) => {
  const [name = ''] = args;
  if (args.length > 1) {
    const urls = args.filter((arg) => arg.toLowerCase().startsWith('http'));
    refuse(`too many arguments${urls.map((url) => `, did you mean --peer-urls=${url}`).join('')}`);
  }
  const peerURLs = peerUrlsOf(context);
  const { learner: isLearner } = context.options<AddOptions>();
  const response = await context.ask(ClusterService.memberAdd, { peerURLs, isLearner }, 'write');
  const id = response.member?.ID ?? 0n;
  (await context.printer()).memberChange({ change: 'add', id, response });
  if (context.global.writeOut !== 'simple') return;
  await printStart(context, toUtf8(name), id, peerURLs);
  // Errors are ignored: the member is already added, and etcd has no Partitions service.
  const ring = await context.ask(PartitionsService.ring, {}, 'read').catch(() => undefined);
  if (ring === undefined) return;
  const voters = response.members.filter((member) => !member.isLearner).length;
  // The note goes to standard error, because scripts evaluate standard output.
  process.stderr.write(toleranceText({ voters, replicationFactor: ring.replicationFactor, isLearner }));
};

/** Prints the environment variables with which to start the new member. */
async function printStart(context: Context, name: string, id: bigint, peerURLs: readonly string[]): Promise<void> {
  // A linearizable read ensures that the contacted server has applied the addition before it lists the members.
  await context.ask(KVService.range, { key: Buffer.from('_') }, 'read');
  const { members } = await context.ask(ClusterService.memberList, {}, 'read');
  const cluster = members.flatMap((m) => m.peerURLs.map((url) => `${m.ID === id ? name : m.name}=${url}`));
  const line = (variable: string, value: string): void => write(`ETCD_${variable}=${quote(fromUtf8(value))}\n`);
  write('\n');
  line('NAME', name);
  line('INITIAL_CLUSTER', cluster.join(','));
  line('INITIAL_ADVERTISE_PEER_URLS', peerURLs.join(','));
  line('INITIAL_CLUSTER_STATE', 'existing');
}

export const remove: Run = async (context, [member = '']) => {
  const ID = await resolveMemberId(context, member);
  // The member's replicas move to other members first. That continues after a timeout, so the error explains it.
  const text = (reason: string): string =>
    /deadline exceeded|timed out/.test(reason)
      ? `${reason}\nThe removal may still be in progress; "member list" shows the member until it is complete`
      : reason;
  const response = await context.ask(ClusterService.memberRemove, { ID }, 'write', { text });
  (await context.printer()).memberChange({ change: 'remove', id: ID, response });
};

export const update: Run = async (context, [member = '']) => {
  const ID = await resolveMemberId(context, member);
  const peerURLs = peerUrlsOf(context);
  const response = await context.ask(ClusterService.memberUpdate, { ID, peerURLs }, 'write');
  (await context.printer()).memberChange({ change: 'update', id: ID, response });
};

export const promote: Run = async (context, [member = '']) => {
  const ID = await resolveMemberId(context, member);
  const response = await context.ask(ClusterService.memberPromote, { ID }, 'write');
  (await context.printer()).memberChange({ change: 'promote', id: ID, response });
};
