// The Dockerfile's target "etcd" in kubeadm's static pod. kubeadm writes the certificates and manifests.
// The test takes the kubelet's part. Each test continues with the state of the previous one.

import { cpSync, mkdirSync, readdirSync, renameSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { stringify } from 'yaml';
import { VERSION } from '../../src/version.js';
import type { Program } from '../recovery/control-plane.js';
import { removeFolder, temporaryFolder } from '../support/harness/cleanup.js';
import { until } from '../support/harness/wait.js';
import { programPath } from '../support/third-party-programs.js';
import { Host, layOutImage } from './static-pod-host.js';

const START_MS = 180_000;
const CONFIG = '/etc/kubeadm.yaml';
const DATA = '/var/lib/etcd';
const PKI = '/etc/kubernetes/pki';
const CLIENT = [
  '--endpoints=https://127.0.0.1:2379',
  `--cacert=${PKI}/etcd/ca.crt`,
  `--cert=${PKI}/etcd/healthcheck-client.crt`,
  `--key=${PKI}/etcd/healthcheck-client.key`,
  '--dial-timeout=60s',
  '--command-timeout=60s',
];

const folder = temporaryFolder('static-pod');
const programs: Program[] = [];
let host: Host;
let pod: Program;
let kubernetesVersion: string;

const kubeadm = (words: string): Promise<string> => host.run(programPath('kubeadm'), ...words.split(' '));
const etcdctl = (words: string): Promise<string> => host.exec('etcdctl', ...CLIENT, ...words.split(' '));
const etcdutl = (words: string): Promise<string> => host.exec('etcdutl', ...words.split(' '));

function writeConfig(...documents: object[]): void {
  const texts = documents.map((document) => stringify({ apiVersion: 'kubeadm.k8s.io/v1beta4', ...document }));
  writeFileSync(host.path(CONFIG), texts.join('---\n'));
}

async function writeManifest(imageTag = VERSION): Promise<void> {
  writeConfig(
    {
      kind: 'InitConfiguration',
      localAPIEndpoint: { advertiseAddress: host.address },
      nodeRegistration: { name: host.name, criSocket: 'unix:///run/unused.sock' },
    },
    {
      kind: 'ClusterConfiguration',
      kubernetesVersion,
      controlPlaneEndpoint: `${host.address}:6443`,
      etcd: { local: { imageRepository: 'registry.example.com/hexkeep', imageTag } },
    },
  );
  await kubeadm(`init phase etcd local --config ${CONFIG}`);
}

async function untilUp(what: string, program: Program, isUp: () => Promise<boolean>): Promise<Program> {
  programs.push(program);
  const check = (): Promise<boolean> => {
    if (!program.isRunning) throw new Error(`${what} exited:\n${program.log}`);
    return isUp().catch(() => false);
  };
  await until(`${what} to be ready`, check, START_MS, 500);
  return program;
}

const startPod = (): Promise<Program> => untilUp('the pod', host.startPod(), () => host.passesProbes());

/** Starts etcd itself with the manifest's command. */
const startEtcd = (): Program => host.start(...host.manifest().spec.containers[0].command);

/** Resolves to the log of a program that must exit by itself. */
async function logAtExit(program: Program): Promise<string> {
  programs.push(program);
  await until('the program to exit', () => !program.isRunning, START_MS);
  return program.log;
}

/** The lines of `member list` without the IDs. */
const members = async (): Promise<string[]> =>
  (await etcdctl('member list'))
    .split('\n')
    .map((line) => line.replace(/^\w+, /, ''))
    .sort();

const voter = ({ name, address }: Host): string =>
  `started, ${name}, https://${address}:2380, https://${address}:2379, false`;

/** Restores a snapshot in the data directory with the commands of the guide. */
async function restore(file: string): Promise<void> {
  const url = `https://${host.address}:2380`;
  await etcdutl(
    `snapshot restore ${DATA}/${file} --data-dir ${DATA}/restored --name ${host.name} --initial-cluster ${host.name}=${url} --initial-advertise-peer-urls ${url}`,
  );
  useRestored();
}

function useRestored(): void {
  rmSync(host.path(`${DATA}/member`), { recursive: true });
  renameSync(host.path(`${DATA}/restored/member`), host.path(`${DATA}/member`));
  rmSync(host.path(`${DATA}/restored`), { recursive: true });
}

beforeAll(async () => {
  host = await Host.create(folder, await layOutImage('etcd', join(folder, 'bin')));
  kubernetesVersion = await kubeadm('version --output short');
  await writeManifest();
  for (const phase of ['certs all', 'kubeconfig all', 'control-plane apiserver'])
    await kubeadm(`init phase ${phase} --config ${CONFIG}`);
});

afterAll(async () => {
  await Promise.all(programs.map((program) => program.kill()));
  host?.close();
  removeFolder(folder);
});

describe("kubeadm's static pod", () => {
  it('starts from the unchanged manifest with keys that only root can read, and passes its probes', async () => {
    expect(host.manifest().spec.containers[0].image).toBe(`registry.example.com/hexkeep/etcd:${VERSION}`);
    expect(statSync(host.path(`${PKI}/etcd/server.key`)).mode & 0o777).toBe(0o600);
    expect(await host.passesProbes()).toBe(false);
    pod = await startPod();
    expect(await members()).toEqual([voter(host)]);
  });

  it('serves the commands of administrators', async () => {
    await etcdctl('put /test saved');
    expect(await etcdctl('endpoint health --cluster -w json')).toContain('"health":true');
    expect(await etcdctl('endpoint status -w table')).toContain('https://127.0.0.1:2379');
    expect(await etcdctl('defrag')).toContain('Finished defragmenting');
    expect(await etcdctl('alarm list')).toBe('');
    await etcdctl(`snapshot save ${DATA}/saved.db`);
    expect(JSON.parse(await etcdutl(`--write-out=json snapshot status ${DATA}/saved.db`))).toMatchObject({
      revision: 2,
    });
  });

  it("sends snapshots that etcd's own etcdctl can check", async () => {
    await host.run('etcdctl', ...CLIENT, 'snapshot', 'save', '/var/job.db');
    expect(await host.run('etcdctl', 'snapshot', 'status', '/var/job.db', '-w', 'json')).toContain('"revision":2');
  });

  it('starts with the flags that kubeadm writes for etcd 3.6', async () => {
    await host.stop(pod);
    await writeManifest('3.6.5-0');
    expect(host.manifest().spec.containers[0].command.join(' ')).toContain('--feature-gates=');
    pod = await startPod();
    expect(await etcdctl('get /test --print-value-only')).toBe('saved');
    await writeManifest();
  });

  it("restores a snapshot with the command of Kubernetes' documentation, which names no member", async () => {
    await etcdctl('put /test later');
    await etcdutl(`--data-dir ${DATA}/restored snapshot restore ${DATA}/saved.db`);
    await host.stop(pod);
    useRestored();
    pod = await startPod();
    expect(await etcdctl('get /test --print-value-only')).toBe('saved');
  });

  it("keeps etcd's image from starting empty on Hexkeep's data", async () => {
    await host.stop(pod);
    expect(await logAtExit(startEtcd())).toContain(`${DATA}/member/snap`);
    pod = await startPod();
    expect(await etcdctl('get /test --print-value-only')).toBe('saved');
  });

  it("goes back to etcd with a snapshot, and refuses etcd's data directory without changing it", async () => {
    await host.stop(pod);
    renameSync(host.path(`${DATA}/member`), host.path('/var/hexkeep-member'));
    const url = `https://${host.address}:2380`;
    await host.run(
      ...`etcdctl snapshot restore ${DATA}/saved.db --data-dir ${DATA}/restored --name ${host.name} --initial-cluster ${host.name}=${url} --initial-advertise-peer-urls ${url}`.split(
        ' ',
      ),
    );
    mkdirSync(host.path(`${DATA}/member`));
    useRestored();
    const etcd = await untilUp('etcd', startEtcd(), async () => (await etcdctl('get /test')).endsWith('saved'));
    await etcdctl('put /test from-etcd');
    await host.run('etcdctl', ...CLIENT, 'snapshot', 'save', `${DATA}/etcd.db`);
    await host.stop(etcd);

    const files = (): string[] => readdirSync(host.path(DATA), { recursive: true, encoding: 'utf8' }).sort();
    const before = files();
    expect(await logAtExit(host.startPod())).toContain('belongs to etcd, whose data must be converted');
    expect(files()).toEqual(before);
  });

  it('refuses a directory with the data of both', async () => {
    rmSync(host.path('/var/hexkeep-member/snap'));
    cpSync(host.path('/var/hexkeep-member'), host.path(`${DATA}/member`), { recursive: true });
    expect(await logAtExit(host.startPod())).toContain('holds data of both Hexkeep and etcd');
  });

  it("takes over etcd's data from a snapshot", async () => {
    await restore('etcd.db');
    pod = await startPod();
    expect(await etcdctl('get /test --print-value-only')).toBe('from-etcd');
    expect(await members()).toEqual([voter(host)]);
  });
});
