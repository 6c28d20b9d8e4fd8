// Stands in for the kubelets of several nodes, and for their storage. It runs the pods that the real controllers create
// and the real scheduler places.

import { appendFileSync } from 'node:fs';
import { join } from 'node:path';
import { sleep } from '../../support/harness/wait.js';
import type { ApiClient } from '../api-client.js';
import { layOutImage } from '../static-pod-host.js';
import { type Metadata, type Pod, readAll } from './objects.js';
import { PodNetwork } from './pod-network.js';
import { type NodeResources, PodWorker } from './pod-worker.js';
import { Services } from './services.js';

const SYNC_MS = 300;
const NODES = 6;
const ZONES = 3;
const LOG_LINES = 300;
/** A file that gets the output of all pods. */
const LOG_FILE = process.env['HEXKEEP_CHART_LOG'];

interface Claim {
  readonly metadata: Metadata;
  readonly spec: { readonly accessModes: string[]; readonly resources: { readonly requests: object } };
}

export const zoneOfNode = (name: string): string => `zone-${Number(name.split('-')[1]) % ZONES}`;

export class Kubelet {
  readonly services: Services;
  readonly #node: NodeResources;
  readonly #workers = new Map<string, PodWorker>();
  readonly #provisioned = new Set<string>();
  readonly #lines: string[] = [];
  readonly #failures: string[] = [];
  readonly #syncing: Promise<void>;
  #isClosed = false;

  static async start(api: ApiClient, apiPort: number, folder: string): Promise<Kubelet> {
    const capacity = { cpu: '32', memory: '128Gi', pods: '110' };
    const status = { capacity, allocatable: capacity, conditions: [{ type: 'Ready', status: 'True' }] };
    for (let i = 0; i < NODES; i++) {
      const name = `node-${i}`;
      const labels = { 'kubernetes.io/hostname': name, 'topology.kubernetes.io/zone': zoneOfNode(name) };
      await api.create('/api/v1/nodes', { metadata: { name, labels }, status });
      await api.patch(`/api/v1/nodes/${name}`, { spec: { taints: null } });
    }
    const image = await layOutImage('runtime', join(folder, 'image'));
    return new Kubelet(api, apiPort, folder, image, await PodNetwork.create());
  }

  private constructor(api: ApiClient, apiPort: number, folder: string, image: string[], network: PodNetwork) {
    this.services = new Services(api, network, join(folder, 'dns'));
    const files = [...image, ...this.services.mounts];
    this.#node = { api, apiPort, network, folder, files, log: (pod, text) => this.#log(pod, text) };
    this.#syncing = this.#syncUntilClosed().catch((error: Error) => void this.#failures.push(error.message));
  }

  /** The latest output of all pods, without the reports of slow requests. */
  get log(): string {
    return this.#lines.slice(-LOG_LINES).join('\n');
  }

  /** Returns a function that tells whether a pod has printed a text since this call. */
  watchLog(): (pod: string, text: string) => boolean {
    const from = this.#lines.length;
    return (pod, text) => this.#lines.slice(from).some((line) => line.includes(` ${pod} `) && line.includes(text));
  }

  /** The pods of the namespace that have not been deleted, sorted by name. */
  workers(namespace: string): PodWorker[] {
    return [...this.#workers.values()]
      .filter(({ pod }) => pod.metadata.namespace === namespace)
      .sort((a, b) => a.pod.metadata.name.localeCompare(b.pod.metadata.name));
  }

  /** Throws if a container has crashed, failed a probe or outlived its grace period since the previous call. */
  check(): void {
    if (this.#failures.length > 0) throw new Error(this.#failures.splice(0).join('\n'));
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    await this.#syncing;
    for (const worker of this.#workers.values()) worker.terminate(0);
    await Promise.all([...this.#workers.values()].map((worker) => worker.kill()));
    this.services.close();
    this.#node.network.close();
  }

  async #syncUntilClosed(): Promise<void> {
    const { api } = this.#node;
    const seen = new Set<string>();
    for (; !this.#isClosed; await sleep(SYNC_MS)) {
      for (const claim of await readAll<Claim>(api, '/api/v1/persistentvolumeclaims')) await this.#provision(claim);
      for (const pod of await readAll<Pod>(api, '/api/v1/pods')) {
        const { uid, deletionGracePeriodSeconds } = pod.metadata;
        if (pod.spec.nodeName === undefined) continue;
        if (!seen.has(uid)) this.#run(pod);
        seen.add(uid);
        if (deletionGracePeriodSeconds !== undefined) this.#workers.get(uid)?.terminate(deletionGracePeriodSeconds);
      }
      await this.services.sync();
    }
  }

  #run(pod: Pod): void {
    const worker = new PodWorker(pod, this.#node);
    this.#workers.set(pod.metadata.uid, worker);
    void worker
      .run()
      .catch((error: Error) => this.#failures.push(`${pod.metadata.name}: ${error.message}`))
      .finally(() => this.#workers.delete(pod.metadata.uid));
  }

  /** Each new claim gets a volume with an empty folder. */
  async #provision({ metadata: { name, namespace, uid }, spec: { accessModes, resources } }: Claim): Promise<void> {
    if (this.#provisioned.has(uid)) return;
    this.#provisioned.add(uid);
    const hostPath = { path: join(this.#node.folder, uid) };
    const spec = { accessModes, capacity: resources.requests, claimRef: { name, namespace, uid }, hostPath };
    await this.#node.api.create('/api/v1/persistentvolumes', { metadata: { name: uid }, spec });
  }

  #log(pod: string, text: string): void {
    const time = new Date().toISOString().slice(11, 23);
    const lines = text
      .trimEnd()
      .split('\n')
      .map((line) => `${time} ${pod} ${line}`);
    this.#lines.push(...lines.filter((line) => !line.includes('"tookMs"')));
    if (LOG_FILE !== undefined) appendFileSync(LOG_FILE, `${lines.join('\n')}\n`);
  }
}
