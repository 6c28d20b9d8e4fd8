// The volumes of one pod as folders, with the contents that a kubelet gives them.

import { existsSync, mkdirSync, mkdtempSync, renameSync, symlinkSync, writeFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import type { ApiClient } from '../api-client.js';
import { type Container, type Pod, read, type Volume, type VolumeSource } from './objects.js';

interface File {
  readonly path: string;
  readonly content: Buffer | string;
  readonly mode: number;
}

export class PodVolumes {
  readonly #api: ApiClient;
  readonly #pod: Pod;
  readonly #folder: string;
  readonly #namespace: string;
  readonly #claimed = new Map<string, string>();
  readonly #written = new Map<string, string>();

  constructor(api: ApiClient, pod: Pod, folder: string) {
    this.#api = api;
    this.#pod = pod;
    this.#folder = folder;
    this.#namespace = `/api/v1/namespaces/${pod.metadata.namespace}`;
  }

  async create(): Promise<void> {
    for (const volume of this.#pod.spec.volumes) {
      const claim = volume.persistentVolumeClaim?.claimName;
      if (claim !== undefined) this.#claimed.set(volume.name, await this.#folderOfClaim(claim));
      mkdirSync(this.#folderOf(volume.name), { recursive: true });
      if (claim === undefined && volume.emptyDir === undefined) await this.#project(volume);
    }
  }

  /** Gives the volumes of config maps and secrets their current contents. */
  async refresh(): Promise<void> {
    for (const volume of this.#pod.spec.volumes) if (volume.configMap ?? volume.secret) await this.#project(volume);
  }

  /** The arguments for bubblewrap. */
  mounts({ volumeMounts }: Container): string[] {
    return volumeMounts.flatMap(({ name, mountPath, readOnly }) => [
      readOnly === true ? '--ro-bind' : '--bind',
      this.#folderOf(name),
      mountPath,
    ]);
  }

  #folderOf(name: string): string {
    return this.#claimed.get(name) ?? join(this.#folder, name);
  }

  async #folderOfClaim(name: string): Promise<string> {
    const claim = await read<{ spec: { volumeName: string } }>(
      this.#api,
      `${this.#namespace}/persistentvolumeclaims/${name}`,
    );
    const path = `/api/v1/persistentvolumes/${claim.spec.volumeName}`;
    return (await read<{ spec: { hostPath: { path: string } } }>(this.#api, path)).spec.hostPath.path;
  }

  /** As with a kubelet, each file is a link into the folder `..data`, which is itself a link and changes atomically. */
  async #project(volume: Volume): Promise<void> {
    const files = (await Promise.all((volume.projected?.sources ?? [volume]).map((one) => this.#files(one)))).flat();
    if (this.#written.get(volume.name) === JSON.stringify(files)) return;
    this.#written.set(volume.name, JSON.stringify(files));
    const folder = this.#folderOf(volume.name);
    const version = mkdtempSync(join(folder, '..version'));
    for (const { path, content, mode } of files) writeFileSync(join(version, path), content, { mode });
    symlinkSync(basename(version), join(folder, '..next'));
    renameSync(join(folder, '..next'), join(folder, '..data'));
    for (const { path } of files)
      if (!existsSync(join(folder, path))) symlinkSync(`..data/${path}`, join(folder, path));
  }

  async #files({ configMap, secret, serviceAccountToken }: VolumeSource): Promise<File[]> {
    if (serviceAccountToken !== undefined) {
      const { path, expirationSeconds } = serviceAccountToken;
      const request = `${this.#namespace}/serviceaccounts/${this.#pod.spec.serviceAccountName}/token`;
      const { status } = await this.#api.create(request, { spec: { expirationSeconds } });
      return [{ path, content: (status as { token: string }).token, mode: 0o640 }];
    }
    const source = secret ?? configMap;
    if (source === undefined) throw new Error('the stand-in for the kubelet does not support this volume');
    const object = secret === undefined ? `configmaps/${configMap?.name}` : `secrets/${secret.secretName}`;
    const { data = {} } = await this.#api.get(`${this.#namespace}/${object}`);
    return (source.items ?? Object.keys(data).map((key) => ({ key, path: key }))).map(({ key, path }) => {
      const text = data[key];
      if (text === undefined) throw new Error(`${object} has no key ${key}`);
      const content = secret === undefined ? text : Buffer.from(text, 'base64');
      return { path, content, mode: source.defaultMode ?? 0o644 };
    });
  }
}
