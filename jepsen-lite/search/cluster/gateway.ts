// Passes some calls through the JSON gateway, as a proxy on each member's machine would. The callers notice nothing, so
// the model checks the gateway's responses, errors and streams. protobuf.js converts the messages, independently of the
// gateway's own reader and writer.

import protobuf from 'protobufjs';
import 'protobufjs/ext/descriptor.js';
import { fileDescriptors } from '../../../proto/gen/descriptors.js';
import { type Code, clientErrors, errors } from '../../../src/errors.js';
import type {
  CallContext,
  ClientStream,
  HttpRequest,
  HttpResponse,
  HttpRoutes,
  RpcMethod,
  ServerStream,
} from '../../../src/rpc/handlers.js';
import { METHODS } from '../../../src/server/method-info.js';
import type { SimCluster } from '../../sim/cluster.js';
import { simListener } from '../../sim/listener.js';
import type { Dice } from '../model/profile.js';

const PROXIED = /^\/etcdserverpb\.(KV|Lease|Watch)\//;
/** The tag of FileDescriptorSet.file. */
const FILE_TAG = 10;
const HTTP_OK = 200;

type Route = (request: HttpRequest) => Promise<HttpResponse>;

let root: protobuf.Root | undefined;

function typesOf(path: string): [request: protobuf.Type, response: protobuf.Type] {
  if (root === undefined) {
    const files = protobuf.Writer.create();
    for (const { encoded } of fileDescriptors) files.uint32(FILE_TAG).bytes(Buffer.from(encoded, 'base64'));
    root = protobuf.Root.fromDescriptor(files.finish(), { keepCase: true });
    root.resolveAll();
  }
  const [, service = '', name = ''] = path.split('/');
  const method = root.lookupService(service).methods[name];
  return [method?.resolvedRequestType as protobuf.Type, method?.resolvedResponseType as protobuf.Type];
}

const errorOf = ({ code, message }: { code: Code; message: string }): Error => clientErrors.fromStatus(code, message);

/** One method of one member. */
class ProxiedMethod {
  readonly #method: RpcMethod;
  readonly #route: Route;
  readonly #dice: Dice;
  readonly #request: protobuf.Type;
  readonly #response: protobuf.Type;

  constructor(method: RpcMethod, route: Route, dice: Dice) {
    this.#method = method;
    this.#route = route;
    this.#dice = dice;
    [this.#request, this.#response] = typesOf(method.path);
  }

  async unary(context: CallContext): Promise<Uint8Array> {
    // The gateway gives no response to a request whose connection has closed.
    const body = await new Promise<HttpResponse['body']>((resolve, reject) => {
      context.onCancel(() => reject(errors.contextCanceled()));
      this.#post([context.raw], context).then(resolve, reject);
    });
    let text = typeof body === 'function' ? '' : body.toString();
    const write = (piece: string): boolean => {
      text += piece;
      return true;
    };
    if (typeof body === 'function') {
      await new Promise<void>((end) => {
        context.onCancel(() => end());
        body({ write, onDrain() {}, end });
      });
    }
    return this.#fromJson(JSON.parse(text));
  }

  async stream(input: ClientStream<unknown>, out: ServerStream<unknown>, context: CallContext): Promise<void> {
    const body = await this.#post(this.#messagesOf(input, context), context);
    if (typeof body !== 'function') return out.end();
    const write = (lines: string): boolean => {
      let hasSpace = true;
      for (const line of lines.split('\n').slice(0, -1)) {
        const { result, error } = JSON.parse(line);
        if (error === undefined) hasSpace = out.send(this.#fromJson(result));
        else out.fail(errorOf(error));
      }
      return hasSpace;
    };
    body({ write, onDrain: (fn) => out.onDrain(fn), end: () => out.end() });
  }

  #messagesOf(input: ClientStream<unknown>, context: CallContext): AsyncIterable<Uint8Array> {
    const queue: (Uint8Array | 'end')[] = [];
    let wake = (): void => {};
    const push = (item: Uint8Array | 'end'): void => {
      queue.push(item);
      wake();
    };
    input.onMessage((message) => push(this.#method.request.encode(message)));
    input.onEnd(() => push('end'));
    context.onCancel(() => push('end'));
    async function* messages(): AsyncGenerator<Uint8Array> {
      for (let item = queue.shift(); item !== 'end'; item = queue.shift()) {
        if (item !== undefined) yield item;
        else {
          await new Promise<void>((resolve) => {
            wake = resolve;
          });
        }
      }
    }
    return messages();
  }

  /** Rejects with the RpcError that the response describes, if any. */
  async #post(messages: Uint8Array[] | AsyncIterable<Uint8Array>, context: CallContext): Promise<HttpResponse['body']> {
    const { metadata, deadlineMs, peer } = context;
    const headers: Record<string, string> = {};
    for (const [name, value] of metadata) headers[name === 'token' ? 'authorization' : `grpc-metadata-${name}`] = value;
    if (deadlineMs !== undefined) headers['grpc-timeout'] = `${Math.max(1, Math.ceil(deadlineMs))}m`;
    const { status, body } = await this.#route({
      method: 'POST',
      path: pathOf(this.#method),
      query: new URLSearchParams(),
      headers,
      peer,
      body: this.#chunksOf(messages),
      onClose: (fn) => context.onCancel((byCaller) => byCaller && fn()),
      onStop: (fn) => context.onCancel((byCaller) => byCaller || fn(true)),
    });
    if (status !== HTTP_OK) throw errorOf(JSON.parse(body.toString()));
    return body;
  }

  /** Each message is cut at a random byte, and has its enums as names or as numbers. */
  async *#chunksOf(messages: Uint8Array[] | AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array> {
    for await (const message of messages) {
      const mapping = { longs: String, bytes: String, ...(this.#dice.chance(0.5) && { enums: String }) };
      const json = Buffer.from(JSON.stringify(this.#request.toObject(this.#request.decode(message), mapping)));
      const cut = 1 + this.#dice.below(json.length - 1);
      yield json.subarray(0, cut);
      yield json.subarray(cut);
    }
  }

  #fromJson(json: Record<string, unknown>): Uint8Array {
    return this.#response.encode(this.#response.fromObject(json)).finish();
  }
}

const pathOf = ({ path }: RpcMethod): string => `/v3/${METHODS.get(path)?.gateway[0]}`;

/** Call it before the members start. */
export function useGateway(cluster: SimCluster, dice: Dice): void {
  const share = dice.pick([0.2, 0.5, 1]);
  const proxied = (method: RpcMethod, http: HttpRoutes): RpcMethod => {
    const route = http.get(pathOf(method));
    if (route === undefined || !PROXIED.test(method.path) || method.kind === 'serverStream') return method;
    const proxy = new ProxiedMethod(method, route, dice);
    if (method.kind === 'unary') {
      const handler: typeof method.handler = (request, context) =>
        dice.chance(share) ? proxy.unary(context) : method.handler(request, context);
      return { ...method, handler };
    }
    const handler: typeof method.handler = (input, out, context) => {
      if (dice.chance(share)) proxy.stream(input, out, context).catch((error: unknown) => out.fail(error));
      else method.handler(input, out, context);
    };
    return { ...method, handler };
  };
  const { startNode } = cluster;
  cluster.startNode = (config, runtime, { createFront = simListener(runtime), ...deps }) =>
    startNode(config, runtime, {
      ...deps,
      createFront: (options) =>
        createFront({ ...options, methods: options.methods.map((method) => proxied(method, options.http)) }),
    });
}
