// A standby with --auth-root-password-file that cannot reach its source.

import { expect, it } from 'vitest';
import type { SimCluster } from '../../../jepsen-lite/sim/cluster.js';
import { sourceAt } from '../../../jepsen-lite/sim/node-deps.js';
import { AuthService } from '../../../proto/gen/auth.js';
import { DiagnosticsService } from '../../../proto/gen/diagnostics.js';
import { ClusterService } from '../../../proto/gen/rpc.js';
import { StandbyService } from '../../../proto/gen/standby.js';
import { errors } from '../../../src/errors.js';
import { startNode } from '../../../src/node/node.js';
import { operatorOf, statusOf, type TwoSites, withStandby } from './two-sites.js';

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
      { ...runtime, logger: Object.assign(Object.create(runtime.logger), { warn }) },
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

it.for([true, false])('a standby warns once it knows that it has no login; its source has one: %s', (hasLogin) =>
  withStandby(async (scene, source, standby) => {
    const warnings = await startWithoutSource(scene, source, standby, hasLogin);
    expect(warnings).toEqual([]);
    await scene.powerOn(source);
    await scene.sleep(15_000);
    expect(warnings).toEqual(hasLogin ? [] : [expect.stringContaining('enable it at the source')]);
  }),
);
