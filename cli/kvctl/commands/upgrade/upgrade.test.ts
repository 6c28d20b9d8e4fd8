import { afterEach, describe, expect, it, vi } from 'vitest';
import { UpgradeService, type UpgradeStatus } from '../../../../proto/gen/upgrade.js';
import { Context } from '../../context.js';
import { Exit } from '../../exit.js';
import { main } from '../../main.js';
import type { Run } from '../../syntax/command-spec.js';
import { finish, status } from './upgrade.js';

afterEach(() => vi.restoreAllMocks());

const N1 = {
  memberId: 0xa1n,
  name: 'n1',
  connected: true,
  release: '0.2.0',
  newestClusterVersion: 7,
  conversion: undefined,
};
const N1_TEXT = 'Member n1: release 0.2.0, supports cluster versions up to 7';
const REVERSIBLE = 'State: upgrade in progress; members can be rolled back';
const MANUAL = 'The upgrade finishes only when you run "kvctl upgrade finish"';
const UNFINISHED: UpgradeStatus = {
  clusterVersion: 5,
  newestClusterVersion: 7,
  hasLeader: true,
  members: [N1],
  obstacle: '',
  finishesAutomatically: false,
  finishesInMs: 0,
};

const N2 = { ...N1, memberId: 0xa2n, name: 'n2', release: '0.3.0', newestClusterVersion: 8 };
/** What n1 responds once n2 has been upgraded. */
const BEGUN: Partial<UpgradeStatus> = { clusterVersion: 7, members: [N1, N2] };
const N1_IS_OLD = 'member n1 runs release 0.2.0, which supports cluster versions up to 7: upgrade it';
/** Both releases support the same cluster version. */
const MIXED = [N1, { ...N2, release: '0.2.1', newestClusterVersion: 7 }];
const MIXED_TEXT = 'members run different releases: 0.2.0 on n1; 0.2.1 on n2. Start them all with the same release';

/** Runs a command against a server that responds with `response`. */
function start(run: Run, response: Partial<UpgradeStatus>, writeOut = 'simple') {
  let written = '';
  vi.spyOn(process.stdout, 'write').mockImplementation((chunk) => {
    written += chunk;
    return true;
  });
  const ask = vi.fn(async () => ({ ...UNFINISHED, ...response }));
  const context = { ask, global: { writeOut } } as unknown as Context;
  return { ask, output: Promise.resolve(run(context, [])).then(() => written) };
}

describe('kvctl upgrade status', () => {
  it.each<[string, Partial<UpgradeStatus>, string[]]>([
    ['a finished upgrade', { clusterVersion: 7 }, ['Cluster version: 7', 'State: no upgrade in progress', N1_TEXT]],
    [
      'an upgrade that the responding member has not begun',
      BEGUN,
      [
        'Cluster version: 7',
        REVERSIBLE,
        N1_TEXT,
        'Member n2: release 0.3.0, supports cluster versions up to 8',
        `The upgrade cannot be finished yet: ${N1_IS_OLD}`,
      ],
    ],
    [
      'different releases with one cluster version',
      { clusterVersion: 7, members: MIXED },
      [
        'Cluster version: 7',
        REVERSIBLE,
        N1_TEXT,
        'Member n2: release 0.2.1, supports cluster versions up to 7',
        `The upgrade cannot be finished yet: ${MIXED_TEXT}`,
      ],
    ],
    [
      'that different releases do not stop the period',
      { members: MIXED, finishesAutomatically: true, finishesInMs: 23 * 3_600_000 },
      [
        'Cluster version: 5',
        REVERSIBLE,
        N1_TEXT,
        'Member n2: release 0.2.1, supports cluster versions up to 7',
        `The upgrade cannot be finished yet: ${MIXED_TEXT}. The cluster version rises anyway in 23 hours`,
      ],
    ],
    ['an upgrade that waits for the command', {}, ['Cluster version: 5', REVERSIBLE, N1_TEXT, MANUAL]],
    [
      'an upgrade that finishes by itself',
      { finishesAutomatically: true, finishesInMs: 23 * 3_600_000 },
      [
        'Cluster version: 5',
        REVERSIBLE,
        N1_TEXT,
        'The upgrade finishes in 23 hours unless a member restarts, or when you run "kvctl upgrade finish"',
      ],
    ],
    [
      'members that are not connected',
      {
        members: [
          { ...N1, connected: false },
          { memberId: 2n, name: 'n2', connected: false, release: '', newestClusterVersion: 0, conversion: undefined },
        ],
        obstacle: 'some members are down',
      },
      [
        'Cluster version: 5',
        REVERSIBLE,
        'Member n1: not connected; last seen with release 0.2.0, supports cluster versions up to 7',
        'Member n2: not connected',
        'The upgrade cannot be finished yet: some members are down',
      ],
    ],
    [
      'no promise of a rollback without a leader',
      { hasLeader: false },
      [
        'Cluster version: 5',
        'State: unknown without a leader; an earlier attempt to finish the upgrade may still take effect',
        N1_TEXT,
        MANUAL,
      ],
    ],
  ])('shows %s', async (_, response, lines) => {
    const { ask, output } = start(status, response);
    expect(await output).toBe(`${lines.join('\n')}\n`);
    expect(ask.mock.calls).toEqual([[UpgradeService.status, {}, 'read']]);
  });

  it.each([
    [false, null],
    [true, 0],
  ])('prints JSON, where finishesAutomatically %s gives the time %s', async (finishesAutomatically, ms) => {
    expect(JSON.parse(await start(status, { finishesAutomatically }, 'json').output)).toEqual({
      cluster_version: 5,
      newest_cluster_version: 7,
      finished: false,
      has_leader: true,
      obstacle: '',
      finishes_in_ms: ms,
      members: [{ id: 'a1', name: 'n1', connected: true, release: '0.2.0', newest_cluster_version: 7 }],
    });
  });
});

describe('kvctl upgrade finish', () => {
  it('prints the new cluster version', async () => {
    const { ask, output } = start(finish, { clusterVersion: 7 });
    expect(await output).toBe('The upgrade is finished: the cluster is at version 7\n');
    expect(ask.mock.calls).toEqual([
      [UpgradeService.status, {}, 'read'],
      [UpgradeService.finish, {}, 'read'],
    ]);
  });

  it.each([5, 7])('sends no request to finish while members run different releases at version %i', async (version) => {
    const { ask, output } = start(finish, { clusterVersion: version, members: MIXED });
    const message = `the upgrade cannot be finished yet: ${MIXED_TEXT}`;
    await expect(output).rejects.toMatchObject({ exit: Exit.error, message });
    expect(ask.mock.calls).toEqual([[UpgradeService.status, {}, 'read']]);
  });

  it('counts a member that is down with its last release', async () => {
    const members = [N1, { ...N1, name: 'n2', release: '0.1.9', connected: false }];
    await expect(start(finish, { clusterVersion: 7, members }).output).rejects.toThrow('0.1.9 on n2 (not connected)');
  });

  it('names a member whose release is unknown', async () => {
    const members = [N1, { ...N1, name: 'n2', release: '', connected: false }];
    expect(await start(finish, { clusterVersion: 7, members }).output).toContain(
      '\nMember n2 is not connected, so its release is unknown\n',
    );
  });

  it('fails if the responding member has not been upgraded, and others have', async () => {
    const message = `the upgrade cannot be finished yet: ${N1_IS_OLD}`;
    await expect(start(finish, BEGUN).output).rejects.toMatchObject({ exit: Exit.error, message });
  });

  it('prints JSON', async () => {
    const { output } = start(finish, { clusterVersion: 7 }, 'json');
    expect(JSON.parse(await output)).toMatchObject({ cluster_version: 7, finished: true, finishes_in_ms: null });
  });

  it('refuses another output format before it sends the irreversible request', async () => {
    const { ask, output } = start(finish, {}, 'table');
    const message = 'table not supported as output format';
    await expect(output).rejects.toMatchObject({ exit: Exit.badFeature, message });
    expect(ask).not.toHaveBeenCalled();
  });

  it('refuses an argument before it sends the irreversible request', async () => {
    const ask = vi.spyOn(Context.prototype, 'ask').mockRejectedValue(new Error('a request was sent'));
    const stderr = vi.spyOn(process.stderr, 'write').mockReturnValue(true);
    expect(await main(['upgrade', 'finish', 'now'], {})).toBe(Exit.badArguments);
    expect(String(stderr.mock.calls[0]?.[0])).toBe('Error: upgrade commands accept no arguments\n');
    expect(ask).not.toHaveBeenCalled();
  });
});
