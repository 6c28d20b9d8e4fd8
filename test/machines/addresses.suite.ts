// Compares what each kind of address means to etcd and to Hexkeep, on IPv4-only, IPv6-only and dual-stack machines.

import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { describe, expect, it } from 'vitest';
import { ETCD_PROGRAM, ETCDCTL_PROGRAM, KVD, ROOT } from '../support/harness/paths.js';
import { LONG_WAIT } from '../support/harness/wait.js';
import { IPV4, IPV6, IS_ROOT, LINK_LOCAL, Machine, quoted, type Server, STOCK_HOSTS, type Stack } from './machine.js';

const ETCD = quoted(ETCD_PROGRAM);
const HEXKEEP = `node ${quoted(KVD)}`;
const ETCDCTL = quoted(ETCDCTL_PROGRAM);
const KVCTL = `node ${quoted(join(KVD, '..', 'kvctl.cjs'))}`;
const LIBRARY = pathToFileURL(join(ROOT, 'dist', 'src', 'client', 'index.js')).href;

const READY = /ready to serve client requests/;
const ADVERTISE = '--advertise-client-urls=http://localhost:2379';
const LOOPBACK = ['127.0.0.1', '::1'];
const ADDRESSES: Readonly<Record<Stack, readonly string[]>> = {
  dual: [...LOOPBACK, IPV4, IPV6],
  ipv4: ['127.0.0.1', IPV4],
  ipv6: [...LOOPBACK, IPV6],
};

/** `member` has an address of each family. `split` has one that refuses connections before its real one. */
const HOSTS = `${STOCK_HOSTS}${IPV4} member\n${IPV6} member\n::1 split\n127.0.0.1 split\n127.0.0.1 old\n`;

/** Prints, for each port in its arguments, the addresses at which it accepts connections. */
const PROBE = `
const accepts = (host, port) => new Promise((resolve) => {
  const socket = net.connect({ host, port }, () => resolve([host], socket.destroy())).on('error', () => resolve([]));
});
const hosts = ${JSON.stringify(ADDRESSES.dual)};
Promise.all(process.argv.slice(1).map(async (port) => (await Promise.all(hosts.map((host) => accepts(host, port)))).flat()))
  .then((found) => console.log(JSON.stringify(found)));`;

const probe = async (machine: Machine, ...ports: number[]): Promise<string[][]> =>
  JSON.parse(await machine.run(`node -e ${quoted(PROBE)} ${ports.join(' ')}`));

const inNewFolder = (program: string, flags: string): string => `${program} --data-dir="$(mktemp -d)" ${flags}`;

async function startMember(machine: Machine, program: string, flags: string): Promise<Server> {
  const server = await machine.serve(inNewFolder(program, flags));
  await server.job.prints(READY);
  return server;
}

/** Returns where a member accepts connections if all its listeners have these hosts, or undefined if it does not start. */
async function reachedAt(machine: Machine, program: string, hosts: readonly string[]): Promise<string[] | undefined> {
  // Debian's etcd 3.4 has no --listen-client-http-urls.
  const kinds = ['client', 'peer', 'metrics', ...(program === HEXKEEP ? ['client-http'] : [])];
  const ports = kinds.map((_, i) => 2379 + i);
  const flags = kinds.map((kind, i) => `--listen-${kind}-urls=${hosts.map((host) => `http://${host}:${ports[i]}`)}`);
  const server = await machine.serve(inNewFolder(program, `${ADVERTISE} ${flags.map(quoted).join(' ')}`));
  if ((await server.job.printsOrEnds(READY)) === undefined) return undefined;
  const [first, ...others] = await probe(machine, ...ports);
  await server.stop();
  for (const other of others) expect(other).toEqual(first);
  return first;
}

const putWithLibrary = (endpoint: string): string =>
  `node --input-type=module -e ${quoted(`
    const { Client } = await import('${LIBRARY}');
    const client = new Client({ endpoints: ['${endpoint}'], connectTimeoutMs: 60_000 });
    await client.kv.put('key', 'value');
    client.close();`)}`;

const putWith = (program: string, endpoint: string): string =>
  `${program} --dial-timeout=60s --command-timeout=60s --endpoints=${quoted(endpoint)} put key value`;

describe.runIf(IS_ROOT).each<Stack>(['dual', 'ipv4', 'ipv6'])('on a machine with the stack %s', (stack) => {
  const own = ADDRESSES[stack];
  const ifOwn = (address: string): string[] | undefined => (own.includes(address) ? [address] : undefined);
  const loopback = own.filter((address) => LOOPBACK.includes(address));
  const hasIpv6 = stack !== 'ipv4';

  it.each<[host: string, etcd: readonly string[] | undefined, hexkeep?: readonly string[]]>([
    ['localhost', ['127.0.0.1'], loopback],
    ['0.0.0.0', own],
    ['[::]', own],
    ['127.0.0.1', ['127.0.0.1']],
    ['[::1]', ifOwn('::1')],
    [IPV4, ifOwn(IPV4)],
    [`[${IPV6}]`, ifOwn(IPV6)],
    ['', undefined],
    ['member', undefined],
  ])('a member that listens on "%s" is reached where etcd is', async (host, etcd, hexkeep = etcd) => {
    await using machine = await Machine.start({ stack, hosts: HOSTS });
    expect(await reachedAt(machine, ETCD, [host]), 'etcd').toEqual(etcd);
    expect(await reachedAt(machine, HEXKEEP, [host]), 'Hexkeep').toEqual(hexkeep);
  });

  it('kvctl and the library reach every endpoint that etcdctl reaches', async () => {
    await using machine = await Machine.start({ stack, hosts: HOSTS });
    const external = own.filter((address) => !LOOPBACK.includes(address));
    const zoned = hasIpv6 ? [`${LINK_LOCAL}%25eth0`] : [];
    const hosts = [...external, ...zoned].map((address) => (address.includes(':') ? `[${address}]` : address));
    const urls = ['127.0.0.1', ...hosts].map((host) => `http://${host}:2379`);
    const socket = 'unix:///run/tmp/client.sock';
    await startMember(machine, HEXKEEP, `${ADVERTISE} --listen-client-urls=${[...urls, socket]}`);
    const names = ['localhost', 'member', 'split', 'old', '0.0.0.0', ''].map((host) => `${host}:2379`);
    for (const endpoint of [...urls, ...names, socket]) {
      const commands = [putWith(KVCTL, endpoint), putWithLibrary(endpoint), putWith(ETCDCTL, endpoint)];
      for (const command of commands) await machine.run(command);
    }
  });

  it('members with the peer URLs of every kind form a cluster', async () => {
    await using machine = await Machine.start({ stack, hosts: HOSTS });
    const hosts = ['localhost', 'member', hasIpv6 ? `[${LINK_LOCAL}%25eth0]` : IPV4];
    const cluster = hosts.map((host, i) => `m${i}=http://${host}:238${i}`);
    // As in etcd, a member that listens on 0.0.0.0 needs no --initial-advertise-peer-urls.
    const flagsOf = (i: number): string =>
      `--name=m${i} --initial-cluster=${cluster} --listen-peer-urls=http://0.0.0.0:238${i}
       --listen-client-urls=http://localhost:237${i} --advertise-client-urls=http://localhost:237${i}`.replace(
        '\n',
        '',
      );
    await Promise.all(hosts.map((_, i) => startMember(machine, HEXKEEP, flagsOf(i))));
    for (const i of hosts.keys()) await machine.run(putWith(KVCTL, `127.0.0.1:237${i}`));
  });

  it("kvctl's own metrics listener gives localhost and 0.0.0.0 the same meaning", async () => {
    await using machine = await Machine.start({ stack });
    await startMember(machine, HEXKEEP, '');
    for (const [i, host] of ['localhost', '0.0.0.0'].entries())
      await machine
        .spawn(`${KVCTL} recipe export a/ --listen-metrics-url=http://${host}:238${3 + i}`)
        .prints(/\/metrics/);
    expect(await probe(machine, 2383, 2384)).toEqual([loopback, own]);
  });
});

describe.runIf(IS_ROOT)('on a dual-stack machine', () => {
  // The first is valid for etcd, and the others were valid for 0.5.0.
  it.each([
    [['localhost', '[::1]'], LOOPBACK],
    [['localhost', '127.0.0.1'], LOOPBACK],
    [
      ['0.0.0.0', '[::1]'],
      [...LOOPBACK, IPV4],
    ],
  ])('a member listens on %j with one port', async (hosts, expected) => {
    await using machine = await Machine.start({});
    expect(await reachedAt(machine, HEXKEEP, hosts)).toEqual(expected);
  });

  it('port 0 is one port for both addresses of localhost', async () => {
    await using machine = await Machine.start({});
    const { job } = await startMember(machine, HEXKEEP, `${ADVERTISE} --listen-client-urls=http://localhost:0`);
    const [, port] = await job.prints(/"addresses":\["localhost:(\d+)"\]/);
    expect(await probe(machine, Number(port))).toEqual([LOOPBACK]);
  });

  it('a plain kvd does not start beside a plain etcd, whose clients would reach either', async () => {
    await using machine = await Machine.start({});
    await startMember(machine, ETCD, '');
    const job = machine.spawn(inNewFolder(HEXKEEP, '--listen-peer-urls=http://localhost:0'));
    expect(await job.printsOrEnds(READY)).toBeUndefined();
    expect(job.log).toContain('cannot listen on localhost:2379: the port is in use');
  });

  it.each([
    ['etcd', ETCD],
    ['Hexkeep', HEXKEEP],
  ])('%s serves an address that is listed with http and https in both ways', async (_, program) => {
    await using machine = await Machine.start({});
    const [plain, secure] = ['http://127.0.0.1:2379', 'https://127.0.0.1:2379'];
    await machine.run(`${KVCTL} certs ca; ${KVCTL} certs server 127.0.0.1`);
    const tls = '--cert-file=certs/server-127.0.0.1.pem --key-file=certs/server-127.0.0.1-key.pem';
    await startMember(machine, program, `${ADVERTISE} ${tls} --listen-client-urls=${plain},${secure}`);
    await machine.run(putWith(`${KVCTL} --cacert=certs/ca.pem`, secure));
    const getVersion = `fetch('${plain}/version').then((response) => response.text()).then(console.log)`;
    expect(await machine.run(`node -e ${quoted(getVersion)}`)).toContain('etcdserver');
    // A race in the start of etcd 3.4 sometimes hands its plain gRPC connections to the server that expects TLS.
    if (program === HEXKEEP) await machine.run(putWith(KVCTL, plain));
  });

  it.each(['NO_PROXY=member', 'no_proxy=*', 'no_proxy=other,member:2379'])(
    'all clients bypass the proxy with %s',
    async (exception) => {
      const profile = `export https_proxy=http://127.0.0.1:3128 ${quoted(exception)}`;
      await using machine = await Machine.start({ hosts: HOSTS, profile });
      await startMember(machine, HEXKEEP, `${ADVERTISE} --listen-client-urls=http://0.0.0.0:2379`);
      const endpoint = 'member:2379';
      for (const command of [putWith(ETCDCTL, endpoint), putWith(KVCTL, endpoint), putWithLibrary(endpoint)])
        await machine.run(command);
    },
  );

  it('a standby follows a source at an address with a zone', async () => {
    await using machine = await Machine.start({});
    await startMember(machine, HEXKEEP, `${ADVERTISE} --listen-client-urls=http://[::]:2379`);
    await machine.run(`${KVCTL} put key value`);
    const own = 'http://localhost:3379';
    const urls = `--listen-client-urls=${own} --advertise-client-urls=${own} --listen-peer-urls=http://localhost:0`;
    await startMember(machine, HEXKEEP, `${urls} --name=standby --standby-of=http://[${LINK_LOCAL}%25eth0]:2379`);
    const read = (): Promise<string> => machine.run(`${KVCTL} --endpoints=${own} get key || true`);
    await expect.poll(read, LONG_WAIT).toBe('key\nvalue\n');
  });
});
