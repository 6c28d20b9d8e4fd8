// Runs Prometheus on a free loopback port with the rules of deploy/prometheus, in which a minute lasts a second.

import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { stringify } from 'yaml';
import { freePorts } from '../../src/net/free-ports.js';
import { RULE_FILES } from '../deploy/monitoring-files.js';
import { removeFolder, temporaryFolder, track } from '../support/harness/cleanup.js';
import { until } from '../support/harness/wait.js';

export const JOB = 'hexkeep';

const MINUTES = { m: 1, h: 60, d: 1_440 } as const;
/** Scrapes are a second apart. As in the real rules, every window and `for` clause spans several of them. */
const WINDOW_SECONDS_MIN = 5;
const FOR_SECONDS_MIN = 3;

/** Shortens the windows, `for` clauses and prediction horizons of a rule file. Thresholds stay as they are. */
function scaled(rules: string): string {
  const seconds = (count: string, unit: keyof typeof MINUTES): number => Number(count) * MINUTES[unit];
  return rules
    .replace(/\[(\d+)([mhd])\]/g, (_, count, unit) => `[${Math.max(WINDOW_SECONDS_MIN, seconds(count, unit))}s]`)
    .replace(/\bfor: (\d+)([mhd])$/gm, (_, count, unit) => `for: ${Math.max(FOR_SECONDS_MIN, seconds(count, unit))}s`)
    .replace(/\], (\d+) \* 3600\)/g, (_, hours) => `], ${seconds(hours, 'h')})`);
}

export interface PrometheusOptions {
  /** `host:port` of each member. It becomes the label `instance`. */
  readonly targets: readonly string[];
  /** Scrape over TLS, trusting the CA in this file. */
  readonly caFile?: string;
}

export interface Sample {
  readonly labels: Readonly<Record<string, string>>;
  readonly value: number;
}

export interface Alert {
  readonly name: string;
  readonly state: 'pending' | 'firing';
  readonly labels: Readonly<Record<string, string>>;
}

export class Prometheus {
  readonly url: string;
  readonly #child: ChildProcess;
  readonly #folder: string;
  #log = '';

  private constructor(folder: string, address: string) {
    this.url = `http://${address}`;
    this.#folder = folder;
    const flags = [`--config.file=${folder}/prometheus.yml`, `--storage.tsdb.path=${folder}/data`];
    const more = [`--web.listen-address=${address}`, '--scrape.discovery-reload-interval=100ms'];
    this.#child = spawn('prometheus', [...flags, ...more], { stdio: ['ignore', 'ignore', 'pipe'] });
    track(this.#child);
    this.#child.on('error', (error) => (this.#log += error.message));
    this.#child.stderr?.on('data', (data) => (this.#log += data));
  }

  /** Resolves when every target has been scraped once, successfully or not, and the rules are loaded. */
  static async start({ targets, caFile }: PrometheusOptions): Promise<Prometheus> {
    const folder = temporaryFolder('prometheus');
    const tls = caFile === undefined ? {} : { scheme: 'https', tls_config: { ca_file: caFile } };
    const config = {
      global: { scrape_interval: '1s', evaluation_interval: '1s' },
      rule_files: ['*.rules.yml'],
      scrape_configs: [{ job_name: JOB, static_configs: [{ targets }], ...tls }],
    };
    writeFileSync(join(folder, 'prometheus.yml'), stringify(config));
    const [port] = await freePorts(1);
    const prometheus = new Prometheus(folder, `127.0.0.1:${port}`);
    try {
      const hasScraped = async () => (await prometheus.query('up').catch(() => [])).length === targets.length;
      await until('the first scrapes', hasScraped, 30_000, 200);
      await prometheus.#loadRules();
      return prometheus;
    } catch (cause) {
      await prometheus.close();
      throw new Error(`Prometheus did not start:\n${prometheus.#log}`, { cause });
    }
  }

  /** Prometheus takes seconds to discover its targets, which the shortened rules would report as an outage. */
  async #loadRules(): Promise<void> {
    for (const [i, file] of RULE_FILES.entries())
      writeFileSync(join(this.#folder, `${i}.rules.yml`), scaled(readFileSync(file, 'utf8')));
    this.#child.kill('SIGHUP');
    await until('the rules', async () => (await this.#get<{ groups: unknown[] }>('rules')).groups.length > 0);
  }

  /** Evaluates an expression that yields an instant vector. */
  async query(expression: string): Promise<Sample[]> {
    type Data = { result: { metric: Record<string, string>; value: [number, string] }[] };
    const { result } = await this.#get<Data>(`query?${new URLSearchParams({ query: expression })}`);
    return result.map(({ metric, value }) => ({ labels: metric, value: Number(value[1]) }));
  }

  /** The alerts that are pending or firing now. */
  async alerts(): Promise<Alert[]> {
    const { alerts } = await this.#get<{ alerts: Omit<Alert, 'name'>[] }>('alerts');
    return alerts.map(({ labels, state }) => ({ name: labels['alertname'] ?? '', state, labels }));
  }

  /** Waits until an alert fires, and returns its firing instances. */
  untilFiring(name: string, timeoutMs = 60_000): Promise<Alert[]> {
    const probe = async () => {
      const firing = (await this.alerts()).filter((alert) => alert.name === name && alert.state === 'firing');
      return firing.length > 0 && firing;
    };
    return until(`${name} to fire`, probe, timeoutMs, 250);
  }

  /** The names of the alerts that have fired at any time since the start, sorted. */
  async everFired(): Promise<string[]> {
    const samples = await this.query('count by (alertname) (count_over_time(ALERTS{alertstate="firing"}[1d]))');
    return samples.map(({ labels }) => labels['alertname'] ?? '').sort();
  }

  /** The errors of the last evaluation of each rule. */
  async ruleErrors(): Promise<string[]> {
    const { groups } = await this.#get<{ groups: { rules: { name: string; lastError?: string }[] }[] }>('rules');
    return groups.flatMap(({ rules }) =>
      rules.flatMap(({ name, lastError }) => (lastError ? [`${name}: ${lastError}`] : [])),
    );
  }

  async close(): Promise<void> {
    if (this.#child.kill('SIGKILL')) await once(this.#child, 'exit');
    removeFolder(this.#folder);
  }

  async #get<Data>(path: string): Promise<Data> {
    const response = await fetch(`${this.url}/api/v1/${path}`);
    if (!response.ok) throw new Error(`${decodeURIComponent(path)}: ${await response.text()}`);
    return ((await response.json()) as { data: Data }).data;
  }
}
