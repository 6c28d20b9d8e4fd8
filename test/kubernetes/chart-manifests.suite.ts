// The Helm chart with helm and a real API server. No pod runs here: see chart-lifecycle.suite.ts.

import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { parseAllDocuments } from 'yaml';
import { ControlPlane } from '../recovery/control-plane.js';
import { removeFolder, temporaryFolder } from '../support/harness/cleanup.js';
import { Cluster } from '../support/harness/cluster.js';
import { ApiClient } from './api-client.js';
import { Helm } from './chart/helm.js';
import { createNamespace, defineOperatorKinds, read, type StatefulSet, statefulSetPath } from './chart/objects.js';

interface ValueSet {
  readonly name: string;
  readonly values: object;
  /** Some of the flags that kvd must get. */
  readonly flags: readonly string[];
  /** Objects that must exist afterwards, as kubectl names them. */
  readonly objects?: readonly string[];
}

const VALUE_SETS: readonly ValueSet[] = [
  {
    name: 'defaults',
    values: {},
    flags: [
      '--join=http://hexkeep-members.defaults.svc.cluster.local:2380',
      '--zone-file=/etc/hexkeep/zone/name',
      '--auto-compaction-retention=1h',
    ],
    objects: ['secret/hexkeep-join', 'pdb/hexkeep', 'networkpolicy/hexkeep', 'clusterrole/hexkeep:defaults:hexkeep'],
  },
  {
    name: 'tls-secrets',
    values: {
      tls: {
        client: { enabled: true, existingSecret: 'client', requireCertificates: true },
        peer: { enabled: true, existingSecret: 'peer' },
      },
    },
    flags: ['--client-cert-auth', '--peer-client-cert-auth', '--listen-peer-urls=https://0.0.0.0:2380'],
  },
  {
    name: 'cert-manager',
    values: { tls: { client: { enabled: true }, peer: { enabled: true } } },
    flags: ['--listen-client-urls=https://0.0.0.0:2379'],
    objects: ['client', 'peer'].flatMap((port) => [`certificate/hexkeep-${port}-tls`, `issuer/hexkeep-${port}-ca`]),
  },
  {
    name: 'own-issuer',
    values: {
      tls: {
        client: { enabled: true, issuerRef: { kind: 'ClusterIssuer', name: 'ca' }, extraDnsNames: ['*.example.com'] },
      },
    },
    flags: ['--cert-file=/etc/hexkeep/client-tls/tls.crt'],
    objects: ['certificate/hexkeep-client-tls'],
  },
  {
    name: 'authentication',
    values: { auth: { enabled: true, existingSecret: 'root' }, encryption: { existingSecret: 'key' } },
    flags: [
      '--auth-root-password-file=/etc/hexkeep/root/password',
      '--encryption-key-file=/etc/hexkeep/encryption/key',
    ],
  },
  {
    name: 'plaintext-copies',
    values: { encryption: { existingSecret: 'key', plaintextCopies: true } },
    flags: ['--plaintext-copies'],
  },
  {
    name: 'backup-s3',
    values: {
      backup: { enabled: true, s3: { url: 's3://bucket/a', endpoint: 'https://s3.example.com', existingSecret: 's3' } },
    },
    flags: ['--backup-target=s3://bucket/a', '--backup-s3-endpoint=https://s3.example.com'],
  },
  {
    name: 'backup-claim',
    values: { backup: { enabled: true, existingClaim: 'backups', encryptionSecret: 'key' } },
    flags: ['--backup-target=/backup', '--backup-encryption-key-file=/etc/hexkeep/backup-encryption/key'],
  },
  {
    name: 'monitoring',
    values: {
      serviceMonitor: { enabled: true, labels: { release: 'prometheus' } },
      prometheusRule: { enabled: true, labels: { release: 'prometheus' } },
      recipeExporter: { enabled: true },
    },
    flags: ['--listen-metrics-urls=http://0.0.0.0:2381'],
    objects: ['servicemonitor/hexkeep', 'prometheusrule/hexkeep', 'deployment/hexkeep-recipes'],
  },
  {
    name: 'zones',
    values: { replicas: 5, zone: { from: 'podLabel' }, spread: { zones: 'required', nodes: 'required' } },
    flags: ['--zone=$(POD_ZONE)'],
  },
  {
    name: 'pod-settings',
    values: {
      ipv6: true,
      image: { digest: `sha256:${'0'.repeat(64)}` },
      imagePullSecrets: [{ name: 'registry' }],
      persistence: { size: '1Ti', storageClass: 'fast' },
      zone: { from: 'none' },
      spread: { zones: 'none', nodes: 'none' },
      service: { type: 'LoadBalancer', annotations: { a: 'b' } },
      networkPolicy: { clients: [{ podSelector: { matchLabels: { app: 'web' } } }] },
      podLabels: { team: 'a' },
      podAnnotations: { a: 'b' },
      nodeSelector: { disk: 'ssd' },
      tolerations: [{ operator: 'Exists' }],
      extraArgs: ['--zone=a'],
      extraEnv: [{ name: 'A', value: 'b' }],
      extraVolumes: [{ name: 'extra', emptyDir: {} }],
      extraVolumeMounts: [{ name: 'extra', mountPath: '/extra' }],
    },
    flags: ['--listen-peer-urls=http://[::]:2380', '--zone=a'],
  },
  { name: 'recovery', values: { recoverFrom: 'hexkeep-2' }, flags: ['--name=$(POD_NAME)'] },
  { name: 'maintenance', values: { maintenance: true }, flags: [] },
];

const MISTAKES: readonly [values: object, message: string][] = [
  [{ replica: 3 }, "'replica' not allowed"],
  [{ tls: { client: { enable: true } } }, "'enable' not allowed"],
  [{ replicas: 0 }, '/replicas'],
  [{ image: { tag: 1.1 } }, '/image/tag'],
  [{ image: { repository: 'registry.example.com:5000/hexkeep:0.1.0' } }, '/image/repository'],
  [{ persistence: { size: '10GB' } }, '/persistence/size'],
  [{ zone: { from: 'nodes' } }, '/zone/from'],
  [{ backup: { retention: '7d' } }, '/backup/retention'],
  [{ extraArgs: ['--zone a'] }, '/extraArgs/0'],
  [{ fullnameOverride: 'a'.repeat(53) }, 'at most 52'],
  [{ auth: { enabled: true } }, 'needs auth.existingSecret'],
  [{ auth: { existingSecret: 'root' } }, 'no effect without auth.enabled'],
  [{ tls: { peer: { existingSecret: 'peer' } } }, 'no effect without tls.peer.enabled'],
  [{ tls: { client: { enabled: true, existingSecret: 'a', issuerRef: { name: 'b' } } } }, 'conflict with'],
  [{ backup: { enabled: true } }, 'exactly one of'],
  [{ backup: { existingClaim: 'backups' } }, 'without backup.enabled'],
  [{ serviceAccount: { annotations: { a: 1 } } }, 'serviceAccount'],
  [{ auth: { enabled: true, existingSecret: 'root' }, recipeExporter: { enabled: true } }, 'the exporter needs'],
  [{ recipeExporter: { enabled: true, certificateSecret: 'a' } }, 'exactly if tls.client.requireCertificates'],
  [{ podLabels: { 'app.kubernetes.io/name': 'a' } }, 'selects the pods'],
  [{ extraArgs: ['--data-dir=/a'] }, 'must not contain --data-dir'],
  [{ extraArgs: ['--bootstrap-expect=1'] }, 'must not contain --bootstrap-expect'],
  [{ extraArgs: ['--force-new-cluster'] }, 'set recoverFrom'],
  [{ replicas: 1, recoverFrom: 'hexkeep-2' }, 'do not lower replicas'],
  [{ maintenance: true, recoverFrom: 'hexkeep-2' }, 'no effect with maintenance'],
];

const folder = temporaryFolder('chart');
let store: Cluster;
let kubernetes: ControlPlane;
let api: ApiClient;
let helm: Helm;

beforeAll(async () => {
  store = await Cluster.start({ kind: 'etcd', size: 1 });
  kubernetes = await ControlPlane.create();
  await kubernetes.startApiServer(store.endpoints);
  api = new ApiClient(kubernetes.access);
  helm = new Helm(folder, kubernetes.access);
  await defineOperatorKinds(api);
});

afterAll(async () => {
  api?.close();
  await kubernetes?.close();
  await store?.close();
  removeFolder(folder);
});

async function install(namespace: string, values: object): Promise<StatefulSet> {
  await createNamespace(api, namespace);
  await helm.upgrade(namespace, values);
  return read<StatefulSet>(api, statefulSetPath(namespace));
}

/** The API server checks a pod's security level and volume mounts only when the pod itself is created. */
function createPod({ metadata, spec: { template, volumeClaimTemplates } }: StatefulSet): Promise<unknown> {
  const claims = volumeClaimTemplates.map(({ metadata: { name } }) => ({
    name,
    persistentVolumeClaim: { claimName: name },
  }));
  return api.create(`/api/v1/namespaces/${metadata.namespace}/pods`, {
    metadata: { ...template.metadata, name: 'hexkeep-0' },
    spec: { ...template.spec, volumes: [...template.spec.volumes, ...claims] },
  });
}

describe('the chart', () => {
  it.each(VALUE_SETS)('passes lint and is accepted with restricted pods: $name', async (set) => {
    const { name, values, flags, objects = [] } = set;
    expect(await helm.lint(values)).toContain('0 chart(s) failed');
    const statefulSet = await install(name, values);
    await createPod(statefulSet);
    expect(statefulSet.spec.template.spec.containers[0].args ?? []).toEqual(expect.arrayContaining([...flags]));
    await kubernetes.kubectl('get', `--namespace=${name}`, 'service/hexkeep', 'service/hexkeep-members', ...objects);
  });

  it('is tested in namespaces that refuse other pods', async () => {
    const statefulSet = await install('root', { podSecurityContext: { runAsNonRoot: false, runAsUser: 0 } });
    await expect(createPod(statefulSet)).rejects.toThrow('violates PodSecurity');
  });

  it.each(MISTAKES)('refuses %j', async (values, message) => {
    await expect(helm.template(values)).rejects.toThrow(message);
  });

  it("takes the zone from the pod's label from Kubernetes 1.35 on, and then needs no cluster role", async () => {
    const manifests = await helm.template({}, '--kube-version=1.35.0');
    expect(manifests).toContain('--zone=$(POD_ZONE)');
    expect(parseAllDocuments(manifests).map((document) => document.get('kind'))).not.toContain('ClusterRole');
  });

  it.each([
    { extraArgs: ['--auto-compaction-retention=72h'] },
    { extraEnv: [{ name: 'ETCD_AUTO_COMPACTION_RETENTION', value: '72h' }] },
    { historyRetention: '' },
    { historyRetention: null, recipeExporter: null },
  ])('does not shorten the history of a release with %j', async (values) => {
    expect(await helm.template(values)).not.toContain('--auto-compaction-retention=1h');
  });

  it.each([
    [{}, true],
    [{ compactBeforeQuota: null }, true],
    [{ extraArgs: ['--auto-compaction-retention=72h'] }, true],
    [{ historyRetention: '', compactBeforeQuota: true }, true],
    [{ historyRetention: '' }, false],
    [{ historyRetention: '0h' }, false],
    [{ extraEnv: [{ name: 'ETCD_AUTO_COMPACTION_RETENTION', value: '0' }] }, false],
    [{ extraArgs: ['--compact-before-quota=false'] }, false],
    [{ compactBeforeQuota: false }, false],
  ])('with %j, bounds the history by size: %s', async (values, isBounded) => {
    expect((await helm.template(values)).includes('ETCD_COMPACT_BEFORE_QUOTA')).toBe(isBounded);
  });

  const CLIENT_TLS = { enabled: true, existingSecret: 'client', requireCertificates: true };
  const OWN_CERTIFICATES = { tls: { client: CLIENT_TLS, peer: { enabled: true, existingSecret: 'peer' } } };

  it.each([
    [OWN_CERTIFICATES, ['hostname=hexkeep-members.default.svc.cluster.local']],
    [{ ...OWN_CERTIFICATES, extraArgs: ['--peer-cert-allowed-cn=own'] }, ['cn=own']],
    [{ ...OWN_CERTIFICATES, extraArgs: ['--peer-cert-allowed-hostname=own'] }, ['hostname=own']],
    [{ ...OWN_CERTIFICATES, extraEnv: [{ name: 'ETCD_PEER_CERT_ALLOWED_CN', value: 'own' }] }, []],
    [{ tls: { client: CLIENT_TLS, peer: { enabled: true } } }, []],
  ])('with %j, tells members from clients by the names %j', async (values, names) => {
    expect((await helm.template(values)).match(/(?<=--peer-cert-allowed-)[\w=.-]+/g) ?? []).toEqual(names);
  });

  it('runs the recipe exporter as a client with its own credentials, under a job that is not a cluster', async () => {
    const manifests = await helm.template({
      tls: { client: { enabled: true, existingSecret: 'client', requireCertificates: true } },
      networkPolicy: { clients: [{ podSelector: { matchLabels: { app: 'web' } } }] },
      serviceMonitor: { enabled: true },
      recipeExporter: { enabled: true, prefixes: ['app/'], loginSecret: 'login', certificateSecret: 'own' },
    });
    const objects = parseAllDocuments(manifests).map((document) => document.toJS());
    const specOf = (kind: string, name: string) =>
      objects.find((one) => one.kind === kind && one.metadata.name === name).spec;
    const { metadata, spec } = specOf('Deployment', 'hexkeep-recipes').template;
    expect(spec.containers[0].args.slice(-3)).toEqual(['--key=/etc/hexkeep/certificate/tls.key', '--', 'app/']);
    expect(spec.volumes).toMatchObject([
      { secret: { secretName: 'own' } },
      { secret: { secretName: 'client', items: [{ key: 'ca.crt' }] } },
    ]);
    expect(metadata.labels).not.toMatchObject(specOf('Service', 'hexkeep').selector);
    expect(specOf('NetworkPolicy', 'hexkeep').ingress[1].from[1].podSelector.matchLabels).toEqual(metadata.labels);
    expect(specOf('ServiceMonitor', 'hexkeep-recipes').endpoints[0].relabelings[0].replacement).toBe(
      'recipes/default/Hexkeep',
    );
  });

  const OPENSHIFT = '--api-versions=security.openshift.io/v1';
  const OWN_IDS = { runAsUser: 1000, runAsGroup: 1000, fsGroup: 1000 };

  it.each([
    [{}, [], OWN_IDS],
    [{}, [OPENSHIFT], {}],
    [{ openshift: null }, [OPENSHIFT], {}],
    [{ openshift: true }, [], {}],
    [{ openshift: false }, [OPENSHIFT], OWN_IDS],
    [{ podSecurityContext: { runAsUser: 1000660000 } }, [OPENSHIFT], { runAsUser: 1000660000 }],
  ])('leaves the IDs of its pods to OpenShift: %j %j', async (values, flags, ids) => {
    const manifests = await helm.template({ ...values, recipeExporter: { enabled: true } }, ...flags);
    const contexts = parseAllDocuments(manifests).flatMap(
      (one) => one.toJS().spec?.template?.spec.securityContext ?? [],
    );
    const rest = {
      runAsNonRoot: true,
      fsGroupChangePolicy: 'OnRootMismatch',
      seccompProfile: { type: 'RuntimeDefault' },
    };
    expect(contexts).toEqual([1, 2].map(() => ({ ...rest, ...ids })));
  });

  it('annotates the service account, and needs no Secret for a backup with a role', async () => {
    const annotations = { 'eks.amazonaws.com/role-arn': 'arn:aws:iam::111122223333:role/backup' };
    const backup = { enabled: true, s3: { url: 's3://bucket/a', endpoint: 'https://s3.example.com' } };
    await install('role', { backup, serviceAccount: { annotations } });
    expect(await api.get('/api/v1/namespaces/role/serviceaccounts/hexkeep')).toMatchObject({
      metadata: { annotations },
    });
  });

  it('keeps the join token and the pod template when it is scaled', async () => {
    const token = async (): Promise<unknown> => (await api.get('/api/v1/namespaces/scaled/secrets/hexkeep-join')).data;
    const { template } = (await install('scaled', {})).spec;
    const before = await token();
    await helm.upgrade('scaled', { replicas: 5 });
    expect((await read<StatefulSet>(api, statefulSetPath('scaled'))).spec).toMatchObject({ replicas: 5, template });
    expect(await token()).toEqual(before);
  });

  it('gives every recreated pod the latest template', async () => {
    expect((await install('updated', {})).spec).toMatchObject({ updateStrategy: { rollingUpdate: { partition: 0 } } });
  });

  it('lets a rollout wait until a member is warm, and restarts only a process that does not respond', async () => {
    expect((await install('probed', {})).spec.template.spec.containers[0]).toMatchObject({
      livenessProbe: { httpGet: { path: '/livez' } },
      readinessProbe: { httpGet: { path: '/readyz?for=restart' } },
    });
  });

  it('refuses an upgrade that would change the peer URLs', async () => {
    await install('moved', {});
    for (const values of [{ tls: { peer: { enabled: true } } }, { clusterDomain: 'example.com' }])
      await expect(helm.upgrade('moved', values)).rejects.toThrow('cannot be changed');
  });
});
