// Real members replace their CA while clients, peers and a standby are connected.

import { once } from 'node:events';
import { get } from 'node:https';
import type { Socket } from 'node:net';
import { text } from 'node:stream/consumers';
import { connect } from 'node:tls';
import { expect, it, onTestFinished } from 'vitest';
import { Client } from '../../src/client/index.js';
import { freePorts } from '../../src/net/free-ports.js';
import type { Issued } from '../../src/net/tls/issue.js';
import { run } from '../kvctl/run.js';
import { TestAuthority } from '../support/fakes/certificates.js';
import { Cluster } from '../support/harness/cluster.js';
import type { Member } from '../support/harness/member.js';
import { LONG_WAIT } from '../support/harness/wait.js';

const WEBSOCKET =
  'GET /v3/watch HTTP/1.1\r\nhost: localhost\r\nconnection: upgrade\r\nupgrade: websocket\r\n' +
  'sec-websocket-version: 13\r\nsec-websocket-key: AAAAAAAAAAAAAAAAAAAAAA==\r\n\r\n';
const SCRAPE = 'GET /metrics HTTP/1.1\r\nhost: localhost\r\n\r\n';

function authorities() {
  const [old, next] = [new TestAuthority('Old CA'), new TestAuthority('New CA')];
  onTestFinished(() => {
    for (const each of [old, next]) each.remove();
  });
  const both = `${old.ca.cert}\n${next.ca.cert}`;
  return { old, next, both, bothFile: old.write('both.pem', both) };
}

it('a cluster replaces its CA, refuses a bad renewal on the way, and closes only the connections of the old CA', async () => {
  const { old, next, both, bothFile } = authorities();
  const { certFile, keyFile } = old.issue('member');
  const trusted = old.write('trusted.pem', old.ca.cert);
  const flags = ['', 'peer-'].flatMap((port) => [
    `--${port}cert-file=${certFile}`,
    `--${port}key-file=${keyFile}`,
    `--${port}trusted-ca-file=${trusted}`,
  ]);
  await using cluster = await Cluster.create({ kind: 'hexkeep', size: 2, scheme: 'https', flags });
  const [first, second] = cluster.members as [Member, Member];
  const [metricsPort = 0] = await freePorts(1);
  first.addedFlags.push(`--listen-metrics-urls=https://127.0.0.1:${metricsPort}`);
  await cluster.startAll();
  const [anna, bert] = [old.issue('anna'), next.issue('bert')];
  const install = ({ cert, key }: Issued): void => {
    old.write('member.pem', cert);
    old.write('member-key.pem', key);
  };
  const metrics = async ({ cert, key }: Issued): Promise<string> => {
    const request = get(`https://127.0.0.1:${metricsPort}/metrics`, { ca: both, cert, key, agent: false });
    return text((await once(request, 'response'))[0]);
  };

  install(next.issue('early'));
  const asAnna = [`--cacert=${bothFile}`, `--cert=${anna.certFile}`, `--key=${anna.keyFile}`];
  const doctor = async () =>
    (await run('kvctl', [`--endpoints=https://${first.endpoint}`, ...asAnna, 'doctor'])).stdout;
  await expect
    .poll(async () => (await doctor()).replace(/\s+/g, ' '), LONG_WAIT)
    .toMatch(/has not loaded the changed file.*signed by "New CA".*a restart would load it/);
  expect(await metrics(anna)).toContain('hexkeep_certificate_file_refused{certificate="peer"} 1');
  old.write('trusted.pem', both);
  await expect.poll(() => metrics(bert), LONG_WAIT).toContain('hexkeep_certificate_file_refused{certificate="peer"} 0');

  const open = async ({ cert, key }: Issued, port: number, request: string): Promise<Socket> => {
    const socket = connect({ host: '127.0.0.1', port, ca: both, cert, key }).on('error', () => {});
    onTestFinished(() => void socket.destroy());
    socket.write(request);
    expect(String((await once(socket, 'data'))[0])).toMatch(/^HTTP\/1.1 (101|200)/);
    return socket.resume();
  };
  const sockets: Socket[] = [];
  for (const who of [anna, bert])
    sockets.push(await open(who, first.options.clientPort, WEBSOCKET), await open(who, metricsPort, SCRAPE));
  const clientOf = ({ cert, key }: Issued) => new Client({ endpoints: [first.endpoint], tls: { ca: both, cert, key } });
  using annas = clientOf(anna);
  using berts = clientOf(bert);
  for (const client of [annas, berts]) await client.kv.put('k', 'before');

  old.write('trusted.pem', next.ca.cert);
  await expect.poll(() => sockets.map(({ destroyed }) => destroyed), LONG_WAIT).toEqual([true, true, false, false]);
  await expect.poll(() => annas.kv.get('k').catch(String), LONG_WAIT).toMatch(/does not trust/);
  await expect
    .poll(() => first.log + second.log, LONG_WAIT)
    .toMatch(/peer.*CA that was removed|CA that was removed.*peer/);
  await expect.poll(() => berts.kv.put('k', 'after').then(Boolean, String), LONG_WAIT).toBe(true);
});

it('a standby stops copying when the CA of its source is removed, and continues when it is back', async () => {
  const { old, next, both } = authorities();
  const { certFile, keyFile } = old.issue('member');
  const flags = [`--cert-file=${certFile}`, `--key-file=${keyFile}`, '--peer-auto-tls'];
  await using source = await Cluster.start({ kind: 'hexkeep', size: 1, scheme: 'https', flags });
  const following = [
    `--standby-of=https://${source.endpoints[0]}`,
    `--standby-trusted-ca-file=${old.write('trusted.pem', both)}`,
  ];
  await using standby = await Cluster.start({ kind: 'hexkeep', size: 1, flags: following });
  using writer = new Client({ endpoints: source.endpoints, tls: { ca: both } });
  using reader = new Client({ endpoints: standby.endpoints });
  const copied = () => reader.kv.getText('k').catch(String);
  await writer.kv.put('k', 'first');
  await expect.poll(copied, LONG_WAIT).toBe('first');

  old.write('trusted.pem', next.ca.cert);
  await expect.poll(() => standby.logs(200_000), LONG_WAIT).toContain('not trusted here');
  await writer.kv.put('k', 'second');
  expect(await copied()).toBe('first');
  old.write('trusted.pem', both);
  await expect.poll(copied, LONG_WAIT).toBe('second');
});
