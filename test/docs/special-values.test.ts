// A flag whose help gives one value a meaning of its own ("0 keeps everything") must name the test of that value here.

import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { ROOT } from '../support/harness/paths.js';

const SPECIAL = /[;.] (0s?|-1|\*|auto|a negative value) [a-z]|"(never|none)"|With auto|An empty \w+ means/;
const KVCTL = 'test/kvctl/special-values.test.ts';
const KVD = 'cli/kvd/config.test.ts';

/** The command with its flag, the test's file, and text that finds the test there. The default is `FLAG=0`. */
const TESTED: readonly (readonly [flag: string, file: string, text?: string])[] = [
  ['--max-recv-bytes', KVCTL],
  ['--max-request-bytes', KVCTL],
  // The flag belongs to all agents. This one opens no session.
  ['agent directory --grace', KVCTL],
  ['agent own --grace', KVCTL],
  ['agent own --resources-max', KVCTL],
  ['agent work --concurrency', 'test/go/languages.suite.ts'],
  // Both agents open their session with the same code.
  ['agent work --grace', KVCTL],
  ['backup restore --bump-revision', KVCTL],
  ['backup restore --continue-at', KVCTL, '--continue-at=auto'],
  ['backup restore --partitions', KVCTL],
  ['backup restore --quota-backend-bytes', KVCTL],
  ['backup restore --replication-factor', KVCTL],
  ['backup restore --routing-rules', KVCTL, '--routing-rules=none'],
  ['backup run --retention', 'src/backup/continuous/runner.long.test.ts', 'retentionMs: 0'],
  ['changes --from-revision', KVCTL],
  ['cluster up --base-port', 'cli/kvctl/commands/local/cluster/local-cluster.long.test.ts', 'basePort: 0'],
  ['cluster up --cors', 'test/browser/other-sites.long.test.ts', '--cors=*'],
  ['cluster up --host-whitelist', 'test/browser/other-sites.long.test.ts', '--host-whitelist=*'],
  // It becomes --auto-compaction-retention=0ms.
  ['cluster up --history', KVD, "'0ms', { mode: 'off' }"],
  // The demo runs with its defaults, which are these values.
  ['dispatch demo --map-port', 'test/demo/demo.test.ts', 'the map: '],
  ['dispatch demo --partitions', 'test/demo/demo.test.ts', 'partition 1 was split'],
  ['endpoint hashkv --rev', KVCTL],
  ['export --rev', 'test/kvctl/export.long.test.ts'],
  ['get --limit', KVCTL],
  ['get --rev', KVCTL],
  ['history --limit', KVCTL],
  ['ownership drain --wait', KVCTL],
  ['ownership owners --limit', KVCTL],
  ['ownership status --limit', KVCTL],
  ['partition balance --replication-factor', KVCTL],
  ['queue dead --limit', KVCTL],
  ['saga list --limit', KVCTL],
  ['service cells --limit', KVCTL],
  ['service dead --limit', KVCTL],
  ['service history --limit', KVCTL],
  ['service sends --limit', KVCTL],
  ['service state --limit', KVCTL],
  ['service timers --limit', KVCTL],
  ['service waiting --limit', KVCTL],
  ['snapshot restore --bump-revision', KVCTL],
  ['snapshot restore --continue-at', KVCTL, '--continue-at=auto'],
  ['snapshot restore --partitions', KVCTL],
  ['snapshot restore --quota-backend-bytes', KVCTL],
  ['snapshot restore --replication-factor', KVCTL],
  ['snapshot restore --routing-rules', KVCTL, '--routing-rules=none'],
  ['standby promote --bump-revision', 'test/recovery/standby.suite.ts', 'skips revisions by default'],
  ['kvd --auto-compaction-retention', KVD, "'0', { mode: 'off' }"],
  ['kvd --backup-retention', 'cli/kvd/backup-settings.test.ts', "'backup-retention': '0s'"],
  ['kvd --bootstrap-expect', 'test/sim/membership/joining.long.test.ts', 'bootstrapExpect: 0'],
  ['kvd --corrupt-check-time', 'cli/kvd/corruption-check.test.ts', 'corrupt-check-time=0s'],
  ['kvd --cors', 'cli/kvd/etcd-settings.test.ts', '--cors=* '],
  ['kvd --force-new-cluster-bump-revision', KVD],
  ['kvd --grpc-keepalive-interval', KVD],
  ['kvd --grpc-keepalive-timeout', KVD],
  ['kvd --host-whitelist', 'cli/kvd/etcd-settings.test.ts', "--host-whitelist=*'"],
  ['kvd --memory-budget-bytes', KVD],
  ['kvd --memory-limit-bytes', 'cli/kvd/memory-limit.test.ts', 'the limit is the available memory'],
  ['kvd --partitions', KVD, '--partitions=auto'],
  ['kvd --quota-backend-bytes', 'test/sim/server/quota-flag.test.ts', 'disables the quota'],
  ['kvd --upgrade-finish-after', KVD, '--upgrade-finish-after=never'],
  ['kvd --zone-file', 'cli/kvd/zone.test.ts', "withFile('')"],
];

const read = (path: string): string => readFileSync(join(ROOT, path), 'utf8');

function flagsWithSpecialValues(program: 'kvd' | 'kvctl'): string[] {
  return read(`docs/reference/${program}.md`)
    .split(/^(?=##+ )/m)
    .flatMap((section) => {
      const command = program === 'kvd' ? program : (/^### (.*)/.exec(section)?.[1] ?? '');
      const rows = [...section.matchAll(/^\| [^|]*?(--[\w-]+).*/gm)].filter(([row]) => SPECIAL.test(row));
      return rows.map(([, flag]) => `${command} ${flag}`.trim());
    });
}

it('every flag with a documented special value names its test', () => {
  const documented = [...flagsWithSpecialValues('kvctl'), ...flagsWithSpecialValues('kvd')];
  expect(TESTED.map(([flag]) => flag).sort()).toEqual(documented.sort());
  const lost = TESTED.filter(([flag, file, text = `${flag.split(' ').at(-1)}=0`]) => !read(file).includes(text));
  expect(lost).toEqual([]);
});
