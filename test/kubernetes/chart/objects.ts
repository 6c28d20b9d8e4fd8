// The parts of Kubernetes' objects that the chart's tests use, and the objects that they create before an installation.

import { until } from '../../support/harness/wait.js';
import type { ApiClient } from '../api-client.js';

export interface Metadata {
  readonly name: string;
  readonly namespace: string;
  readonly uid: string;
  readonly generation: number;
  readonly labels?: Readonly<Record<string, string>>;
  readonly deletionTimestamp?: string;
  readonly deletionGracePeriodSeconds?: number;
}

export interface Probe {
  readonly httpGet: { readonly path: string; readonly port: string };
  readonly periodSeconds: number;
  readonly timeoutSeconds: number;
  readonly failureThreshold: number;
}

export interface Container {
  readonly name: string;
  readonly image: string;
  readonly command: readonly string[];
  readonly args?: readonly string[];
  readonly env?: readonly {
    readonly name: string;
    readonly value?: string;
    readonly valueFrom?: { readonly fieldRef: { readonly fieldPath: string } };
  }[];
  readonly envFrom?: readonly { readonly secretRef: { readonly name: string } }[];
  readonly ports?: readonly { readonly name: string; readonly containerPort: number }[];
  readonly volumeMounts: readonly { readonly name: string; readonly mountPath: string; readonly readOnly?: boolean }[];
  readonly securityContext: { readonly readOnlyRootFilesystem?: boolean };
  readonly startupProbe?: Probe;
  readonly livenessProbe?: Probe;
  readonly readinessProbe?: Probe;
  readonly lifecycle?: object;
}

export interface Projection {
  readonly items?: readonly { readonly key: string; readonly path: string }[];
  readonly defaultMode?: number;
}

export interface VolumeSource {
  readonly configMap?: Projection & { readonly name: string };
  readonly secret?: Projection & { readonly secretName: string };
  readonly serviceAccountToken?: { readonly path: string; readonly expirationSeconds: number };
}

export interface Volume extends VolumeSource {
  readonly name: string;
  readonly emptyDir?: object;
  readonly persistentVolumeClaim?: { readonly claimName: string };
  readonly projected?: { readonly sources: readonly VolumeSource[] };
}

export interface Pod {
  readonly metadata: Metadata;
  readonly spec: {
    readonly nodeName?: string;
    readonly hostname: string;
    readonly serviceAccountName: string;
    readonly securityContext: { readonly runAsUser: number; readonly runAsGroup: number };
    readonly initContainers?: readonly Container[];
    readonly containers: readonly [Container];
    readonly volumes: readonly Volume[];
  };
}

export interface StatefulSet {
  readonly metadata: Metadata;
  readonly spec: {
    readonly replicas: number;
    readonly template: Pod;
    readonly volumeClaimTemplates: readonly { readonly metadata: Metadata }[];
  };
  readonly status: Partial<Record<'observedGeneration' | 'replicas' | 'readyReplicas' | 'updatedReplicas', number>>;
}

export const read = async <T>(api: ApiClient, path: string): Promise<T> => (await api.get(path)) as T;

export const readAll = async <T>(api: ApiClient, path: string): Promise<T[]> =>
  (await read<{ items: T[] }>(api, path)).items;

export const statefulSetPath = (namespace: string): string =>
  `/apis/apps/v1/namespaces/${namespace}/statefulsets/hexkeep`;

/** Creates a namespace that admits only pods of the security level "restricted". */
export async function createNamespace(api: ApiClient, name: string): Promise<void> {
  const labels = { 'pod-security.kubernetes.io/enforce': 'restricted' };
  await api.create('/api/v1/namespaces', { metadata: { name, labels } });
}

/** Defines the kinds of cert-manager and the Prometheus Operator, but without their schemas. */
export async function defineOperatorKinds(api: ApiClient): Promise<void> {
  const groups = {
    'cert-manager.io': ['Issuer', 'Certificate'],
    'monitoring.coreos.com': ['ServiceMonitor', 'PrometheusRule'],
  };
  const schema = { openAPIV3Schema: { type: 'object', 'x-kubernetes-preserve-unknown-fields': true } };
  const versions = [{ name: 'v1', served: true, storage: true, schema }];
  for (const [group, kinds] of Object.entries(groups)) {
    for (const kind of kinds) {
      const plural = `${kind.toLowerCase()}s`;
      await api.create('/apis/apiextensions.k8s.io/v1/customresourcedefinitions', {
        metadata: { name: `${plural}.${group}` },
        spec: { group, scope: 'Namespaced', names: { kind, plural }, versions },
      });
      await until(`the kind ${kind}`, () => api.list(`/apis/${group}/v1/${plural}`).catch(() => false), 60_000, 100);
    }
  }
}
