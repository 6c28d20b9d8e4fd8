// Sends and receives the messages of automatic membership. Each carries an HMAC for every join token of its sender, so
// the token itself is never sent, and both sides prove that they know it.

import { createHmac, timingSafeEqual } from 'node:crypto';
import {
  type JoinMember,
  JoinRequest,
  type JoinRequestInit,
  JoinResponse,
  type JoinResponseInit,
  type MemberAnswerInit,
  type SignedMessage,
} from '../../../proto/gen/peer.js';
import { addressOf, isSecure } from '../../config.js';
import { queryMember } from '../../multiraft/transport/member-query.js';
import type { Runtime } from '../../runtime/ports.js';
import type { JoinSettings } from './settings.js';

/** What a member's table says about the requesting candidate. */
export const JoinStatus = {
  unknown: 0,
  founder: 1,
  /** It is a learner that has not run yet. */
  admitted: 2,
  /** Its ID cannot be used any more, so it must draw another. */
  spent: 3,
} as const;

export const StopPhase = {
  running: 0,
  /** The member was told to stop, and serves until that is safe. */
  waiting: 1,
  exiting: 2,
} as const;

/**
 * Why there is no usable response. `unmanaged`: a member responded that runs without automatic membership. `insecure`:
 * the address was not queried, because neither a token nor a certificate would authenticate the response.
 */
export type JoinFailure = 'silent' | 'wrong token' | 'unmanaged' | 'insecure';

/** What to log after the address. */
export const FAILURES: Readonly<Record<JoinFailure, string>> = {
  silent: 'does not respond',
  'wrong token': 'has another join token: compare --join-token-file',
  unmanaged: 'runs without --join: restart the members of its cluster with --join',
  insecure: 'does not use TLS: use https peer URLs, or set --join-token-file',
};

export type ClusterKey = Pick<JoinMember, 'clusterId' | 'incarnationId'>;

/** A member that has not learned the incarnation yet fits any. */
export const isSameCluster = (a: ClusterKey, b: ClusterKey): boolean =>
  a.clusterId === b.clusterId &&
  (a.incarnationId === b.incarnationId || a.incarnationId === 0n || b.incarnationId === 0n);

const WRONG_TOKEN = 'the join token does not match';
const REQUEST = Buffer.from('hexkeep join request\n');
const RESPONSE = Buffer.from('hexkeep join response\n');

const hmac = (token: string, context: Uint8Array, body: Uint8Array): Buffer =>
  createHmac('sha256', token).update(context).update(body).digest();

/** Ties a response to its request. The length keeps the boundary between the two unambiguous. */
const contextOfResponse = (request: Uint8Array): Buffer =>
  Buffer.concat([RESPONSE, Buffer.from(`${request.length}\n`), request]);

/** The addresses of those URLs that are valid. */
export const addressesOf = (urls: readonly string[]): string[] =>
  urls.flatMap((url) => {
    try {
      return [addressOf(url)];
    } catch {
      return [];
    }
  });

export class JoinChannel {
  readonly #runtime: Pick<Runtime, 'network' | 'timers' | 'random'>;
  readonly #tokens: JoinSettings['tokens'];
  /** Of the requests in flight. */
  readonly #nonces = new Set<string>();

  constructor(runtime: Pick<Runtime, 'network' | 'timers' | 'random'>, tokens: JoinSettings['tokens']) {
    this.#runtime = runtime;
    this.#tokens = tokens;
  }

  async request(address: string, request: JoinRequestInit): Promise<JoinResponse | JoinFailure> {
    // The flags allow no such address, but an SRV record or another node may name one.
    if (this.#tokens().length === 0 && !isSecure(address)) return 'insecure';
    const nonce = this.#runtime.random.uint64().toString(16);
    const body = JoinRequest.encode({ ...request, nonce });
    this.#nonces.add(nonce);
    const answer = await queryMember(this.#runtime, address, { join: this.#sign(REQUEST, body) });
    this.#nonces.delete(nonce);
    if (answer === undefined) return 'silent';
    if (answer.join === undefined) return answer.refused === WRONG_TOKEN ? 'wrong token' : 'unmanaged';
    return this.#open(contextOfResponse(body), answer.join, JoinResponse.decode) ?? 'wrong token';
  }

  /** Whether a request comes from this channel itself, because a seed leads back to this node. */
  hasSent(nonce: string): boolean {
    return this.#nonces.has(nonce);
  }

  /** Tries a node's peer URLs in order, until one gives a usable response. */
  async requestAt(urls: readonly string[], request: JoinRequestInit): Promise<JoinResponse | JoinFailure> {
    let failure: JoinFailure = 'silent';
    for (const address of addressesOf(urls)) {
      const response = await this.request(address, request);
      if (typeof response !== 'string') return response;
      if (failure === 'silent') failure = response;
    }
    return failure;
  }

  /** Calls `handle` only for an authentic request. */
  respond(message: SignedMessage, handle: (request: JoinRequest) => JoinResponseInit): MemberAnswerInit {
    const request = this.#open(REQUEST, message, JoinRequest.decode);
    if (request === undefined) return { refused: WRONG_TOKEN };
    return { join: this.#sign(contextOfResponse(message.body), JoinResponse.encode(handle(request))) };
  }

  #sign(context: Uint8Array, body: Uint8Array): SignedMessage {
    return { body, signatures: this.#tokens().map((token) => hmac(token, context, body)) };
  }

  #open<T>(context: Uint8Array, { body, signatures }: SignedMessage, decode: (body: Uint8Array) => T): T | undefined {
    const expected = this.#tokens().map((token) => hmac(token, context, body));
    const isValid = (given: Uint8Array): boolean =>
      expected.some((one) => one.length === given.length && timingSafeEqual(one, given));
    if (expected.length > 0 && !signatures.some(isValid)) return undefined;
    try {
      return decode(body);
    } catch {
      return undefined;
    }
  }
}
