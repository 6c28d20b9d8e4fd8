// A cluster that has a login, or --auth-root-password-file, never serves without one.

import { expect, it } from 'vitest';
import { SimCluster } from '../../../jepsen-lite/sim/cluster.js';
import { sourceAt } from '../../../jepsen-lite/sim/node-deps.js';
import { restoreInPlace } from '../../../jepsen-lite/sim/restore-in-place.js';
import { saveSnapshot } from '../../../jepsen-lite/sim/saved-data.js';
import { AuthService } from '../../../proto/gen/auth.js';
import { DiagnosticsService } from '../../../proto/gen/diagnostics.js';
import { ClusterService } from '../../../proto/gen/rpc.js';
import { StandbyService } from '../../../proto/gen/standby.js';
import { errors } from '../../../src/errors.js';
import { startNode } from '../../../src/node/node.js';
import { clientUrlsOf, FORCE, operatorOf, promote, statusOf, type TwoSites, withStandby } from './two-sites.js';

const credentials = { username: 'root', password: 'secret' };
const rootAt = (cluster: SimCluster) => cluster.client('root', { credentials, callTimeoutMs: 60_000 });

/** Gives the source a login and stops it, and starts an empty standby. Returns the standby's warnings about its flag. */
async function startWithoutSource(
  scene: TwoSites,
  source: SimCluster,
  standby: SimCluster,
  hasLogin = true,
): Promise<string[]> {
  const operator = operatorOf(source);
  await operator.kv.put('ride', 'real');
  await operator.users.add('root', credentials.password);
  await operator.users.grantRole('root', 'root');
  if (hasLogin) await operator.call(AuthService.authEnable, {}, 'write');
  scene.powerOff(source);
  scene.empty(standby);
  const connectionOptions: SimCluster['connectionOptions'] = (name, options) =>
    source.connectionOptions(name, { ...options, credentials });
  const warnings: string[] = [];
  const warn = (_: object, message: string): void => {
    if (message.startsWith('--auth-root-password-file')) warnings.push(message);
  };
  standby.startNode = (config, runtime, deps) =>
    startNode(
      config,
      { ...runtime, logger: Object.assign(Object.create(runtime.logger), { error: warn }) },
      {
        ...deps,
        standbyOf: sourceAt({ connectionOptions }, runtime),
        rootPassword: credentials.password,
      },
    );
  await scene.powerOn(standby);
  return warnings;
}

it('a new standby starts, and answers only public requests and its status until it has users', () =>
  withStandby(async (scene, source, standby) => {
    await startWithoutSource(scene, source, standby);
    const anyone = standby.client('anyone', { callTimeoutMs: 1_000 });
    const { message } = errors.standbyLoading();
    for (const isRestarted of [false, true]) {
      if (isRestarted) {
        scene.powerOff(standby);
        await scene.powerOn(standby);
      }
      expect((await statusOf(standby)).state).toBe('loading');
      const addition = { peerURLs: ['http://t9:2380'], isLearner: true };
      await expect(anyone.call(ClusterService.memberAdd, addition, 'write')).rejects.toThrow(message);
      await expect(anyone.call(StandbyService.rejoin, {}, 'write')).rejects.toThrow(message);
      await expect(anyone.call(DiagnosticsService.logs, {}, 'read')).rejects.toThrow(message);
      await expect(anyone.kv.get('ride')).rejects.toThrow(message);
      expect((await anyone.call(ClusterService.memberList, {}, 'read')).members).toHaveLength(1);
    }
  }));

it('a standby that has loaded its source restarts without it, and requires a login', () =>
  withStandby(async (scene, source, standby) => {
    await startWithoutSource(scene, source, standby);
    await scene.powerOn(source);
    await scene.sleep(15_000);
    for (const cluster of [source, standby]) scene.powerOff(cluster);
    await scene.powerOn(standby);
    expect(String((await rootAt(standby).kv.get('ride'))?.value)).toBe('real');
    await expect(operatorOf(standby).kv.get('ride')).rejects.toThrow(errors.userEmpty().message);
  }));

it.for([true, false])(
  'a standby logs an error once it knows that it has no login; its source has one: %s',
  (hasLogin) =>
    withStandby(async (scene, source, standby) => {
      const warnings = await startWithoutSource(scene, source, standby, hasLogin);
      expect(warnings).toEqual([]);
      await scene.powerOn(source);
      await scene.sleep(15_000);
      expect(warnings).toEqual(hasLogin ? [] : [expect.stringContaining('enable it at the source')]);
    }),
);

it('a standby refuses clients exactly while its source has no login', () =>
  withStandby(async (scene, source, standby) => {
    await startWithoutSource(scene, source, standby, false);
    await scene.powerOn(source);
    await scene.sleep(15_000);
    const { message } = errors.standbyWithoutLogin();
    const anyone = operatorOf(standby);
    await expect(anyone.kv.get('ride')).rejects.toThrow(message);
    await expect(promote(standby, FORCE)).rejects.toThrow(message);
    await expect(anyone.call(ClusterService.memberAdd, { peerURLs: ['http://t9:2380'] }, 'write')).rejects.toThrow(
      message,
    );
    expect((await statusOf(standby)).state).toBe('following');

    await operatorOf(source).call(AuthService.authEnable, {}, 'write');
    await scene.sleep(5_000);
    expect(String((await rootAt(standby).kv.get('ride'))?.value)).toBe('real');
    const seen: string[] = [];
    const abort = new AbortController();
    const watching = (async () => {
      for await (const { events } of rootAt(standby).watch.key('ride', { signal: abort.signal }))
        seen.push(...events.map(({ kv }) => String(kv?.value)));
    })().catch(() => {});
    await scene.sleep(1_000);
    await rootAt(source).kv.put('ride', 'guarded');
    await scene.sleep(2_000);
    await rootAt(source).users.disable();
    await operatorOf(source).kv.put('ride', 'open');
    await scene.sleep(2_000);
    abort.abort();
    await watching;
    expect(seen).toEqual(['guarded']);
    await expect(anyone.kv.get('ride')).rejects.toThrow(message);
  }));

it('a member with a root password enables authentication when another one has promoted their standby', () =>
  withStandby(async (scene, source, unused) => {
    scene.powerOff(unused);
    const standby = new SimCluster(source, 2, { partitions: 1 });
    scene.thirds.push(standby);
    await scene.startStandby(standby, source);
    const [strict = '', open = ''] = standby.names;
    const plainStart = standby.startNode;
    standby.startNode = (config, runtime, deps) =>
      plainStart(config, runtime, { ...deps, rootPassword: credentials.password });
    standby.crash(strict);
    void standby.start(strict);
    await scene.until(() => standby.isReady(strict));
    const at = (name: string) => standby.client('anyone', { endpoints: [`${name}:2379`], callTimeoutMs: 60_000 });
    await expect(at(strict).kv.get('ride')).rejects.toThrow(errors.standbyWithoutLogin().message);
    // The response is withheld if the login is enabled first.
    await at(open)
      .call(StandbyService.promote, FORCE, 'write')
      .catch(() => {});
    await scene.sleep(10_000);
    await expect(at(open).kv.get('ride')).rejects.toThrow(errors.userEmpty().message);
    await rootAt(standby).kv.put('ride', 'new');
    // As in any other cluster, root may disable the login until the next start.
    await rootAt(standby).users.disable();
    await scene.sleep(5_000);
    expect(String((await at(strict).kv.get('ride'))?.value)).toBe('new');
  }));

it('a cluster that is restored from a snapshot without users gets the login of its flag', () =>
  withStandby(async (scene, source, standby) => {
    scene.powerOff(standby);
    await operatorOf(source).kv.put('ride', 'real');
    const open = await saveSnapshot(source);
    source.startNode = (config, runtime, deps) =>
      startNode(config, runtime, { ...deps, rootPassword: credentials.password });
    await restoreInPlace(source, open);
    await scene.until(() => source.names.every((name) => source.isReady(name)));
    await expect(operatorOf(source).users.list()).rejects.toThrow(errors.userEmpty().message);
    expect(await rootAt(source).users.list()).toEqual(['root']);
  }));

it('a cluster with a login rejoins a source without one only by force', () =>
  withStandby(async (scene, source, other) => {
    await operatorOf(source).kv.put('ride', 'real');
    scene.empty(other);
    other.startNode = (config, runtime, deps) =>
      startNode(config, runtime, { ...deps, counterpartAt: (urls) => sourceAt(other, runtime, urls) });
    await scene.powerOn(other);
    const { users } = operatorOf(other);
    await users.add('root', credentials.password);
    await users.grantRole('root', 'root');
    await users.enable();
    const rejoin = (force: boolean) =>
      rootAt(other).call(
        StandbyService.rejoin,
        { sourceUrls: clientUrlsOf(source), force, savesSnapshot: true },
        'write',
      );
    await expect(rejoin(false)).rejects.toThrow('the cluster at --source has no login');
    await rootAt(other).roles.add('unchanged');
    expect((await rejoin(true)).sourceUrls).toEqual(clientUrlsOf(source));
  }));
