// `region link`: copies the mirrored prefixes and the counters of the other regions into the local region's cluster.

import { messageOf } from '../../../../src/client/base/callbacks.js';
import { type LinkedKeys, RegionalClient, type RegionalOptions } from '../../../../src/client/index.js';
import { ConfigError } from '../../../../src/errors.js';
import { readUserFile } from '../../../../src/runtime/user-file.js';
import { tlsFor } from '../../connection/encryption.js';
import { credentials, tlsOptions } from '../../connection/identity.js';
import type { Context } from '../../context.js';
import { refuse } from '../../exit.js';
import { anyAbort, untilInterrupted } from '../../process/signals.js';
import type { Run } from '../../syntax/command-spec.js';
import { fromUtf8, toUtf8, write, writeError } from '../../text.js';

/** The regions without credentials or TLS settings of their own get those of the global flags. */
async function connect({ global }: Context, file: string): Promise<RegionalClient> {
  const token = global.authJwtToken;
  const who = token === '' ? await credentials(global) : () => ({ token });
  try {
    const layout = readUserFile('regions file', file).json() as RegionalOptions;
    // This checks the file, and opens no connection.
    new RegionalClient(layout).close();
    const regions = Object.entries(layout.regions).map(([name, region]) => {
      const endpoints = [...region.endpoints, ...(region.standby ?? [])];
      const protection = {
        tls: tlsOptions(global, endpoints),
        skipsVerification: global.insecureSkipTlsVerify,
        configured: endpoints,
        sendsSecret: (who ?? region.credentials) !== undefined,
      };
      const tls = region.tls ?? tlsFor(endpoints, protection);
      return [name, { ...(who && { credentials: who }), ...(tls && { tls }), ...region }];
    });
    const isCopied = (home: string): boolean => home !== layout.local;
    const hasCounters = (layout.counters ?? []).length > 0 && Object.keys(layout.regions).some(isCopied);
    if (!hasCounters && !Object.values(layout.mirrored ?? {}).some(isCopied))
      throw new Error(`no counter or mirrored prefix needs copying into ${layout.local}`);
    return new RegionalClient({ ...layout, regions: Object.fromEntries(regions) });
  } catch (error) {
    refuse(fromUtf8(error instanceof ConfigError ? error.message : `${file}: ${messageOf(error)}`));
  }
}

export const link: Run = async (context, [given = '']) => {
  const file = toUtf8(given);
  const { interval } = context.options<{ readonly interval: number }>();
  if (interval < 1) refuse('--interval must be 1ms or more');
  const client = await connect(context, file);
  const failures = new Map<string, string>();
  const subjectOf = ({ name, region }: LinkedKeys): string => `${name} from ${region}`;
  const onError = (error: unknown, keys: LinkedKeys): void => {
    const [subject, text] = [subjectOf(keys), messageOf(error)];
    if (failures.get(subject) !== text) writeError(fromUtf8(`Warning: copying ${subject} failed; retrying: ${text}\n`));
    failures.set(subject, text);
  };
  const onSynced = (keys: LinkedKeys): void => {
    failures.delete(subjectOf(keys));
    write(fromUtf8(`${subjectOf(keys)} is up to date\n`));
  };
  client.link({ syncMs: Math.round(interval), onError, onSynced });
  await anyAbort(untilInterrupted());
  client.close();
};
