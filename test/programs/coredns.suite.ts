// CoreDNS answers each query from the records in the store.

import { Resolver } from 'node:dns/promises';
import { expect } from 'vitest';
import { programPath } from '../support/third-party-programs.js';
import { SOON } from './host.js';
import { testProgram, upTo } from './scenario.js';

/** `freePorts` holds the UDP ports that it reserves. This one is free, because the network namespace is new. */
const PORT = 1053;

const addressOf = (i: number): string => `127.0.1.${i}`;

testProgram('CoreDNS', '/skydns/ +3', async (host) => {
  const corefile = `test:${PORT} {
    bind 127.0.0.1
    errors
    etcd {
      endpoint ${host.urls.join(' ')}
    }
  }`;
  host.start(programPath('coredns'), '-conf', host.write('Corefile', corefile));
  const resolver = new Resolver({ timeout: 5_000, tries: 1 });
  resolver.setServers([`127.0.0.1:${PORT}`]);
  await expect.poll(() => resolver.resolveSoa('test'), SOON).toBeDefined();

  return {
    async work(round) {
      const record = JSON.stringify({ host: addressOf(round), port: 8000 + round });
      await host.change({ [`/skydns/test/api/host${round}`]: record, '/skydns/test/temporary': record });
      expect((await resolver.resolve4('api.test')).sort()).toEqual(upTo(round).map(addressOf));
      expect(await resolver.resolveSrv('temporary.test')).toMatchObject([{ port: 8000 + round }]);
      await host.change({ '/skydns/test/temporary': undefined });
      await expect(resolver.resolve4('temporary.test')).rejects.toThrow('ENOTFOUND');
    },
  };
});
