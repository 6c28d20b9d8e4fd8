import { expect, it } from 'vitest';
import { SimNetwork } from '../../jepsen-lite/runtime/sim-network.js';
import { SimNode } from '../../jepsen-lite/runtime/sim-node.js';
import { SimWorld } from '../../jepsen-lite/runtime/sim-world.js';
import { config } from '../../test/support/fakes/node.js';
import { type DataDirectory, openDataDirectory } from '../data-directory/data-directory.js';
import { STAMP_FILE } from '../runtime/ports.js';

it.each(['log', 'state'])(
  'a clean stop does not mark as current an old copy that replaced the %s during the run',
  async (part) => {
    const world = new SimWorld(1);
    const runtime = new SimNode('a', world, new SimNetwork(world)).runtime();
    const wait = <T>(promise: Promise<T>): Promise<T> => world.wait(promise, 10_000);
    const initialCluster = [{ name: 'a', peerUrls: ['http://a:2380'] }];
    const open = (): Promise<DataDirectory> =>
      wait(openDataDirectory({ ...config, name: 'a', initialCluster, dataDir: '/data' }, runtime));
    const close = (data: DataDirectory): Promise<void> =>
      wait(data.close((error) => expect.unreachable(String(error))));
    const file = `/data/member/${part}/${STAMP_FILE}`;

    await close(await open());
    const oldStamp = (await wait(runtime.disk.readFile(file))) ?? expect.fail('there is no stamp');
    const data = await open();
    await wait(runtime.disk.writeFile(file, oldStamp));
    await close(data);
    await expect(open()).rejects.toThrow(`this ${part} is an old copy`);
  },
);
