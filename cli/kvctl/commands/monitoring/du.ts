import {
  StoredOrder,
  type StoredPrefix,
  type StoredRequestInit,
  type StoredResponse,
  StoredSize,
  UsageService,
} from '../../../../proto/gen/usage.js';
import { Code, RpcError } from '../../../../src/errors/rpc-error.js';
import { limits } from '../../../../src/limits.js';
import type { Context } from '../../context.js';
import { Exit, ExitError } from '../../exit.js';
import { withProgress } from '../../output/progress.js';
import { KeyText, type ReportRecord } from '../../output/report.js';
import type { Run } from '../../syntax/command-spec.js';
import { columns, keyText, sizeText, usageRequest, whole } from './top/usage-text.js';

interface Flags {
  readonly bytes: boolean;
  readonly refresh: boolean;
}

const ORDERS = {
  total: StoredOrder.TOTAL_BYTES,
  keys: StoredOrder.KEYS,
  live: StoredOrder.LIVE_BYTES,
  history: StoredOrder.HISTORY_BYTES,
};
/** How long one request waits for the scan. A scan may take longer than --command-timeout. */
const WAIT_MS_MAX = 500;

interface Line {
  readonly prefix: Uint8Array;
  /** `other` is the remainder of `prefix` that no other line lists. */
  readonly kind: 'prefix' | 'key' | 'other';
  readonly depth: number;
  readonly size: StoredSize;
  readonly errorBytes: number;
}

function linesOf(
  { prefix, isKey, size = StoredSize.empty(), errorBytes, children, other }: StoredPrefix,
  depth: number,
): Line[] {
  return [
    { prefix, kind: isKey ? 'key' : 'prefix', depth, size, errorBytes },
    ...children.flatMap((child) => linesOf(child, depth + 1)),
    ...(other === undefined ? [] : [{ prefix, kind: 'other', depth: depth + 1, size: other, errorBytes: 0 } as const]),
  ];
}

const recordOf = ({ prefix, kind, depth, size, errorBytes }: Line): ReportRecord => [
  ['prefix', new KeyText(prefix)],
  ['kind', kind],
  ['depth', depth],
  ['keys', size.keys],
  ['live_bytes', size.liveBytes],
  ['history_bytes', size.historyBytes],
  ['total_bytes', size.totalBytes],
  ['error_bytes', errorBytes],
];

function pictureOf(context: Context, tree: readonly Line[], groups: readonly Line[], ageMs: number): string {
  const amount = context.options<Flags>().bytes ? String : sizeText;
  const allBytes = Math.max(1, tree[0]?.size.totalBytes ?? 0);
  const row = ({ prefix, kind, depth, size, errorBytes }: Line): string[] => [
    `${errorBytes > 0 ? '>=' : ''}${amount(size.totalBytes)}`,
    `${Math.round((100 * size.totalBytes) / allBytes)}%`,
    amount(size.liveBytes),
    amount(size.historyBytes),
    whole(size.keys),
    '  '.repeat(depth) + (kind === 'other' ? '(other)' : keyText(prefix, kind === 'prefix', context.global.hex)),
  ];
  const table = (lines: readonly Line[]): string[] =>
    columns(['total', 'share', 'live', 'history', 'keys', 'prefix'], lines.map(row), 5);
  const text = table(tree);
  if (groups.length > 0)
    text.push('', 'There are too many small prefixes to list. By leading bytes:', ...table(groups));
  const errorBytes = Math.max(...[...tree, ...groups].map((line) => line.errorBytes));
  if (errorBytes > 0)
    text.push(
      `>= marks a lower bound that is at most ${amount(errorBytes)} too low. Run du on that prefix for exact figures.`,
    );
  if (ageMs >= 1_000) text.push(`The scan began ${Math.round(ageMs / 1_000)} s ago.`);
  return `${text.join('\n')}\n`;
}

/** Repeats the request until the scan has ended. If kvctl is interrupted, the server cancels the scan. */
function scan(context: Context, request: StoredRequestInit): Promise<StoredResponse> {
  // With several endpoints, an attempt gets half of the timeout.
  const waitMs = Math.ceil(Math.min(WAIT_MS_MAX, context.global.commandTimeout / 4)) || WAIT_MS_MAX;
  const ask = (refresh: boolean): Promise<StoredResponse> =>
    context.ask(UsageService.stored, { ...request, refresh, waitMs }, 'read').catch((error: unknown) => {
      const cause = error instanceof ExitError ? error.cause : undefined;
      if (!(cause instanceof RpcError) || cause.code !== Code.unimplemented) throw error;
      throw new ExitError(Exit.error, 'this server does not report usage: it is etcd');
    });
  return ask(context.options<Flags>().refresh).then((first) =>
    first.pending
      ? withProgress('Scanning', 'percent', async (progress) => {
          let response = first;
          for (; response.pending; response = await ask(false)) progress.update(response.progressPercent, 100);
          return response;
        })
      : first,
  );
}

export const du: Run = async (context, args) => {
  const request = usageRequest(context, args, ORDERS, limits.usageChildrenMax);
  const { header, root, groups: grouped, ageMs, missingPartitions } = await scan(context, request);
  const tree = root === undefined ? [] : linesOf(root, 0);
  const groups = grouped.flatMap((group) => linesOf(group, 0));
  const about: ReportRecord = [
    ['age_ms', ageMs],
    ['missing_partitions', missingPartitions.join(' ')],
  ];
  (await context.printer()).report({
    header,
    title: 'prefixes',
    records: tree.map(recordOf),
    more: [
      ...(groups.length > 0 ? [{ title: 'groups', records: groups.map(recordOf) }] : []),
      { title: 'scan', records: [about] },
    ],
    picture: pictureOf(context, tree, groups, ageMs),
  });
  if (missingPartitions.length > 0)
    throw new ExitError(
      Exit.error,
      `the figures omit partitions that could not be scanned (${missingPartitions.join(', ')}): they have no reachable leader`,
    );
};
