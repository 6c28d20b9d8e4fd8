// The faults that a client notices: lost connections and responses, requests that arrive late, and elections.

import type { Scene } from './scene.js';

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
  };
  const [name, start] = scene.pick(Object.entries(faults));
  scene.trace?.(`fault: ${name} ${node} ${machine}`);
  await start();
  if (name !== 'reset') await scene.sleep(scene.random.float() * scene.pick([50, 300, 300, 5_000]));
  network.healAll();
  await cluster.start(node);
  scene.trace?.('the fault has ended');
}
