// Members that run from the Helm chart. helm, the API server, the controller manager and the scheduler are real. The
// kubelet, DNS, kube-proxy and cert-manager are the stand-ins in chart/. The tests of one release run in order.

import { randomBytes, X509Certificate } from 'node:crypto';
import { once } from 'node:events';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { connect } from 'node:tls';
import { afterAll, beforeAll, beforeEach, describe, expect, it } from 'vitest';
import { PartitionsService } from '../../proto/gen/hexkeep.js';
import { Client } from '../../src/client/index.js';
import { ControlPlane } from '../recovery/control-plane.js';
import { removeFolder, temporaryFolder } from '../support/harness/cleanup.js';
import { Cluster } from '../support/harness/cluster.js';
import { until } from '../support/harness/wait.js';
import { ApiClient } from './api-client.js';
import { issueCertificates } from './chart/certificates.js';
import { Helm } from './chart/helm.js';
import { Kubelet, zoneOfNode } from './chart/kubelet.js';
import { Load } from './chart/load.js';
import { createNamespace, defineOperatorKinds, read, type StatefulSet, statefulSetPath } from './chart/objects.js';
import type { PodWorker } from './chart/pod-worker.js';

/** This only ends a hang. */
const STEP_MS = 600_000;
const POLL_MS = 500;
const TIMEOUTS = { callTimeoutMs: 45_000, connectTimeoutMs: 45_000 };

interface Backup {
  readonly histories: { readonly restorable: { readonly to: { readonly revision: number } }[] }[];
}

const folder = temporaryFolder('chart');
let store: Cluster;
let kubernetes: ControlPlane;
let api: ApiClient;
let helm: Helm;
let kubelet: Kubelet;

// The release that is being tested.
let namespace: string;
let client: Client;
let load: Load;

beforeAll(async () => {
  store = await Cluster.start({ kind: 'etcd', size: 1 });
  kubernetes = await ControlPlane.create();
  await kubernetes.startApiServer(store.endpoints, ['--authorization-mode=RBAC']);
  api = new ApiClient(kubernetes.access);
  await defineOperatorKinds(api);
  const ca = join(folder, 'ca.crt');
  writeFileSync(ca, kubernetes.access.ca);
  // The nodes send no heartbeats.
  kubernetes.startControllerManager(['--controllers=*,-node-lifecycle-controller', `--root-ca-file=${ca}`]);
  kubernetes.startScheduler();
  helm = new Helm(join(folder, 'helm'), kubernetes.access);
  kubelet = await Kubelet.start(api, kubernetes.access.port, folder);
});

/** The releases in which a step has failed. Their later steps would only wait for their deadlines. */
const broken = new Set<unknown>();

beforeEach(({ task, onTestFailed }) => {
  if (broken.has(task.suite)) throw new Error('an earlier step of this release has failed');
  onTestFailed(() => {
    broken.add(task.suite);
    console.log(kubelet.log);
  });
});

afterAll(async () => {
  await kubelet?.close();
  api?.close();
  await kubernetes?.close();
  await store?.close();
  removeFolder(folder);
});

function waitFor(what: string, probe: () => boolean | Promise<boolean>): Promise<unknown> {
  const checked = (): boolean | Promise<boolean> => {
    kubelet.check();
    expect(kubelet.log).not.toContain('--leave-timeout has passed');
    return probe();
  };
  return until(what, checked, STEP_MS, POLL_MS);
}

const pods = (): PodWorker[] => kubelet.workers(namespace);
const uids = (): string[] => pods().map(({ pod }) => pod.metadata.uid);
const pod = (ordinal: number): PodWorker => pods()[ordinal] as PodWorker;
const kubectl = (...args: string[]): Promise<string> => kubernetes.kubectl(`--namespace=${namespace}`, ...args);
const memberIds = async (): Promise<Record<string, bigint>> =>
  Object.fromEntries((await client.cluster.members()).map(({ name, ID }) => [name, ID]));

/** Waits until the StatefulSet has exactly its pods, all current and ready. */
function rolledOut(): Promise<unknown> {
  return waitFor('the rollout', async () => {
    const { metadata, spec, status } = await read<StatefulSet>(api, statefulSetPath(namespace));
    const counts = [status.replicas, status.readyReplicas, status.updatedReplicas, pods().length];
    return status.observedGeneration === metadata.generation && counts.every((count) => count === spec.replicas);
  });
}

/** Waits until the members are exactly the `size` pods, all voters. Then checks the writes so far. */
async function expectCluster(size: number): Promise<void> {
  await rolledOut();
  const names = Array.from({ length: size }, (_, ordinal) => `hexkeep-${ordinal}`);
  await waitFor(`${size} voters`, async () => {
    const members = await client.cluster.members();
    return members.every(({ isLearner }) => !isLearner) && `${members.map(({ name }) => name).sort()}` === `${names}`;
  });
  const { count } = load;
  await waitFor('more writes', () => load.count >= count + 100);
  expect(await load.lost()).toEqual([]);
  expect(load.errors.splice(0)).toEqual([]);
  const step = expect.getState().currentTestName;
  console.log(`${step}: ${load.count} writes so far, the slowest of this step took ${load.takeSlowestMs()} ms`);
}

/** Kills the pod, and deletes it together with its claim. */
async function expectReplacement(ordinal: number): Promise<void> {
  const name = `hexkeep-${ordinal}`;
  const before = await memberIds();
  await pod(ordinal).kill();
  await kubectl('delete', '--wait=false', `pvc/data-${name}`, `pod/${name}`);
  await waitFor('a new member ID', async () => ![undefined, before[name]].includes((await memberIds())[name]));
  await expectCluster(Object.keys(before).length);
  expect({ ...(await memberIds()), [name]: before[name] }).toEqual(before);
}

async function expectUpgrade(values: { readonly image: { readonly tag: string } }): Promise<void> {
  const before = await memberIds();
  await helm.upgrade(namespace, values);
  await expectCluster(3);
  const images = pods().map(({ pod }) => pod.spec.containers[0].image);
  expect(images).toEqual(Array(3).fill(`hexkeep:${values.image.tag}`));
  expect(before).toMatchObject(await memberIds());
}

async function restartAll(): Promise<void> {
  const before = uids();
  await kubectl('delete', 'pods', '--wait=false', '--selector=app.kubernetes.io/instance=hexkeep');
  const isNew = (uid: string): boolean => !before.includes(uid);
  await waitFor('new pods', () => uids().filter(isNew).length === before.length);
  await rolledOut();
}

async function uninstall(): Promise<void> {
  await load?.stop();
  client?.close();
  await kubectl('delete', 'statefulset/hexkeep');
  await until('all pods to stop', () => pods().length === 0, STEP_MS);
  kubelet.check();
}

describe('a release with the default values, under load', () => {
  afterAll(uninstall);

  async function expectScaling(replicas: number, values: object = {}): Promise<void> {
    const staying = uids().slice(0, replicas);
    await helm.upgrade(namespace, { ...values, replicas });
    await expectCluster(replicas);
    expect(uids().slice(0, staying.length), 'scaling restarts no pod').toEqual(staying);
  }

  it('starts with one member', async () => {
    namespace = 'plain';
    await createNamespace(api, namespace);
    await helm.upgrade(namespace, { replicas: 1 });
    await rolledOut();
    const port = await kubelet.services.expose(`hexkeep.${namespace}`, 'client');
    client = new Client({ endpoints: [`127.0.0.1:${port}`], ...TIMEOUTS });
    load = new Load(client);
    load.start();
    await expectCluster(1);
  });

  it('grows to three members, each in the zone of its node', async () => {
    await expectScaling(3);
    const { members } = await client.call(PartitionsService.ring, {}, 'read');
    const zones = pods().map(({ pod }) => [pod.metadata.name, zoneOfNode(pod.spec.nodeName ?? '')]);
    expect(members.map(({ name, zone }) => [name, zone]).sort()).toEqual(zones);
  });

  it('splits its partition with kvctl in a pod', async () => {
    await pod(0).exec('kvctl', '--command-timeout=120s', 'partition', 'split', '1');
    await waitFor('two partitions with keys', async () => {
      const { partitions } = await client.call(PartitionsService.list, {}, 'read');
      return partitions.filter(({ keys }) => keys > 0).length === 2;
    });
  });

  it('grows to five members', () => expectScaling(5));

  it('shrinks to three members', () => expectScaling(3));

  it('replaces the first member after the loss of its volume', () => expectReplacement(0));

  it('is upgraded one pod at a time', () => expectUpgrade({ image: { tag: 'second' } }));

  it('returns after all pods have stopped at once', async () => {
    const before = await memberIds();
    await load.stop();
    await restartAll();
    load.start();
    await expectCluster(3);
    expect(await memberIds()).toEqual(before);
  });

  it('grows again on the volumes of the removed members', () => expectScaling(5, { image: { tag: 'second' } }));

  it('shrinks and is upgraded in one step', () => expectUpgrade({ image: { tag: 'third' } }));

  it('is recovered from its last pod after the loss of two volumes', async () => {
    const image = { tag: 'third' };
    await load.stop();
    // A linearizable read makes the survivor catch up.
    await pod(2).exec('kvctl', '--command-timeout=45s', 'get', '', '--from-key', '--limit=1');
    const hasPrinted = kubelet.watchLog();
    await Promise.all([pod(0).kill(), pod(1).kill()]);
    await kubectl('delete', '--wait=false', ...[0, 1].flatMap((i) => [`pvc/data-hexkeep-${i}`, `pod/hexkeep-${i}`]));
    const isWaiting = (name: string): boolean => hasPrinted(name, 'needs a quorum of members with data');
    await waitFor('the empty pods to wait', () => ['hexkeep-0', 'hexkeep-1'].every(isWaiting));
    await helm.upgrade(namespace, { image, recoverFrom: 'hexkeep-2' });
    await restartAll();
    const status = await pod(2).exec('kvctl', '--command-timeout=45s', 'get', 'none', '--write-out=json');
    expect(JSON.parse(status).header.revision).toBeGreaterThan(1_000_000_000);
    load.start();
    await expectUpgrade({ image });
  });

  it('grows after the recovery, once the claims of the former cluster are deleted', async () => {
    await kubectl('delete', 'pvc/data-hexkeep-3', 'pvc/data-hexkeep-4');
    await expectScaling(5, { image: { tag: 'third' } });
  });

  it('shrinks to one member', () => expectScaling(1, { image: { tag: 'third' } }));

  it('is checked by a load that notices a lost write', async () => {
    await client.kv.delete('/load-0/0');
    expect(await load.lost()).toEqual(['/load-0/0']);
  });
});

describe('a release with TLS, authentication, encryption and a backup, under load', () => {
  const certificates = join(folder, 'certificates');
  const password = randomBytes(12).toString('hex');
  const values = {
    tls: { client: { enabled: true }, peer: { enabled: true } },
    auth: { enabled: true, existingSecret: 'root' },
    encryption: { existingSecret: 'key' },
    backup: { enabled: true, existingClaim: 'backup' },
    zone: { from: 'podLabel' },
  };

  afterAll(uninstall);

  it('starts with three members', async () => {
    namespace = 'secure';
    await createNamespace(api, namespace);
    await kubectl('create', 'secret', 'generic', 'root', `--from-literal=password=${password}`);
    await kubectl('create', 'secret', 'generic', 'key', `--from-literal=key=${randomBytes(32).toString('base64')}`);
    await api.create(`/api/v1/namespaces/${namespace}/persistentvolumeclaims`, {
      metadata: { name: 'backup' },
      spec: { accessModes: ['ReadWriteMany'], resources: { requests: { storage: '1Gi' } } },
    });
    await helm.upgrade(namespace, values);
    await issueCertificates(api, namespace, certificates);
    await rolledOut();
    client = new Client({
      endpoints: [`https://localhost:${await kubelet.services.expose(`hexkeep.${namespace}`, 'client')}`],
      tls: { ca: readFileSync(join(certificates, 'hexkeep-client-ca.crt')) },
      credentials: { username: 'root', password },
      ...TIMEOUTS,
    });
    load = new Load(client);
    load.start();
    await expectCluster(3);
  });

  it('serves kvctl in a pod only with the password', async () => {
    const get = ['kvctl', '--dial-timeout=45s', '--command-timeout=45s', 'get', '/load-0/0'];
    await expect(pod(1).exec(...get)).rejects.toThrow('user name is empty');
    expect(await pod(1).exec(...get, `--user=root:${password}`)).toContain('/load-0/0');
  });

  it('replaces a member after the loss of its volume', () => expectReplacement(1));

  it('is upgraded one pod at a time', () => expectUpgrade({ ...values, image: { tag: 'second' } }));

  it('uses renewed certificates on both ports without a restart', async () => {
    const before = uids();
    await issueCertificates(api, namespace, certificates);
    for (const name of ['client', 'peer']) {
      const port = await kubelet.services.expose(`hexkeep-members.${namespace}`, name);
      const { fingerprint } = new X509Certificate(readFileSync(join(certificates, `hexkeep-${name}-tls.crt`)));
      const ca = readFileSync(join(certificates, `hexkeep-${name}-ca.crt`));
      const served = async (): Promise<string> => {
        const socket = connect({ host: '127.0.0.1', port, servername: 'hexkeep', ca });
        await once(socket, 'secureConnect');
        const certificate = socket.getPeerCertificate();
        socket.destroy();
        return certificate.fingerprint;
      };
      // Three consecutive connections reach the three pods.
      const isRenewed = async (): Promise<boolean> =>
        (await Promise.all(before.map(served))).every((one) => one === fingerprint);
      await waitFor(`the new ${name} certificate`, isRenewed);
    }
    await expectCluster(3);
    expect(uids()).toEqual(before);
  });

  it('is restored from its backup as the guide describes', async () => {
    await load.stop();
    const { revision } = await client.kv.put('last', 'last');
    await waitFor('the backup of the last write', async () => {
      const { histories } = JSON.parse(await pod(0).exec('kvctl', 'backup', 'list', '/backup', '-w', 'json')) as Backup;
      return histories.some(({ restorable }) => restorable.some(({ to }) => to.revision >= revision));
    });
    await helm.upgrade(namespace, { ...values, maintenance: true });
    await restartAll();
    for (const worker of pods()) await worker.exec('mv', '/data/store', '/data/old');
    const url = `https://hexkeep-0.hexkeep-members.${namespace}.svc.cluster.local:2380`;
    await pod(0).exec(
      ...['kvctl', 'backup', 'restore', '/backup', '--data-dir=/data/store'],
      ...['--name=hexkeep-0', `--initial-cluster=hexkeep-0=${url}`, `--initial-advertise-peer-urls=${url}`],
      '--encryption-key-file=/etc/hexkeep/encryption/key',
    );
    await helm.upgrade(namespace, values);
    await restartAll();
    load.start();
    await expectCluster(3);
  });
});
