// Synthetic pods, which compress as Kubernetes objects do: the field names repeat, and the identifiers are random.

import { randomValue } from './data.js';

const REPLICAS = 20;
const NODES = 1_000;

const hex = (bytes: number): string => randomValue(bytes).toString('hex');
const uid = (): string => [4, 2, 2, 2, 6].map(hex).join('-');
const fields = (...names: string[]): object => Object.fromEntries(names.map((name) => [`f:${name}`, {}]));

/** Returns a function that encodes pod `n` as JSON of about 2 kB. Consecutive pods belong to one deployment. */
export function podMaker(): (n: number) => Buffer {
  const deployments = new Map<number, { readonly hash: string; readonly uid: string; readonly digest: string }>();
  return (n) => {
    const number = Math.floor(n / REPLICAS);
    const owner = deployments.get(number) ?? { hash: hex(5), uid: uid(), digest: hex(32) };
    deployments.set(number, owner);
    const app = `service-${number}`;
    const image = `registry.example.com/team-${number % 40}/${app}`;
    const time = new Date(Date.UTC(2026, 0) + randomValue(4).readUInt32LE() * 7).toISOString().replace(/\.\d+/, '');
    const volume = `kube-api-access-${hex(3)}`;
    const podIP = `10.${randomValue(3).join('.')}`;
    const managed = (manager: string, fieldsV1: object): object => ({
      manager,
      operation: 'Update',
      apiVersion: 'v1',
      time,
      fieldsType: 'FieldsV1',
      fieldsV1,
    });
    const metadata = {
      name: `${app}-${owner.hash}-${hex(3)}`,
      namespace: `team-${number % 40}`,
      uid: uid(),
      creationTimestamp: time,
      labels: { app, 'pod-template-hash': owner.hash },
      ownerReferences: [{ apiVersion: 'apps/v1', kind: 'ReplicaSet', name: `${app}-${owner.hash}`, uid: owner.uid }],
      managedFields: [
        managed('kube-controller-manager', {
          'f:metadata': fields('labels', 'ownerReferences'),
          'f:spec': fields('containers', 'dnsPolicy', 'restartPolicy', 'schedulerName', 'securityContext'),
        }),
        managed('kubelet', { 'f:status': fields('conditions', 'containerStatuses', 'hostIP', 'phase', 'podIP') }),
      ],
    };
    const container = {
      name: app,
      image: `${image}:1.${number % 30}`,
      ports: [{ name: 'http', containerPort: 8080, protocol: 'TCP' }],
      resources: { limits: { cpu: '1', memory: '512Mi' }, requests: { cpu: '100m', memory: '256Mi' } },
      volumeMounts: [{ name: volume, readOnly: true, mountPath: '/var/run/secrets/kubernetes.io/serviceaccount' }],
    };
    const spec = {
      containers: [container],
      volumes: [{ name: volume, projected: { sources: [{ configMap: { name: 'kube-root-ca.crt' } }] } }],
      nodeName: `node-${(n * 7) % NODES}`,
      tolerations: ['not-ready', 'unreachable'].map((taint) => ({
        key: `node.kubernetes.io/${taint}`,
        operator: 'Exists',
        effect: 'NoExecute',
        tolerationSeconds: 300,
      })),
    };
    const status = {
      phase: 'Running',
      podIP,
      conditions: ['Initialized', 'Ready', 'ContainersReady', 'PodScheduled'].map((type) => ({
        type,
        status: 'True',
        lastTransitionTime: time,
      })),
      containerStatuses: [
        {
          name: app,
          state: { running: { startedAt: time } },
          imageID: `${image}@sha256:${owner.digest}`,
          containerID: `containerd://${hex(32)}`,
        },
      ],
    };
    return Buffer.from(JSON.stringify({ apiVersion: 'v1', kind: 'Pod', metadata, spec, status }));
  };
}
