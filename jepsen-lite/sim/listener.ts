// The client listener of a simulated node: serves its RPC methods over simulated streams. It charges calls to the
// member's memory budget as src/net/listener/grpc-call.ts does, except that a message is sent and received in one step.

import type { ResponseHeader } from '../../proto/gen/rpc.js';
import { Code, errors, RpcError, statusOfError } from '../../src/errors.js';
import { limits } from '../../src/limits.js';
import { CallRecord } from '../../src/rpc/call-record.js';
import {
  type CallContext,
  type ClientStream,
  encodeRpcResponse,
  type RpcListener,
  type RpcListenerOptions,
  type RpcMethod,
  type ServerStream,
} from '../../src/rpc/handlers.js';
import { defaultBudgetBytes, isMemoryRefusal, MemoryBudget, type MemoryHold } from '../../src/rpc/memory-budget.js';
import type { Link, Listener, Runtime, Timer } from '../../src/runtime/ports.js';
import { sleep } from '../../src/runtime/sleep.js';
import type { TermCheck } from '../runtime/reported-terms.js';
import { machineOf } from '../runtime/sim-node.js';
import { decodeFrame, encodeFrame, Kind, type RpcFrame, splitMetadata } from './rpc-frames.js';

const CLOSE_POLL_MS = 5;
const FIRST_FIELD_TAG = 0x0a;

export interface SimListener extends RpcListener {
  readonly budget: MemoryBudget;
  hasCalls(): boolean;
}

/** What the calls of one connection share. */
interface Origin {
  readonly runtime: Runtime;
  readonly budget: MemoryBudget;
  /** A link has no address, so each connection counts as a host with its own memory account. */
  readonly peer: string;
}

/** For `startNode`: creates a listener on the simulated network of `runtime`. */
export function simListener(runtime: Runtime): (options: RpcListenerOptions) => Promise<SimListener> {
  return async (options) => {
    const methods = new Map(options.methods.map((m) => [m.path, m]));
    const connections = new Set<Connection>();
    const { budget = new MemoryBudget(defaultBudgetBytes(undefined), runtime.timers) } = options;
    let accepted = 0;
    const accept = (link: Link): void => {
      const origin = { runtime, budget, peer: `client${++accepted}:1` };
      const connection = new Connection(link, methods, origin, () => connections.delete(connection));
      connections.add(connection);
    };
    let isClosed = false;
    let listening: Promise<Listener[]> = Promise.resolve([]);
    const listen = (): void => {
      if (!isClosed) listening = Promise.all(options.listen.map((a) => runtime.network.listen(a, accept)));
    };
    // The real listener holds early connections without serving them, which to a client is the same as not listening.
    if (options.grpcAfter === undefined) listen();
    else void options.grpcAfter.then(listen);
    await listening;
    return {
      addresses: [...options.listen],
      budget,
      hasCalls: () => [...connections].some((c) => c.hasCalls),
      close: async (graceMs) => {
        isClosed = true;
        await Promise.all((await listening).map((l) => l.close()));
        for (const connection of connections) connection.drain();
        const deadline = runtime.clock.monotonicMs() + graceMs;
        while (runtime.clock.monotonicMs() < deadline && [...connections].some((c) => c.isBusy)) {
          for (const connection of [...connections]) if (!connection.isBusy) connection.close();
          await sleep(runtime.timers, CLOSE_POLL_MS);
        }
        for (const connection of [...connections]) connection.close();
      },
    };
  };
}

class Connection {
  readonly #link: Link;
  readonly #methods: ReadonlyMap<string, RpcMethod>;
  readonly #origin: Origin;
  readonly #calls = new Map<number, ServedCall>();

  constructor(link: Link, methods: ReadonlyMap<string, RpcMethod>, origin: Origin, onClose: () => void) {
    this.#link = link;
    this.#methods = methods;
    this.#origin = origin;
    link.onFrame((bytes) => this.#receive(decodeFrame(bytes)));
    link.onDrain(() => {
      for (const call of [...this.#calls.values()]) call.drained();
    });
    link.onClose(() => {
      onClose();
      for (const call of [...this.#calls.values()]) call.cancel();
    });
  }

  get hasCalls(): boolean {
    return this.#calls.size > 0;
  }

  /** Whether any call is in flight that will finish by itself. */
  get isBusy(): boolean {
    return [...this.#calls.values()].some((call) => call.endsByItself);
  }

  /** Lets the streams that support draining finish. */
  drain(): void {
    for (const call of [...this.#calls.values()]) call.drain();
  }

  /** As in the real listener, a server-side close does not count as a cancellation by the callers. */
  close(): void {
    for (const call of [...this.#calls.values()]) call.cancel(false);
    this.#link.close();
  }

  #receive(frame: RpcFrame): void {
    // Call 0 is a ping.
    if (frame.call === 0) this.#link.send(encodeFrame(Kind.message, 0));
    else if (frame.kind === Kind.unary || frame.kind === Kind.stream) this.#begin(frame);
    else this.#calls.get(frame.call)?.receive(frame);
  }

  #begin(frame: RpcFrame): void {
    const [path] = splitMetadata(frame.text);
    const method = this.#methods.get(path);
    const send = (bytes: Uint8Array): boolean => this.#link.send(bytes);
    if (method === undefined) {
      send(encodeFrame(Kind.error, frame.call, `unknown method ${path}`, Code.unimplemented));
      return;
    }
    const call = new ServedCall(method, frame, this.#origin, send, () => this.#calls.delete(frame.call));
    this.#calls.set(frame.call, call);
    call.start();
  }
}

/** Decodes only the first field of a response. Responses that have a header begin with it. */
function headerOf({ response }: RpcMethod, bytes: Uint8Array): ResponseHeader | undefined {
  const [tag, length = 0] = bytes;
  if (tag !== FIRST_FIELD_TAG || length >= 0x80) return undefined;
  return (response.decode(bytes.subarray(0, 2 + length)) as { header?: ResponseHeader }).header;
}

class ServedCall implements CallContext, ServerStream<unknown>, ClientStream<unknown> {
  readonly raw: Uint8Array;
  readonly peer: string;
  readonly memory: MemoryHold;
  readonly commonName = undefined;
  readonly metadata: ReadonlyMap<string, string>;
  /** Only traced calls have one, because the observers of requests make a simulation slower. */
  readonly record: CallRecord | undefined;
  readonly #method: RpcMethod;
  readonly #frame: RpcFrame;
  readonly #deadlineMs: number;
  readonly #runtime: Runtime;
  readonly #send: (bytes: Uint8Array) => boolean;
  readonly #onEnd: () => void;
  readonly #checkTerm: TermCheck | undefined;
  #ended = false;
  /** Undefined unless the call was cancelled. */
  #isCancelledByCaller: boolean | undefined;
  #cancels: ((byCaller: boolean) => void)[] = [];
  /** True while the client has paused the stream. */
  #held = false;
  #onDrain: (() => void) | undefined;
  #onMessage: ((message: unknown) => void) | undefined;
  #onHalfClose: (() => void) | undefined;
  #inbox: RpcFrame[] = [];
  #paused = false;
  #waitsForMemory = false;
  #deadline: Timer | undefined;

  constructor(
    method: RpcMethod,
    frame: RpcFrame,
    { runtime, budget, peer }: Origin,
    send: (bytes: Uint8Array) => boolean,
    onEnd: () => void,
  ) {
    this.#method = method;
    this.#frame = frame;
    this.#runtime = runtime;
    this.#send = send;
    this.#onEnd = onEnd;
    this.#checkTerm = machineOf(runtime)?.disk.reportedTerms.begin(method.path);
    this.raw = frame.body;
    this.peer = peer;
    const needsLeader = frame.kind === Kind.stream && frame.number === 1;
    const [, given] = splitMetadata(frame.text);
    this.metadata = needsLeader ? new Map([...given, ['hasleader', 'true']]) : given;
    if (method.kind === 'unary' && given.has('traceparent'))
      this.record = new CallRecord(method, this, runtime.clock.monotonicMs());
    this.#deadlineMs = frame.kind === Kind.unary ? runtime.clock.monotonicMs() + frame.number : Number.NaN;
    this.memory = method.gate?.open(this) ?? budget.forAddress(peer);
  }

  get deadlineMs(): number | undefined {
    return Number.isNaN(this.#deadlineMs) ? undefined : this.#deadlineMs - this.#runtime.clock.monotonicMs();
  }

  get endsByItself(): boolean {
    return this.#method.kind === 'unary' || this.#drains;
  }

  get #drains(): boolean {
    return this.#method.kind === 'bidi' && this.#method.drains === true;
  }

  /** Ignores further client messages and signals a half-close, if the method supports draining. */
  drain(): void {
    if (!this.#drains) return;
    this.#onMessage = undefined;
    this.#onHalfClose?.();
  }

  onCancel(fn: (byCaller: boolean) => void): void {
    if (this.#isCancelledByCaller === undefined) this.#cancels.push(fn);
    else fn(this.#isCancelledByCaller);
  }

  start(): void {
    const method = this.#method;
    if (!this.memory.take(method.kind === 'unary' ? limits.callOverheadBytes : limits.streamOverheadBytes))
      this.#refuse(this.memory.budget.refusal());
    else if (method.kind === 'bidi') this.#guard(() => method.handler(this, this, this));
    else if (method.kind === 'unary') {
      if (!Number.isNaN(this.#deadlineMs)) {
        const expire = (): void => this.#refuse(new RpcError(Code.deadlineExceeded, 'Deadline exceeded'));
        this.#deadline = this.#runtime.timers.after(this.#frame.number, expire);
      }
      this.#charge(this.raw, () => this.#runUnary(method));
    }
  }

  /** Calls `use` when a message and its decoded form have been granted their `bytes`. Later messages wait until then. */
  #charge(raw: Uint8Array, use: (bytes: number) => void): void {
    try {
      if (!this.memory.take(raw.length)) throw this.memory.budget.refusal();
      const decodedBytes = this.#method.gate?.measure(this, raw) ?? 0;
      const granted = decodedBytes === 0 ? undefined : this.memory.grow(decodedBytes);
      const run = (): void => this.#guard(() => use(raw.length + decodedBytes));
      if (granted === undefined) return run();
      this.#waitsForMemory = true;
      const resume = (): void => {
        this.#waitsForMemory = false;
        if (!this.#ended) run();
        this.#deliver();
      };
      granted.then(resume, (error: unknown) => this.#refuse(error));
    } catch (error) {
      this.#refuse(error);
    }
  }

  /** Ends the call from the listener's side. The handler sees a cancellation. */
  #refuse(error: unknown): void {
    if (this.#ended) return;
    this.fail(error);
    this.#runCancels(false);
  }

  #guard(fn: () => void): void {
    try {
      fn();
    } catch (error) {
      this.fail(error);
    }
  }

  #runUnary(method: Extract<RpcMethod, { kind: 'unary' }>): void {
    const respond = (result: unknown): void => {
      // Encoding releases a long message, even if nobody waits for it.
      const bytes = encodeRpcResponse(method, result);
      if (this.#ended) return;
      this.#checkHeader(bytes);
      this.#finish(Code.ok, bytes.length);
      this.#send(encodeFrame(Kind.end, this.#frame.call, '', 0, bytes));
    };
    const result = method.handler(method.request.decode(this.raw), this);
    if (!(result instanceof Promise)) return respond(result);
    this.memory.retain();
    void result.then(respond, (error) => this.fail(error)).then(() => this.memory.release());
  }

  receive(frame: RpcFrame): void {
    if (this.#ended) return;
    if (frame.kind === Kind.cancel) return this.cancel();
    if (frame.kind === Kind.pause) this.#held = true;
    else if (frame.kind === Kind.resume) {
      this.#held = false;
      this.drained();
    } else {
      this.#inbox.push(frame);
      this.#deliver();
    }
  }

  #deliver(): void {
    while (!this.#paused && !this.#waitsForMemory && !this.#ended) {
      const frame = this.#inbox.shift();
      if (frame === undefined) return;
      if (frame.kind === Kind.halfClose) this.#guard(() => this.#onHalfClose?.());
      else this.#charge(frame.body, (bytes) => this.#handle(frame.body, bytes));
    }
  }

  #handle(raw: Uint8Array, chargedBytes: number): void {
    const method = this.#method;
    if (method.kind === 'serverStream') return method.handler(method.request.decode(raw), this, this);
    this.#onMessage?.(method.request.decode(raw));
    this.memory.add(-chargedBytes);
  }

  onMessage(fn: (request: unknown) => void): void {
    this.#onMessage = fn;
  }

  onEnd(fn: () => void): void {
    this.#onHalfClose = fn;
  }

  pause(): void {
    this.#paused = true;
  }

  resume(): void {
    this.#paused = false;
    this.#deliver();
  }

  send(response: unknown): boolean {
    if (this.#ended) return true;
    const bytes = encodeRpcResponse(this.#method, response);
    this.#checkHeader(bytes);
    return this.#send(encodeFrame(Kind.message, this.#frame.call, '', 0, bytes)) && !this.#held;
  }

  /** Fails the whole simulation, because an error here would only end the call. */
  #checkHeader(response: Uint8Array): void {
    const anomaly = this.#checkTerm?.(headerOf(this.#method, response));
    if (anomaly === undefined) return;
    this.#runtime.timers.defer(() => {
      throw new Error(anomaly);
    });
  }

  onDrain(fn: () => void): void {
    this.#onDrain = fn;
  }

  drained(): void {
    if (!this.#ended && !this.#held) this.#onDrain?.();
  }

  end(): void {
    if (this.#ended) return;
    this.#finish();
    this.#send(encodeFrame(Kind.end, this.#frame.call));
  }

  fail(cause: unknown): void {
    if (this.#ended) return;
    const error = this.#method.kind === 'bidi' && isMemoryRefusal(cause) ? errors.streamOutOfMemory() : cause;
    const { code, retryAfterMs } = statusOfError(error);
    this.#finish(code);
    const text = error instanceof Error ? error.message : String(error);
    this.#send(encodeFrame(Kind.error, this.#frame.call, text, code, Buffer.from(`${retryAfterMs ?? ''}`)));
  }

  /** `byCaller` is true if the client cancelled the call or disconnected. */
  cancel(byCaller = true): void {
    if (this.#ended) return;
    this.#finish(Code.canceled);
    this.#runCancels(byCaller);
  }

  #runCancels(byCaller: boolean): void {
    this.#isCancelledByCaller = byCaller;
    const cancels = this.#cancels;
    this.#cancels = [];
    for (const fn of cancels) fn(byCaller);
  }

  #finish(code: number = Code.ok, responseBytes = 0): void {
    this.#ended = true;
    this.record?.handled(code, this.#runtime.clock.monotonicMs(), this.raw.length, responseBytes);
    this.record?.complete(this.record.handledMs);
    this.#deadline?.cancel();
    this.memory.close();
    this.#onEnd();
  }
}
