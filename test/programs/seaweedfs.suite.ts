// SeaweedFS's filer keeps its directory tree in the store.

import { expect } from 'vitest';
import { KVService } from '../../proto/gen/rpc.js';
import { freePorts } from '../../src/net/free-ports.js';
import { programPath } from '../support/third-party-programs.js';
import { type Host, http, httpOk, SOON } from './host.js';
import { testProgram, upTo } from './scenario.js';

const FILES = upTo(20).map((i) => `file${100 + i}`);

/** Starts a master, a volume server and a filer in one process, and returns the filer's port. */
async function startFiler(host: Host): Promise<number> {
  const listeners = ['filer', 'master', 'volume'].flatMap((name) => [`${name}.port`, `${name}.port.grpc`]);
  const ports = await freePorts(listeners.length);
  const [port = 0] = ports;
  const servers = host.cluster.endpoints.join(',');
  host.write('filer.toml', `[etcd]\nenabled = true\nservers = "${servers}"\nkey_prefix = "filer"\n`);
  host.start(
    ...[programPath('weed'), 'server', '-dir=.', '-ip=127.0.0.1', '-ip.bind=127.0.0.1', '-master.telemetry=false'],
    ...['-master.peers=none', '-master.volumeSizeLimitMB=64', '-filer', '-filer.localSocket=filer.sock'],
    ...listeners.map((name, i) => `-${name}=${ports[i]}`),
  );
  await expect.poll(() => httpOk(port, '/ready', { method: 'PUT', body: 'ready' }), SOON).toBeDefined();
  return port;
}

testProgram("SeaweedFS's filer", 'filer/ +2', async (host) => {
  const port = await startFiler(host);
  // Without its configuration, the filer would use an embedded store.
  expect((await host.caller.unary(KVService.range, { key: Buffer.from('filer/\0ready') })).kvs).toHaveLength(1);

  async function list(folder: string): Promise<string[]> {
    const { Entries } = JSON.parse(await httpOk(port, folder, { headers: { accept: 'application/json' } }));
    return Entries.map(({ FullPath }: { FullPath: string }) => FullPath.slice(folder.length));
  }

  return {
    async work(round) {
      for (const file of [...FILES, 'temporary/a', 'temporary/b'])
        await httpOk(port, `/incoming/${file}`, { method: 'PUT', body: `${file} of ${round}` });
      await httpOk(port, `/round${round}?mv.from=/incoming`, { method: 'POST' });
      await httpOk(port, `/round${round}/temporary?recursive=true`, { method: 'DELETE' });
      for (const gone of [`/incoming/${FILES[0]}`, `/round${round}/temporary/a`])
        expect(await http(port, gone)).toMatchObject({ status: 404 });
      for (const i of upTo(round)) {
        expect(await list(`/round${i}/`)).toEqual(FILES);
        for (const file of FILES) expect(await httpOk(port, `/round${i}/${file}`)).toBe(`${file} of ${i}`);
      }
    },
  };
});
