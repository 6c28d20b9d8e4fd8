// Determines the keys and the command of `watch`, from its arguments or an interactive line, and from the environment.

import type { ParsedFlags } from '../../syntax/cobra.js';
import { quote } from '../../syntax/go-format.js';
import { fromUtf8 } from '../../text.js';

export interface WatchTarget {
  /** The key, and the range's end if there is one. */
  readonly watched: readonly string[];
  /** The command to run for each event; empty if there is none. */
  readonly command: readonly string[];
}

export interface WatchEnvironment {
  /** Empty if not set. */
  readonly key: string;
  readonly rangeEnd: string;
}

/** The arguments of `watch` are invalid or conflict. */
export class WatchArgumentsError extends Error {
  override readonly name = 'WatchArgumentsError';
}

/** Reads `KVCTL_WATCH_KEY` and `KVCTL_WATCH_RANGE_END`, or their `ETCDCTL_` equivalents. Throws WatchArgumentsError. */
export function watchEnvironment(env: NodeJS.ProcessEnv): WatchEnvironment {
  const read = (name: string): string => fromUtf8(env[`KVCTL_${name}`] || env[`ETCDCTL_${name}`] || '');
  const found = { key: read('WATCH_KEY'), rangeEnd: read('WATCH_RANGE_END') };
  if (found.key === '' && found.rangeEnd !== '') {
    const prefix = env['KVCTL_WATCH_RANGE_END'] ? 'KVCTL' : 'ETCDCTL';
    throw new WatchArgumentsError(
      `${prefix}_WATCH_KEY is empty but got ${prefix}_WATCH_RANGE_END=${quote(found.rangeEnd)}`,
    );
  }
  return found;
}

/** Splits the arguments into the watched range and the command. Throws WatchArgumentsError with etcdctl's messages. */
export function watchTarget(
  { positionals, beforeDash }: Pick<ParsedFlags, 'positionals' | 'beforeDash'>,
  env: WatchEnvironment,
): WatchTarget {
  const watched = positionals.slice(0, beforeDash ?? positionals.length);
  const command = beforeDash === undefined ? [] : positionals.slice(beforeDash);
  if (beforeDash !== undefined && command.length === 0)
    throw new WatchArgumentsError('bad number of arguments (found separator --, but no commands)');
  if (env.key === '') {
    if (watched.length === 0) throw new WatchArgumentsError('bad number of arguments');
    return { watched, command };
  }
  if (watched.length > 0) throw new WatchArgumentsError('bad number of arguments (found conflicting environment key)');
  return { watched: env.rangeEnd === '' ? [env.key] : [env.key, env.rangeEnd], command };
}
