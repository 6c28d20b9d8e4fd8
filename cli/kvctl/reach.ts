// Why a server can not be asked, for people: gRPC tells no more than that the time is over.

import * as http from 'node:http';
import { connect } from 'node:net';
import { parseEndpoint } from '../../src/client/connection/endpoints.js';
import { createSecurer } from '../../src/client/connection/tls.js';
import type { TlsOptions } from '../../src/client/index.js';
import { socketHostOf } from '../../src/config.js';
import { tlsTrouble } from '../../src/errors.js';

/** Added to the time that a command takes that has failed anyway. */
const LOOK_MS = 1_000;
const ANSWER_BYTES_MAX = 10_000;
/** A TLS record that holds an alert: the answer to whoever does not encrypt. */
const TLS_ALERT = 0x15;

const NO_SERVER = 'what answers there is no etcd or Hexkeep server: is the port right?';

const CONNECTION: Readonly<Record<string, string>> = {
  ECONNREFUSED: 'connection refused: nothing listens there',
  ENOENT: 'there is no such socket file',
  ENOTFOUND: 'there is no host of that name',
  EAI_AGAIN: 'the name could not be looked up: the name server does not answer',
  EHOSTUNREACH: 'no route to that host',
  ENETUNREACH: 'no route to that network',
  ETIMEDOUT: 'the host does not answer',
  ECONNRESET: `the connection was cut: ${NO_SERVER}`,
};
const TLS_WANTED = 'it wants an encrypted connection: write https:// before the address';
const FLAGS = { ca: '--cacert', own: '--cert and --key' };
const FORBIDDEN = 403;

interface Answer {
  readonly status: number | undefined;
  readonly body: string;
}

type Ask = (path: string) => Promise<Answer>;

function failureText(error: NodeJS.ErrnoException & { readonly rawPacket?: Buffer }): string {
  const { code = '', message, rawPacket } = error;
  if (rawPacket !== undefined) return rawPacket[0] === TLS_ALERT ? TLS_WANTED : NO_SERVER;
  return tlsTrouble(message, FLAGS) ?? CONNECTION[code] ?? message.trim();
}

/** Rejects with an Error whose message is the reason. */
export function asker(address: string, tls: TlsOptions | undefined, bodyBytesMax = ANSWER_BYTES_MAX): Ask {
  const [, host = '', port = ''] = /^\[?(.*?)\]?:(\d+)$/.exec(address) ?? [];
  const socketPath = address.startsWith('unix:') ? address.slice('unix:'.length) : undefined;
  const target = socketPath === undefined ? { host, port: Number(port) } : { path: socketPath };
  const name = socketPath === undefined ? host : socketHostOf(socketPath);
  return (path) =>
    new Promise((resolve, reject) => {
      let connected = false;
      const signal = AbortSignal.timeout(LOOK_MS);
      const fail = (error: Error): void => {
        const late = connected
          ? 'it takes connections, and answers nothing: it hangs, or is no etcd or Hexkeep server'
          : 'the host does not answer';
        reject(new Error(signal.aborted ? late : failureText(error)));
      };
      const secure = tls && createSecurer(tls, tls.serverName ?? name, ['http/1.1']);
      const createConnection: http.RequestOptions['createConnection'] = (_, onOpen) => {
        const socket = connect({ ...target, signal }).on('error', fail);
        socket.once('connect', () => {
          connected = true;
          if (secure === undefined) onOpen(null, socket);
          else secure(socket).then((verified) => onOpen(null, verified), fail);
        });
        return undefined;
      };
      const request = http.get({ host: name, port, path, signal, createConnection });
      request.on('error', fail);
      request.on('response', (response) => {
        let body = '';
        response.on('error', fail);
        response.on('data', (chunk: Buffer) => {
          body += chunk.toString('latin1');
          if (body.length > bodyBytesMax) response.destroy();
        });
        response.on('close', () => resolve({ status: response.statusCode, body }));
      });
    });
}

/** What is wrong with an endpoint; undefined when it answers, and says that it is well. */
export async function troubleAt(endpoint: string, tls: TlsOptions | undefined): Promise<string | undefined> {
  const { address, tls: used } = parseEndpoint(endpoint, tls);
  const ask = asker(address, used);
  try {
    const version = await ask('/version');
    if (/to an HTTPS server/.test(version.body)) return TLS_WANTED;
    if (version.status === FORBIDDEN) return version.body.trim();
    if (!version.body.includes('"etcdserver"')) return NO_SERVER;
    const { body } = await ask('/health');
    if (!/"health":\s*"false"/.test(body)) return undefined;
    const reason = /"reason":\s*"([^"]+)"/.exec(body)?.[1];
    return `it runs, and is not healthy${reason === undefined ? '' : ` (${reason})`}: do most of the members run?`;
  } catch (error) {
    return (error as Error).message;
  }
}
