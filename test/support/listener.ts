// Test helpers that start a listener on a free port and create clients for it. All are closed after each test.

import { text } from 'node:stream/consumers';
import { Client, credentials, Metadata, type ServiceError } from '@grpc/grpc-js';
import { KeyValue } from '../../proto/gen/kv.js';
import { createFront } from '../../src/net/listener/listener.js';
import type { CallContext, HttpRequest, RpcListener, RpcMethod } from '../../src/rpc/handlers.js';
import { AS_LOCALHOST } from './harness/server-name.js';

export const RECEIVE_MAX = 64 * 1024;

export const unary = (path: string, handler: (request: KeyValue, context: CallContext) => unknown): RpcMethod => ({
  kind: 'unary',
  path,
  request: KeyValue,
  response: KeyValue,
  handler: handler as never,
});
export const key = (text: string) => ({ key: Buffer.from(text) });

/** The current test's listener. */
let listener: RpcListener | undefined;
export const served = (): RpcListener | undefined => listener;
const clients: Client[] = [];

export async function serve(
  methods: RpcMethod[],
  extra: Partial<Parameters<typeof createFront>[0]> = {},
): Promise<string> {
  listener = await createFront({
    listen: ['127.0.0.1:0'],
    methods,
    http: new Map([
      [
        '/version',
        async (request: HttpRequest) => ({
          status: 200,
          headers: { 'content-type': 'text/plain' },
          body: `${request.method} ${request.query.get('q') ?? ''} ${await text(request.body)}`,
        }),
      ],
      [
        '/broken',
        async () => {
          throw new Error('route failed');
        },
      ],
    ]),
    receiveBytesMax: RECEIVE_MAX,
    ...extra,
  });
  return listener.addresses[0] ?? '';
}

export function client(address: string, by = credentials.createInsecure()): Client {
  const created = new Client(address, by, {
    ...(by._isSecure() && AS_LOCALHOST),
    'grpc.max_receive_message_length': -1,
    'grpc.max_send_message_length': -1,
  });
  clients.push(created);
  return created;
}

export const raw = (bytes: Uint8Array): Buffer => Buffer.from(bytes);
export const parse = (bytes: Buffer): KeyValue => KeyValue.decode(bytes);

export function call(
  to: Client,
  path: string,
  request: Uint8Array,
  options: { metadata?: Metadata; deadline?: number } = {},
): Promise<KeyValue> {
  return new Promise((resolve, reject) => {
    to.makeUnaryRequest(
      path,
      raw,
      parse,
      request,
      options.metadata ?? new Metadata(),
      options.deadline === undefined ? {} : { deadline: options.deadline },
      (error, response) => (error !== null ? reject(error) : resolve(response as KeyValue)),
    );
  });
}

export const failure = (promise: Promise<unknown>): Promise<ServiceError> =>
  promise.then(
    () => Promise.reject(new Error('expected the call to fail')),
    (error) => error as ServiceError,
  );

/** Each test file passes it to `afterEach`. Files share this module, so a hook of its own would run only for the first. */
export async function closeServed(): Promise<void> {
  for (const created of clients.splice(0)) created.close();
  await listener?.close(100);
  listener = undefined;
}
