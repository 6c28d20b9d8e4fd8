// The faults that a client notices: lost connections and responses, requests that arrive late, elections, restarts and
// password changes.

import { isTransient } from '../../../src/client/base/timing.js';
import type { Scene } from './scene.js';

export async function restartGracefully(scene: Scene, name: string): Promise<void> {
  const { cluster } = scene;
  const node = cluster.node(name);
  await new Promise((resolve) => cluster.machine(name).run(() => resolve(node?.stop())));
  cluster.crash(name, false);
  await cluster.start(name);
  await scene.until(() => cluster.serves(name));
}

/** The applications get the new password some time before or after the cluster does. */
export async function changePassword(scene: Scene): Promise<void> {
  const next = { username: scene.credentials.username, password: `password ${scene.nextId()}` };
  const change = (): Promise<boolean> =>
    scene.observer.users.changePassword(next.username, next.password).then(
      () => true,
      (error: unknown) => (isTransient(error) ? false : Promise.reject(error)),
    );
  const inCluster = (): Promise<void> => scene.until(change);
  const isClusterFirst = scene.chance(0.5);
  scene.passwordChangedMs = Number.POSITIVE_INFINITY;
  if (isClusterFirst) await inCluster();
  else scene.credentials = next;
  await scene.sleep(scene.random.float() * scene.pick([10, 300, 3_000]));
  if (isClusterFirst) scene.credentials = next;
  else await inCluster();
  scene.passwordChangedMs = scene.nowMs;
}

/** Injects one fault, and resolves when it has ended. */
export async function injectFault(scene: Scene, machines: readonly string[]): Promise<void> {
  const { cluster } = scene;
  const { network, names } = cluster;
  const [node, machine] = [scene.pick(names), scene.pick(machines)];
  const faults: Record<string, () => unknown> = {
    reset: () => machines.map((one) => network.reset(one, node)),
    delayRequests: () => network.cutOneWay(machine, node),
    delayResponses: () => network.cutOneWay(node, machine),
    slow: () => network.slow(machine, node, 100),
    isolateApplication: () => names.map((one) => network.cut(machine, one)),
    isolateMember: () => names.map((one) => one !== node && network.cut(node, one)),
    // The member still has the requests that its clients retry elsewhere.
    delayProposals: async () => {
      for (const one of names) if (one !== node) network.cutOneWay(node, one);
      await scene.sleep(10);
      for (const one of machines) network.reset(one, node);
    },
    crash: () => cluster.crash(node, scene.chance(0.5)),
    restart: () => restartGracefully(scene, node),
    ...(scene.hasUsers && { changePassword: () => changePassword(scene) }),
  };
  const [name, start] = scene.pick(Object.entries(faults));
  scene.trace?.(`fault: ${name} ${node} ${machine}`);
  await start();
  if (!['reset', 'restart', 'changePassword'].includes(name))
    await scene.sleep(scene.random.float() * scene.pick([50, 300, 300, 5_000]));
  network.healAll();
  await cluster.start(node);
  scene.trace?.('the fault has ended');
}
