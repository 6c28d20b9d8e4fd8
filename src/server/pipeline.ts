// hexkeep.v1.Pipeline: batches many unary calls into the messages of one stream.

import { unpooled } from '../../proto/buffers.js';
import {
  PipelinedAnswer,
  type PipelinedAnswerInit,
  type PipelinedCall,
  type PipelineRequest,
  type PipelineResponseInit,
  PipelineService,
} from '../../proto/gen/hexkeep.js';
import { Writer } from '../../proto/wire.js';
import { Code, errors, statusOfError, truncated } from '../errors.js';
import { limits } from '../limits.js';
import { CallRecord } from '../rpc/call-record.js';
import {
  type CallContext,
  type CallObserver,
  type ClientStream,
  decodeRequest,
  encodeRpcResponse,
  LongMessage,
  type RpcMethod,
  type ServerStream,
} from '../rpc/handlers.js';
import type { MemoryHold } from '../rpc/memory-budget.js';
import type { Runtime, Timer } from '../runtime/ports.js';
import { isPromise } from '../value-kinds.js';

type UnaryMethod = Extract<RpcMethod, { kind: 'unary' }>;

/** Serves the unary methods among `methods`. `observer` is notified of each call as if it were a separate RPC. */
export function createPipelineMethod(
  methods: readonly RpcMethod[],
  runtime: Pick<Runtime, 'clock' | 'timers'>,
  observer?: CallObserver,
): RpcMethod {
  const served = new Map(methods.filter((method) => method.kind === 'unary').map((method) => [method.path, method]));
  const shared: Shared = { served, runtime, observer };
  return {
    kind: 'bidi',
    ...PipelineService.run,
    drains: true,
    handler: (input: ClientStream<PipelineRequest>, out: ServerStream<PipelineResponseInit>, context) => {
      new Pipeline(shared, input, out, context);
    },
  };
}

interface Shared {
  readonly served: ReadonlyMap<string, UnaryMethod>;
  readonly runtime: Pick<Runtime, 'clock' | 'timers'>;
  readonly observer: CallObserver | undefined;
}

/**
 * One pipeline stream. Invariant: every call that was started and not cancelled gets a response before the stream ends.
 */
class Pipeline {
  readonly #shared: Shared;
  readonly #input: ClientStream<PipelineRequest>;
  readonly #out: ServerStream<PipelineResponseInit>;
  readonly #context: CallContext;
  readonly #open = new Map<number, OpenCall>();
  #batch: PipelinedAnswerInit[] = [];
  #batchBytes = 0;
  /**
   * Memory held for large responses that are waiting in the next batch, and for responses still in the transport's
   * buffers.
   */
  readonly #batchHolds: MemoryHold[] = [];
  readonly #unsentHolds: MemoryHold[] = [];
  /** Calls whose responses are in the next batch. */
  #batchRecords: CallRecord[] = [];
  /** Calls whose large responses are still in the transport's buffers. Their memory is charged until then. */
  readonly #unsentRecords: CallRecord[] = [];
  /** A call is waiting for memory, which also blocks the calls after it. */
  #awaitsMemory = false;
  #isFlushScheduled = false;
  /** The output has backpressure: the client reads responses more slowly than it sends requests. */
  #isCongested = false;
  #isPaused = false;
  /**
   * Messages with calls not yet started, the index of the next call in the first message, and the most recently named
   * method.
   */
  readonly #inbox: { readonly message: PipelineRequest; readonly receivedMs: number }[] = [];
  #next = 0;
  #method = '';
  /** Approximate time since which this pipeline has been starting calls without yielding to the event loop. */
  #busySinceMs: number | undefined;
  /** The pipeline is paused until the next event-loop tick, so that other work can run. */
  #isYielding = false;
  /** The client has half-closed the stream, so no more calls will arrive. */
  #hasInputEnded = false;
  #isOver = false;
  #expiry: Timer | undefined;

  constructor(
    shared: Shared,
    input: ClientStream<PipelineRequest>,
    out: ServerStream<PipelineResponseInit>,
    context: CallContext,
  ) {
    this.#shared = shared;
    this.#input = input;
    this.#out = out;
    this.#context = context;
    context.onCancel((byCaller) => this.#cancelAll(byCaller));
    out.onDrain(() => {
      this.#isCongested = false;
      releaseAll(this.#unsentHolds);
      this.#complete(this.#unsentRecords.splice(0));
      this.#pace();
    });
    input.onMessage((message) => {
      this.#inbox.push({ message, receivedMs: shared.runtime.clock.monotonicMs() });
      this.#pace();
    });
    input.onEnd(() => {
      this.#hasInputEnded = true;
      this.#endIfDone();
    });
  }

  /**
   * Starts the next call. A message may hold 100,000 calls, so they are started one by one, subject to the time slice
   * and the limit on open calls.
   */
  #startNextCall(): void {
    const first = this.#inbox[0];
    if (first === undefined) return;
    const { message, receivedMs } = first;
    const { clock } = this.#shared.runtime;
    this.#busySinceMs ??= clock.monotonicMs();
    const call = message.calls[this.#next++];
    if (call === undefined) {
      this.#inbox.shift();
      this.#next = 0;
      this.#method = '';
      for (const number of message.cancelled) this.#open.get(number)?.end(true);
    } else if (this.#open.has(call.number)) {
      this.#out.fail(errors.duplicatePipelineNumber());
      this.#cancelAll(false);
    } else {
      if (call.method !== '') this.#method = call.method;
      this.#begin(this.#method, call, receivedMs);
    }
    // Reading the clock is a noticeable part of a call's cost, so check only every 16th call.
    if (this.#next % 16 === 0 && clock.monotonicMs() - this.#busySinceMs > limits.pipelineYieldMs) this.#yield();
  }

  #yield(): void {
    if (this.#isYielding) return;
    this.#isYielding = true;
    this.#shared.runtime.timers.defer(() => {
      this.#isYielding = false;
      this.#busySinceMs = undefined;
      this.#pace();
    });
  }

  #begin(path: string, { number, request, timeoutMs, metadata }: PipelinedCall, receivedMs: number): void {
    const { served, runtime, observer } = this.#shared;
    const method = served.get(path);
    if (method === undefined) {
      this.#respond({
        number,
        code: Code.unimplemented,
        error: truncated(`${path} is not a unary method of this server`),
      });
      return;
    }
    observer?.started(method);
    const endsAtMs = timeoutMs === 0 ? undefined : runtime.clock.monotonicMs() + timeoutMs;
    const call = new OpenCall(request, metadata, this.#context, runtime.clock, endsAtMs, (code) => {
      this.#open.delete(number);
      observer?.finished(method, code);
      record.handled(code, runtime.clock.monotonicMs(), call.raw.length, 0);
      record.complete(record.handledMs);
    });
    const record = new CallRecord(method, call, receivedMs);
    call.record = record;
    const memory = method.gate?.open(call);
    call.memory = memory;
    this.#open.set(number, call);
    if (endsAtMs !== undefined) this.#expiry ??= runtime.timers.every(limits.pipelineExpireMs, () => this.#expire());
    const finish = (code: Code, answer: PipelinedAnswerInit | LongMessage): void => {
      if (this.#open.get(number) === call) {
        this.#open.delete(number);
        observer?.finished(method, code);
        const bytes = answer instanceof LongMessage ? answer.bytes : (answer.response?.length ?? 0);
        record.handled(code, runtime.clock.monotonicMs(), call.raw.length, bytes);
        if (answer instanceof LongMessage) this.#respondLarge(number, answer, memory, record);
        else this.#respond(answer, memory, record);
        memory?.close();
      }
      memory?.release();
    };
    memory?.retain();
    const succeed = (result: unknown): void => {
      finish(Code.ok, result instanceof LongMessage ? result : { number, response: encodeRpcResponse(method, result) });
      if (result instanceof LongMessage) result.release();
    };
    const fail = (error: unknown): void => {
      const { code, message, retryAfterMs = 0 } = statusOfError(error);
      finish(code, { number, code, error: message, retryAfterMs });
    };
    const run = (): void => {
      const result = method.handler(decodeRequest(method, call.raw), call);
      if (isPromise(result)) result.then(succeed).catch(fail);
      else succeed(result);
    };
    try {
      const granted = this.#charge(method, call, metadata);
      if (granted === undefined) return run();
      this.#awaitsMemory = true;
      void granted
        .then(run)
        .catch(fail)
        .finally(() => {
          this.#awaitsMemory = false;
          this.#pace();
        });
    } catch (error) {
      fail(error);
    }
  }

  /** Reserves memory for a call. Returns undefined if it is granted at once, and otherwise a promise to wait for. */
  #charge(
    { gate, isBulk }: UnaryMethod,
    call: OpenCall,
    metadata: PipelinedCall['metadata'],
  ): Promise<void> | undefined {
    if (gate === undefined) return undefined;
    // Copy the request, so that a long-running call does not keep the whole batch's buffer alive.
    if (isBulk !== true) call.raw = unpooled(call.raw);
    let bytes = limits.callOverheadBytes + call.raw.length + gate.measure(call, call.raw);
    for (const { name, value } of metadata) bytes += METADATA_ENTRY_BYTES + name.length + value.length;
    return call.memory?.reserve(bytes);
  }

  /** Queues a response. Responses that become ready in the same event-loop tick are sent in one message. */
  #respond(answer: PipelinedAnswerInit, memory?: MemoryHold, record?: CallRecord): void {
    const bytes = answer.response?.length ?? 0;
    if (this.#batchBytes > 0 && this.#batchBytes + bytes > limits.pipelineMessageBytes) this.#flush();
    this.#batch.push(answer);
    if (record !== undefined) this.#batchRecords.push(record);
    this.#batchBytes += bytes;
    if (memory !== undefined && bytes > limits.largeMessageBytes) {
      memory.add(Math.max(0, bytes - memory.bytes));
      memory.retain();
      this.#batchHolds.push(memory);
    }
    if (this.#isFlushScheduled) return;
    this.#isFlushScheduled = true;
    this.#shared.runtime.timers.defer(() => {
      this.#isFlushScheduled = false;
      this.#busySinceMs = undefined;
      this.#flush();
      this.#pace();
    });
  }

  /** Sends a large response in its own message, copying its pieces only once. */
  #respondLarge(
    number: number,
    { pieces, bytes }: LongMessage,
    memory: MemoryHold | undefined,
    record: CallRecord,
  ): void {
    this.#flush();
    const inner = PipelinedAnswer.encodeTo({ number }, Writer.create()).uint32(RESPONSE_TAG).uint32(bytes).finish();
    const outer = Writer.create()
      .uint32(ANSWERS_TAG)
      .uint32(inner.length + bytes)
      .finish();
    if (!this.#out.send(Buffer.concat([outer, inner, ...pieces]))) this.#isCongested = true;
    if (memory !== undefined && this.#isCongested && !this.#isOver) {
      memory.retain();
      this.#unsentHolds.push(memory);
    }
    this.#sent([record]);
    this.#shared.runtime.timers.defer(() => this.#pace());
  }

  #flush(): void {
    const answers = this.#batch;
    if (answers.length === 0 || this.#isOver) return;
    this.#batch = [];
    this.#batchBytes = 0;
    if (!this.#out.send({ answers })) this.#isCongested = true;
    if (this.#isCongested && !this.#isOver) this.#unsentHolds.push(...this.#batchHolds.splice(0));
    else releaseAll(this.#batchHolds);
    const records = this.#batchRecords;
    this.#batchRecords = [];
    this.#sent(records);
  }

  /** Completes calls whose responses were passed to the transport. Large ones wait until it has sent them. */
  #sent(records: readonly CallRecord[]): void {
    if (!this.#isCongested || this.#isOver) return this.#complete(records);
    const isLarge = ({ responseBytes }: CallRecord): boolean => responseBytes > limits.largeMessageBytes;
    this.#unsentRecords.push(...records.filter(isLarge));
    this.#complete(records.filter((record) => !isLarge(record)));
  }

  #complete(records: readonly CallRecord[]): void {
    const nowMs = this.#shared.runtime.clock.monotonicMs();
    for (const record of records) record.complete(nowMs);
  }

  get #shouldPause(): boolean {
    return this.#isCongested || this.#awaitsMemory || this.#isYielding || this.#open.size >= limits.pipelinedCallsMax;
  }

  #pace(): void {
    while (this.#inbox.length > 0 && !this.#shouldPause && !this.#isOver) this.#startNextCall();
    const pauses = this.#shouldPause;
    if (pauses !== this.#isPaused && !this.#isOver) {
      this.#isPaused = pauses;
      if (pauses) this.#input.pause();
      else this.#input.resume();
    }
    this.#endIfDone();
  }

  #endIfDone(): void {
    if (!this.#hasInputEnded || this.#isOver || this.#open.size > 0) return;
    if (this.#batch.length > 0 || this.#inbox.length > 0) return;
    this.#finish();
    this.#out.end();
  }

  #expire(): void {
    const nowMs = this.#shared.runtime.clock.monotonicMs();
    for (const [number, call] of this.#open) {
      if (call.endsAtMs === undefined || call.endsAtMs > nowMs) continue;
      call.end(false, Code.deadlineExceeded);
      this.#respond({ number, code: Code.deadlineExceeded, error: 'context deadline exceeded' });
    }
    if (this.#open.size > 0) return;
    this.#expiry?.cancel();
    this.#expiry = undefined;
  }

  #cancelAll(byCaller: boolean): void {
    this.#finish();
    for (const call of [...this.#open.values()]) call.end(byCaller);
  }

  #finish(): void {
    this.#isOver = true;
    this.#inbox.length = 0;
    releaseAll(this.#batchHolds);
    releaseAll(this.#unsentHolds);
    this.#complete([...this.#batchRecords.splice(0), ...this.#unsentRecords.splice(0)]);
    this.#expiry?.cancel();
  }
}

/** Protobuf tags of PipelineResponse.answers and PipelinedAnswer.response. */
const ANSWERS_TAG = 0xa;
const RESPONSE_TAG = 0x12;
const METADATA_ENTRY_BYTES = 128;

function releaseAll(holds: MemoryHold[]): void {
  for (const hold of holds.splice(0)) hold.release();
}

class OpenCall implements CallContext {
  raw: Uint8Array;
  memory: MemoryHold | undefined;
  record: CallRecord | undefined;
  readonly peer: string;
  readonly commonName: string | undefined;
  readonly endsAtMs: number | undefined;
  readonly #given: PipelinedCall['metadata'];
  readonly #clock: Runtime['clock'];
  readonly #onEnd: (code: Code) => void;
  #metadata: ReadonlyMap<string, string> | undefined;
  #cancels: ((byCaller: boolean) => void)[] | undefined;
  /** Undefined until the call is cancelled. */
  #cancelledByCaller: boolean | undefined;

  constructor(
    raw: Uint8Array,
    metadata: PipelinedCall['metadata'],
    { peer, commonName }: CallContext,
    clock: Runtime['clock'],
    endsAtMs: number | undefined,
    onEnd: (code: Code) => void,
  ) {
    this.raw = raw;
    this.#given = metadata;
    this.peer = peer;
    this.commonName = commonName;
    this.#clock = clock;
    this.endsAtMs = endsAtMs;
    this.#onEnd = onEnd;
  }

  get metadata(): ReadonlyMap<string, string> {
    this.#metadata ??= new Map(this.#given.map(({ name, value }) => [name, value]));
    return this.#metadata;
  }

  get deadlineMs(): number | undefined {
    return this.endsAtMs === undefined ? undefined : this.endsAtMs - this.#clock.monotonicMs();
  }

  onCancel(fn: (byCaller: boolean) => void): void {
    if (this.#cancelledByCaller !== undefined) fn(this.#cancelledByCaller);
    else if (this.#cancels === undefined) this.#cancels = [fn];
    else this.#cancels.push(fn);
  }

  /** Cancels the call before its handler has responded. */
  end(byCaller: boolean, code: Code = Code.canceled): void {
    this.#cancelledByCaller = byCaller;
    this.#onEnd(code);
    this.memory?.close();
    for (const fn of this.#cancels ?? []) fn(byCaller);
  }
}
