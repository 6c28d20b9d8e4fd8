// Compares what kvctl prints with the etcdctl on this machine, which is 3.4 or 3.6 (HEXKEEP_ETCDCTL).

import { spawnSync } from 'node:child_process';
import { ETCDCTL_PROGRAM } from '../support/harness/paths.js';
import { cleanEnvironment } from '../support/harness/programs.js';
import { comparable, messages, type Outcome } from './run.js';

const { stdout: version } = spawnSync(ETCDCTL_PROGRAM, ['version'], { env: cleanEnvironment(), encoding: 'utf8' });
export const IS_3_4 = /API version: 3\.4/.test(version ?? '');

/** Makes kvctl print like this etcdctl. */
export const OUTPUT_ENV: Readonly<Record<string, string>> = IS_3_4 ? {} : { KVCTL_OUTPUT_VERSION: '3.6' };

/** What etcdctl 3.6 added, and kvctl always prints. */
const ADDITIONS =
  /^"(StorageVersion|DBSizeInUse|DBSizeQuota|DowngradeTargetVersion|DowngradeEnabled|HashRevision)" : .*\n|(?<=^Finished defrag.*\])\. took .*/gm;

/**
 * Messages that etcdctl 3.6 words differently or logs as JSON, and its warning before it delays a `del`. For an empty
 * list it also prints `null`, on which jq fails, where 3.4 and kvctl print `[]`.
 */
const REWORDED =
  /^[CW] \| pkg\/flags: .*\n|^Warning: Keys between .*\n|[Ee](?=rror reading watch)|(?<=one argument) <filename>/gm;

export const withoutAdditions = (stdout: string): string => (IS_3_4 ? stdout.replace(ADDITIONS, '') : stdout);

/**
 * The comparable parts of an outcome. After a usage error, etcdctl 3.6 has the help elsewhere than 3.4 and kvctl, and
 * does not repeat the message, so with 3.6 only the first message counts.
 */
export function shown({ code, stdout, stderr }: Outcome): { code: Outcome['code']; stdout: string; messages: string } {
  const [out, all] = [comparable(withoutAdditions(stdout)), comparable(messages(stderr))];
  if (IS_3_4) return { code, stdout: out, messages: all };
  const [data, text] = [out.replace(/^null\n$/, '[]\n'), all.replace(REWORDED, '')];
  const isUsageError = code === 1 && /<help of|for usage\./.test(out + all);
  return isUsageError
    ? { code, stdout: '', messages: all.split('\n', 1)[0] ?? '' }
    : { code, stdout: data, messages: text };
}
