// The health check of the container image. It finds the member through the container's ETCD_* variables, and exits
// with 0 if the member is ready for the next restart of a rollout, whatever its cluster's role. An orchestrator may replace
// an unhealthy container, so a standby's first copy must pass. The check has no client certificate, so with TLS it checks
// only that the port is open.

import { once } from 'node:events';
import { get } from 'node:http';
import { connect } from 'node:net';
import { hostOf, socketPathOf } from '../../src/config.js';
import { defaultClientUrl } from './image-defaults.js';
import { noWarnings, parseEnvironment } from './settings.js';
import { parseUrls } from './urls.js';

const settings = parseEnvironment(process.env, noWarnings);
const clientUrls = settings.get('listen-client-http-urls') ?? settings.get('listen-client-urls');
const urls = parseUrls(
  'listen-client-urls',
  `${settings.get('listen-metrics-urls') ?? ''},${clientUrls ?? defaultClientUrl(settings, '127.0.0.1')}`,
);
const plain = urls.find((url) => url.startsWith('http:'));
if (plain !== undefined) {
  // With NODE_USE_ENV_PROXY, `fetch` and the default agent would send this through a proxy.
  const [response] = await once(get(`${plain}/readyz?for=restart`, { agent: false }), 'response').catch(() => []);
  process.exit(response?.statusCode === 200 ? 0 : 1);
}

const [url = ''] = urls;
const path = socketPathOf(url);
const address = url.replace('https://', '');
connect(path === undefined ? { host: hostOf(address), port: Number(address.split(':').at(-1)) } : { path })
  .on('connect', () => process.exit(0))
  .on('error', () => process.exit(1));
