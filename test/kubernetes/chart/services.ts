// Stands in for the cluster's DNS and for kube-proxy. Both follow the EndpointSlices of the real controller.

import { once } from 'node:events';
import { mkdirSync, renameSync, writeFileSync } from 'node:fs';
import { type AddressInfo, createServer, type Server, type Socket } from 'node:net';
import { join } from 'node:path';
import type { ApiClient } from '../api-client.js';
import { type Metadata, readAll } from './objects.js';
import type { PodNetwork } from './pod-network.js';

/** How long a new pod has no name, and a recreated one its former address, as behind a DNS cache. */
const DNS_DELAY_MS = Number(process.env['HEXKEEP_CHART_DNS_DELAY_MS'] ?? 3_000);

interface EndpointSlice {
  readonly metadata: Metadata;
  readonly ports: readonly { readonly name: string; readonly port: number }[] | null;
  readonly endpoints:
    | readonly { readonly addresses: [string]; readonly hostname?: string; readonly conditions: { ready: boolean } }[]
    | null;
}

const serviceOf = ({ metadata }: EndpointSlice): string =>
  `${metadata.labels?.['kubernetes.io/service-name']}.${metadata.namespace}`;
const readyIn = ({ endpoints }: EndpointSlice) => (endpoints ?? []).filter(({ conditions }) => conditions.ready);

function hostsOf(slice: EndpointSlice): string[] {
  if (slice.metadata.labels?.['service.kubernetes.io/headless'] === undefined) return [];
  const domain = `${serviceOf(slice)}.svc.cluster.local`;
  return readyIn(slice).flatMap(({ addresses: [address], hostname }) => [
    `${address} ${domain}`,
    ...(hostname === undefined ? [] : [`${address} ${hostname}.${domain}`]),
  ]);
}

export class Services {
  /** The arguments for bubblewrap with which a container resolves the names. */
  readonly mounts: readonly string[];
  readonly #api: ApiClient;
  readonly #network: PodNetwork;
  readonly #folder: string;
  readonly #servers: Server[] = [];
  /** The versions of the hosts file that are not visible yet. */
  readonly #delayed: { readonly atMs: number; readonly text: string }[] = [];
  #slices: readonly EndpointSlice[] = [];
  #connections = 0;

  constructor(api: ApiClient, network: PodNetwork, folder: string) {
    this.#api = api;
    this.#network = network;
    this.#folder = folder;
    mkdirSync(folder);
    writeFileSync(join(folder, 'nsswitch.conf'), 'hosts: files\n');
    writeFileSync(join(folder, 'host.conf'), 'multi on\n');
    this.#publish('');
    const links = ['hosts', 'host.conf', 'nsswitch.conf'].map((name) => ['--symlink', `/dns/${name}`, `/etc/${name}`]);
    this.mounts = ['--ro-bind', folder, '/dns', ...links.flat()];
  }

  async sync(): Promise<void> {
    this.#slices = await readAll<EndpointSlice>(this.#api, '/apis/discovery.k8s.io/v1/endpointslices');
    this.#delayed.push({ atMs: performance.now() + DNS_DELAY_MS, text: this.#slices.flatMap(hostsOf).join('\n') });
    const due = this.#delayed.filter(({ atMs }) => atMs <= performance.now());
    this.#delayed.splice(0, due.length);
    for (const { text } of due.slice(-1)) this.#publish(text);
  }

  /** Resolves to a loopback port that passes each connection to the next ready pod of `service`, given as NAME.NAMESPACE. */
  async expose(service: string, portName: string): Promise<number> {
    const server = createServer({ noDelay: true }, (client) => {
      client.on('error', () => {});
      this.#connect(service, portName).then(
        (pod) => {
          if (client.destroyed) return void pod.destroy();
          pod.setNoDelay().on('error', () => client.destroy());
          client.on('close', () => pod.destroy());
          client.pipe(pod).pipe(client);
        },
        () => client.destroy(),
      );
    });
    this.#servers.push(server);
    await once(server.listen(0, '127.0.0.1'), 'listening');
    return (server.address() as AddressInfo).port;
  }

  close(): void {
    for (const server of this.#servers) server.close();
  }

  async #connect(service: string, portName: string): Promise<Socket> {
    const slices = this.#slices.filter((slice) => serviceOf(slice) === service);
    const ready = slices.flatMap(readyIn);
    const address = ready[this.#connections++ % ready.length]?.addresses[0];
    const port = slices.flatMap(({ ports }) => ports ?? []).find(({ name }) => name === portName)?.port;
    if (address === undefined || port === undefined) throw new Error(`${service} has no ready endpoint`);
    return this.#network.connect(address, port);
  }

  #publish(text: string): void {
    writeFileSync(join(this.#folder, 'next'), `127.0.0.1 localhost\n${text}\n`);
    renameSync(join(this.#folder, 'next'), join(this.#folder, 'hosts'));
  }
}
