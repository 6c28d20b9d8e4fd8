import { expect, it } from 'vitest';
import { mayUseProxy } from './proxy.js';

it.each<[address: string, env: Record<string, string>, isProxied: boolean]>([
  ['a.test:2379', {}, true],
  ['a.test:2379', { https_proxy: '' }, false],
  ['localhost:2379', {}, false],
  ['[::1]:2379', {}, false],
  ['[fe80::1%eth0]:2379', {}, false],
  ['unix:/run/a.sock', {}, false],
  ['a.test:2379', { NO_PROXY: 'b.test, .TEST' }, false],
  ['a.test:2379', { no_proxy: '*' }, false],
  ['a.test:2379', { no_proxy: 'a.test:2379' }, false],
  ['a.test:2379', { no_proxy: 'a.test:2380' }, true],
  ['10.1.2.3:2379', { NO_PROXY: '10.0.0.0/8' }, false],
  ['[fd00::3]:2379', { NO_PROXY: 'fd00::/8' }, false],
  ['a.test:2379', { NO_PROXY: '*', no_grpc_proxy: 'b.test' }, true],
])('%s with %j may use the proxy: %s', (address, env, isProxied) => {
  expect(mayUseProxy(address, { https_proxy: 'http://proxy.test:3128', ...env })).toBe(isProxied);
});
