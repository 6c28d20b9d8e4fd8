// Writes keys throughout a scenario, each key once, and reads them back from every member.

import { once } from 'node:events';
import http, { type IncomingMessage } from 'node:http';
import https from 'node:https';
import { text } from 'node:stream/consumers';
import { KVService } from '../../proto/gen/rpc.js';
import type { Member } from '../support/harness/member.js';
import { sleep } from '../support/harness/wait.js';
import type { Deployment } from './deployment.js';
import { retry } from './retry.js';
import type { View } from './safety.js';

const REQUEST_MS = 2_000;
const ALL_KEYS = { key: Buffer.from('key-'), rangeEnd: Buffer.from('key.') };

/** All workloads share it, because a restored cluster has the keys of another. */
let keyCount = 0;

export interface Pace {
  readonly writers: number;
  /** Pause between two writes of one writer. */
  readonly pauseMs: number;
}

export class Workload {
  /** The revision of every acknowledged key. */
  readonly acknowledged = new Map<string, number>();
  readonly #deployment: Deployment;
  #writers: Promise<void>[] = [];
  #isWriting = false;

  constructor(deployment: Deployment) {
    this.#deployment = deployment;
  }

  start({ writers, pauseMs }: Pace): void {
    this.#isWriting = true;
    this.#writers = Array.from({ length: writers }, async (_, writer) => {
      for (let next = writer; this.#isWriting; next++) {
        // A failed write may or may not take effect; both outcomes are valid.
        await Promise.allSettled(this.targets(this.#deployment.running, next).map((member) => this.put(member)));
        await sleep(pauseMs);
      }
    });
  }

  /** The members through which a writer writes in one round. */
  protected targets(running: readonly Member[], round: number): readonly Member[] {
    return running.filter((_, i) => i === round % running.length);
  }

  /** Replaces the writes that every member must have. */
  require(writes: ReadonlyMap<string, number>): void {
    this.acknowledged.clear();
    for (const [key, revision] of writes) this.acknowledged.set(key, revision);
  }

  async stop(): Promise<void> {
    this.#isWriting = false;
    await Promise.all(this.#writers);
  }

  /** Writes a new key through `member`. */
  async put(member: Member): Promise<void> {
    const [key, revision] = await this.putUnrecorded(member);
    this.acknowledged.set(key, revision);
  }

  /** Like `put`, for a member that may belong to another cluster: the key is not expected to survive. */
  async putUnrecorded(member: Member): Promise<[key: string, revision: number]> {
    // A key without a slash is hashed as a whole, so these keys spread over all partitions.
    const key = `key-${keyCount++}`;
    return [key, await this.send(member, key)];
  }

  /** Resolves to the revision of the write. */
  protected async send(member: Member, key: string): Promise<number> {
    const request = { key: Buffer.from(key), value: Buffer.from(key) };
    const { header } = await this.#deployment.caller(member).unary(KVService.put, request, REQUEST_MS);
    return header?.revision ?? 0;
  }

  /** A linearizable read of all keys. */
  async read(member: Member): Promise<View> {
    const required = new Map(this.acknowledged);
    const { header, kvs } = await this.#deployment.caller(member).unary(KVService.range, ALL_KEYS, REQUEST_MS);
    const keys = new Map(kvs.map(({ key, modRevision }) => [Buffer.from(key).toString(), modRevision]));
    return { member: member.name, revision: header?.revision ?? 0, keys, required };
  }

  /** Waits until the member accepts a write, serves a read and reports itself healthy. */
  awaitService(member: Member): Promise<View> {
    return retry(`using ${member.name}`, async () => {
      await this.put(member);
      await this.#checkHealth(member);
      return this.read(member);
    });
  }

  async #checkHealth({ host, options }: Member): Promise<void> {
    const { clientTls } = this.#deployment;
    const target = { host, port: options.clientPort, path: '/health', signal: AbortSignal.timeout(REQUEST_MS) };
    const request = clientTls === undefined ? http.get(target) : https.get({ ...target, ...clientTls });
    // An error after the response has begun also fails the read of its body.
    request.on('error', () => {});
    const [response] = (await once(request, 'response')) as [IncomingMessage];
    const body = await text(response);
    if (response.statusCode !== 200) throw new Error(`/health returned ${body}`);
  }
}
