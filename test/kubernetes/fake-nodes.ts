// Nodes without kubelets. They write what kubelets would: node status, heartbeats, and the start and end of pods.

import { type ApiClient, ApiError, type KubeObject, type Watch } from './api-client.js';

const PODS = '/api/v1/namespaces/default/pods';
const LEASES = '/apis/coordination.k8s.io/v1/namespaces/kube-node-lease/leases';
const HEARTBEAT_MS = 2_000;
const RETRY_MS = 200;

/** The current time with the six decimals that a Lease requires. */
const microTime = (): string => new Date().toISOString().replace('Z', '000Z');

export class FakeNodes {
  readonly #api: ApiClient;
  #watch: Watch | undefined;
  #timer: NodeJS.Timeout | undefined;

  constructor(api: ApiClient) {
    this.#api = api;
  }

  /** Registers the nodes, and runs the pods of the default namespace that are scheduled on them. */
  async start(count: number): Promise<void> {
    const names = Array.from({ length: count }, (_, i) => `node-${i}`);
    await Promise.all(names.map((name) => this.#register(name)));
    this.#timer = setInterval(() => {
      // A lost heartbeat is made up for by the next one.
      for (const name of names)
        this.#api.patch(`${LEASES}/${name}`, { spec: { renewTime: microTime() } }).catch(() => {});
    }, HEARTBEAT_MS);
    const { resourceVersion } = (await this.#api.list(PODS)).metadata;
    this.#watch = await this.#api.follow(PODS, '', resourceVersion, ({ type, object }) => {
      if (type === 'ADDED' || type === 'MODIFIED') this.#run(object);
    });
  }

  /** Whether the nodes have learned of every change to their pods so far, without having to list them again. */
  get isWatching(): boolean {
    return this.#watch?.isOpen === true;
  }

  close(): void {
    clearInterval(this.#timer);
    this.#watch?.close();
    this.#watch = undefined;
  }

  async #register(name: string): Promise<void> {
    const capacity = { cpu: '32', memory: '128Gi', pods: '110' };
    const conditions = [{ type: 'Ready', status: 'True', lastHeartbeatTime: new Date().toISOString() }];
    const status = { capacity, allocatable: capacity, conditions };
    await this.#api.create('/api/v1/nodes', { metadata: { name }, status });
    const spec = { holderIdentity: name, leaseDurationSeconds: 40, renewTime: microTime() };
    await this.#api.create(LEASES, { metadata: { name }, spec });
  }

  #run(pod: KubeObject): void {
    this.#sync(pod).catch((error: unknown) => {
      // A kubelet retries after a failure of the store, as when a member is killed.
      const isGone = error instanceof ApiError && error.status === 404;
      if (!isGone && this.isWatching) setTimeout(() => this.#run(pod), RETRY_MS);
    });
  }

  async #sync({ metadata, spec, status }: KubeObject): Promise<void> {
    const path = `${PODS}/${metadata.name}`;
    if (metadata.deletionTimestamp !== undefined) await this.#api.delete(path, { gracePeriodSeconds: 0 });
    else if (spec?.nodeName !== undefined && status?.phase === 'Pending') {
      const conditions = [{ type: 'Ready', status: 'True', lastTransitionTime: new Date().toISOString() }];
      await this.#api.patch(`${path}/status`, { status: { phase: 'Running', conditions } });
    }
  }
}
