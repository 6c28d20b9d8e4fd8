import { describe, expect, it } from 'vitest';
import { SimRandom } from '../../../jepsen-lite/runtime/random.js';
import { KeyValue } from '../../../proto/gen/kv.js';
import { block, H2Caller } from '../../../test/support/fakes/h2-caller.js';
import { seeds } from '../../../test/support/seeds.js';
import type { RpcMethod } from '../../rpc/handlers.js';
import { Flag, FRAME_BYTES_MAX, FrameType, frame, WINDOW_DEFAULT } from '../http2/frames.js';
import { BANDWIDTH_PING, PingAcks } from './ping-acks.js';

describe('the acknowledgement of a bandwidth PING', () => {
  const ping = (payload = BANDWIDTH_PING): Buffer => frame(FrameType.ping, 0, 0, payload);
  const head = block([
    [':method', 'POST'],
    [':scheme', 'http'],
    [':path', '/t.S/Get'],
    ['content-type', 'application/grpc'],
  ]);
  const call = (id: number): Buffer[] => [
    frame(FrameType.headers, Flag.endHeaders, id, head),
    frame(FrameType.data, Flag.endStream, id, Buffer.alloc(5)),
  ];

  /** Returns a connection with one unacknowledged PING. */
  async function delayed(responseBytes: number): Promise<H2Caller> {
    const handler = () => ({ value: Buffer.alloc(responseBytes) });
    const method: RpcMethod = { kind: 'unary', path: '/t.S/Get', request: KeyValue, response: KeyValue, handler };
    const caller = new H2Caller([method]).begin(...Array.from({ length: 11 }, () => ping()));
    expect(await caller.heard()).toHaveLength(10);
    caller.frames.length = 0;
    return caller;
  }

  it('shares the write of a small response after two seconds', async () => {
    const caller = await delayed(100);
    expect(
      await caller
        .checkAt(1_999)
        .send(...call(1))
        .heard(),
    ).not.toContain('ping 0');
    expect(await caller.checkAt(2_000).heard()).not.toContain('ping 0');
    expect(await caller.send(...call(3)).heard()).toContain('ping 0');
  });

  it('is sent once on an idle connection, after three seconds', async () => {
    const caller = await delayed(100);
    expect(await caller.checkAt(2_999).heard()).toEqual([]);
    expect(await caller.checkAt(3_000).heard()).toEqual(['ping 0']);
    expect(await caller.checkAt(9_000).heard()).toEqual(['ping 0']);
  });

  it('does not delay that of a keep-alive', async () => {
    const caller = await delayed(100);
    await caller.send(ping(Buffer.alloc(8))).heard();
    expect(caller.frames.map(({ payload }) => payload)).toEqual([BANDWIDTH_PING, Buffer.alloc(8)]);
  });

  it('precedes a large response, and is not delayed after it', async () => {
    const caller = await delayed(20_000);
    const heard = await caller.send(...call(1), ping(), ping()).heard();
    expect(heard).toEqual(['headers 1', 'ping 0', 'data 1', 'data 1', 'headers 1', 'ping 0', 'ping 0']);
  });
});

/** A model of a link and of grpc-go's flow control, in steps of a millisecond. */
class ModelConnection {
  pings = 0;
  window = WINDOW_DEFAULT;
  #nowMs = 0;
  #linkFreeMs = 0;
  #credit = WINDOW_DEFAULT;
  #unreceived = 0;
  #sample: { readonly sinceMs: number; bytes: number } | undefined;
  #roundTripMs = 0;
  #bandwidthMax = 0;
  readonly #due = new Map<number, (() => void)[]>();
  readonly #acks = new PingAcks({ frame: () => this.#toClient(0, () => this.#acknowledged()) });
  readonly #link: { readonly delayMs: number; readonly bytesPerMs: number };
  readonly #payload: Buffer;

  constructor(link: { readonly delayMs: number; readonly bytesPerMs: number }, payload: Buffer) {
    this.#link = link;
    this.#payload = payload;
  }

  /** Returns the time until the client has the response. */
  respond(bytes: number): number {
    const startMs = this.#nowMs;
    this.#unreceived = bytes;
    for (let left = bytes; this.#unreceived > 0; this.wait(1)) {
      while (left > 0 && this.#credit > 0) {
        const size = Math.min(left, this.#credit, FRAME_BYTES_MAX);
        this.#acks.sending(size);
        this.#toClient(size, () => this.#received(size));
        this.#credit -= size;
        left -= size;
      }
    }
    return this.#nowMs - startMs;
  }

  wait(ms: number): void {
    for (let i = 0; i < ms; i++) {
      this.#acks.check(++this.#nowMs);
      for (const run of this.#due.get(this.#nowMs) ?? []) run();
    }
  }

  #send(atMs: number, arrive: () => void): void {
    const dueMs = Math.floor(atMs) + this.#link.delayMs;
    this.#due.set(dueMs, [...(this.#due.get(dueMs) ?? []), arrive]);
  }

  #toClient(bytes: number, arrive: () => void): void {
    this.#linkFreeMs = Math.max(this.#linkFreeMs, this.#nowMs) + bytes / this.#link.bytesPerMs;
    this.#send(this.#linkFreeMs, arrive);
  }

  #grant(bytes: number): void {
    this.#send(this.#nowMs, () => {
      this.#credit += bytes;
    });
  }

  #received(bytes: number): void {
    this.#unreceived -= bytes;
    this.#grant(bytes);
    if (this.#sample === undefined) {
      this.#sample = { sinceMs: this.#nowMs, bytes };
      this.pings++;
      this.#send(this.#nowMs, () => this.#acks.received(this.#payload, this.#nowMs));
    } else this.#sample.bytes += bytes;
  }

  #acknowledged(): void {
    if (this.#sample === undefined) throw new Error('no PING is outstanding');
    const { sinceMs, bytes } = this.#sample;
    this.#sample = undefined;
    this.#roundTripMs += (this.#nowMs - sinceMs - this.#roundTripMs) * (this.pings < 10 ? 1 / this.pings : 0.9);
    if (bytes / this.#roundTripMs < this.#bandwidthMax) return;
    this.#bandwidthMax = bytes / this.#roundTripMs;
    if (bytes < 0.66 * this.window) return;
    this.#grant(2 * bytes - this.window);
    this.window = 2 * bytes;
  }
}

describe('a model of grpc-go on a slow link', () => {
  it('sends far fewer PINGs for small responses', () => {
    const connection = new ModelConnection({ delayMs: 5, bytesPerMs: 1_000 }, BANDWIDTH_PING);
    for (let i = 0; i < 1_000; i++) connection.respond(300);
    expect(connection.pings).toBeLessThan(30);
  });

  it('receives a large response as soon as with prompt acknowledgements, whatever came before', () => {
    for (const seed of seeds(100, { first: 0 })) {
      const [delayedMs = 0, promptMs = 0] = [BANDWIDTH_PING, Buffer.alloc(8)].map((payload) => {
        const random = new SimRandom(seed);
        const link = { delayMs: 10 + random.below(90), bytesPerMs: 4_000 << random.below(5) };
        const connection = new ModelConnection(link, payload);
        for (let left = random.below(40); left > 0; left--) {
          connection.respond(1 + random.below(random.below(20) === 0 ? 300_000 : 4_000));
          connection.wait(link.delayMs + random.below(random.below(4) === 0 ? 4_000 : 20));
        }
        return connection.respond(4_000_000);
      });
      expect(delayedMs, `seed ${seed}`).toBeLessThanOrEqual(1.05 * promptMs);
    }
  });
});
