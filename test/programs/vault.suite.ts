// Two Vault servers keep their secrets in the store, and choose the active one with a lock.

import { expect } from 'vitest';
import { freePorts } from '../../src/net/free-ports.js';
import { programPath } from '../support/third-party-programs.js';
import { type Host, http, httpOk, type Program, SOON } from './host.js';
import { testProgram, upTo } from './scenario.js';

/** The statuses of Vault's health check. */
const ACTIVE = 200;
const STANDBY = 429;

interface Server {
  readonly port: number;
  readonly program: Program;
}

const health = async (port: number): Promise<number> => (await http(port, '/v1/sys/health')).status;

async function startServer(host: Host): Promise<Server> {
  const [port = 0, clusterPort = 0] = await freePorts(2);
  const [address, clusterAddress] = [`127.0.0.1:${port}`, `127.0.0.1:${clusterPort}`];
  const config = host.write(`vault-${port}.json`, {
    storage: { etcd: { address: host.urls.join(','), etcd_api: 'v3', ha_enabled: 'true' } },
    listener: { tcp: { address, cluster_address: clusterAddress, tls_disable: true } },
    api_addr: `http://${address}`,
    cluster_addr: `https://${clusterAddress}`,
    // Otherwise every read would be answered from Vault's memory.
    disable_cache: true,
    disable_mlock: true,
    reporting: { license: { enabled: false } },
  });
  const program = host.start(programPath('vault'), 'server', `-config=${config}`);
  await expect.poll(() => health(port), SOON).toBeDefined();
  return { port, program };
}

testProgram('Vault', '/vault/ +3', async (host) => {
  const headers: Record<string, string> = {};
  const call = ({ port }: Server, method: string, path: string, body?: object): Promise<string> =>
    httpOk(port, `/v1/${path}`, { method, headers, body: body === undefined ? null : JSON.stringify(body) });

  const [first, second] = [await startServer(host), await startServer(host)];
  const created = JSON.parse(await call(first, 'PUT', 'sys/init', { secret_shares: 1, secret_threshold: 1 }));
  headers['X-Vault-Token'] = created.root_token;
  for (const server of [first, second]) {
    await call(server, 'PUT', 'sys/unseal', { key: created.keys[0] });
    await expect.poll(() => health(server.port), SOON).toBe(server === first ? ACTIVE : STANDBY);
  }
  await call(first, 'POST', 'sys/mounts/secret', { type: 'kv' });

  /** Reads through the second server, which forwards to the lock's holder while it is the standby. */
  async function checkSecrets(rounds: number): Promise<void> {
    const read = async (path: string): Promise<unknown> => JSON.parse(await call(second, 'GET', path)).data;
    expect(await read('secret/?list=true')).toEqual({ keys: upTo(rounds).map((i) => `key${i}`) });
    for (const round of upTo(rounds)) expect(await read(`secret/key${round}`)).toEqual({ round });
  }

  return {
    async work(round) {
      for (const name of [`key${round}`, 'temporary']) await call(first, 'PUT', `secret/${name}`, { round });
      await call(first, 'DELETE', 'secret/temporary');
      await checkSecrets(round);
      expect([await health(first.port), await health(second.port)]).toEqual([ACTIVE, STANDBY]);
    },
    async failOver(rounds) {
      await first.program.kill();
      await expect.poll(() => health(second.port), SOON).toBe(ACTIVE);
      await checkSecrets(rounds);
    },
  };
});
