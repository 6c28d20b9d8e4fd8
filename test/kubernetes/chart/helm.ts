// Runs helm on the chart, with its own configuration and only against the API server of the test.

import { execFile } from 'node:child_process';
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import type { ControlPlane } from '../../recovery/control-plane.js';
import { ROOT } from '../../support/harness/paths.js';
import { programPath } from '../../support/third-party-programs.js';

const CHART = join(ROOT, 'deploy/helm/hexkeep');

/** The name of every release, and so of its StatefulSet. */
export const RELEASE = 'hexkeep';

export class Helm {
  readonly #folder: string;
  #runs = 0;

  constructor(folder: string, { port, ca, token }: ControlPlane['access']) {
    this.#folder = folder;
    const cluster = { server: `https://127.0.0.1:${port}`, 'certificate-authority-data': ca.toString('base64') };
    const kubeconfig = {
      clusters: [{ name: 'test', cluster }],
      users: [{ name: 'admin', user: { token } }],
      contexts: [{ name: 'test', context: { cluster: 'test', user: 'admin' } }],
      'current-context': 'test',
    };
    mkdirSync(folder, { recursive: true });
    writeFileSync(join(folder, 'kubeconfig'), JSON.stringify(kubeconfig), { mode: 0o600 });
  }

  lint(values: object): Promise<string> {
    return this.#run(['lint', '--strict', CHART], values);
  }

  template(values: object, ...flags: string[]): Promise<string> {
    return this.#run(['template', RELEASE, CHART, ...flags], values);
  }

  /** Installs or upgrades the release. Does not wait for its pods. */
  upgrade(namespace: string, values: object): Promise<string> {
    return this.#run(['upgrade', '--install', RELEASE, CHART, `--namespace=${namespace}`], values);
  }

  /** Rejects with an error that contains helm's output. */
  async #run(args: readonly string[], values: object): Promise<string> {
    const file = join(this.#folder, `values-${this.#runs++}.json`);
    writeFileSync(file, JSON.stringify(values));
    const env = { HOME: this.#folder, KUBECONFIG: join(this.#folder, 'kubeconfig') };
    return (await promisify(execFile)(programPath('helm'), [...args, `--values=${file}`], { env })).stdout;
  }
}
