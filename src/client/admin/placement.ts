// Manages the placement rules, which keep the keys under a prefix in named regions.

import { type PlacementRule, PlacementService, PlacementState } from '../../../proto/gen/hexkeep.js';
import { afterEffect, clientErrors, errors } from '../../errors.js';
import { check, checkOptions, type Fields, text, texts } from '../base/arguments.js';
import { type Bytes, nameOf, toBytes } from '../base/bytes.js';
import { withToJson } from '../base/json.js';
import { pause } from '../base/timing.js';
import type { Connection } from '../connection/connection.js';
import { type CallOptions, callOptions } from '../connection/options.js';

const POLL_MS = 200;
/** The timeout of each request. The first may wait for an earlier key move, and for a new group's election. */
const REQUEST_MS = 30_000;

export interface PlacementOptions extends CallOptions {
  /** The regions whose members may store the keys. */
  readonly regions: readonly string[];
  /** The one of `regions` in which the leader should be. Default: any. */
  readonly leaderRegion?: string;
}

const placementOptions: Fields<PlacementOptions> = { ...callOptions, regions: texts, leaderRegion: text };

export interface PlacementStatus {
  readonly prefix: Uint8Array;
  readonly regions: readonly string[];
  /** Empty: any of `regions`. */
  readonly leaderRegion: string;
  readonly partition: number;
  /** `unreachable`: the partition's leader did not respond. */
  readonly state: 'moving keys' | 'moving replicas' | 'in effect' | 'removing' | 'unreachable';
  /** The members that hold the partition. */
  readonly replicas: readonly { readonly name: string; readonly region: string; readonly leads: boolean }[];
}

export interface SequencerStatus {
  /** The region to which the sequencer is pinned. Empty: none. */
  readonly pinnedRegion: string;
  /** The member that assigns revisions now. Undefined during an election. */
  readonly member: { readonly name: string; readonly region: string } | undefined;
}

export const STATE_NAMES: Readonly<Record<PlacementState, PlacementStatus['state']>> = {
  [PlacementState.MOVING_KEYS]: 'moving keys',
  [PlacementState.MOVING_REPLICAS]: 'moving replicas',
  [PlacementState.IN_EFFECT]: 'in effect',
  [PlacementState.REMOVING]: 'removing',
  [PlacementState.UNREACHABLE]: 'unreachable',
};

/** Whether the rules of all `prefixes` are in effect. Throws placementRemoved if one of them has none. */
export function areInEffect(rules: readonly PlacementRule[], prefixes: readonly Uint8Array[]): boolean {
  const states = new Map(rules.map(({ prefix, state }) => [nameOf(prefix), state]));
  if (!prefixes.every((prefix) => states.has(nameOf(prefix)))) throw errors.placementRemoved();
  return prefixes.every((prefix) => states.get(nameOf(prefix)) === PlacementState.IN_EFFECT);
}

/** Whether the keys of a removed rule have all moved. */
export const isRemoved = (rules: readonly PlacementRule[], prefix: Uint8Array): boolean =>
  !rules.some((rule) => nameOf(rule.prefix) === nameOf(prefix) && rule.state === PlacementState.REMOVING);

/** Placement rules. Hexkeep only. With authentication, changing them requires the root role. */
export class Placements {
  readonly #connection: Connection;

  /** @internal */
  constructor(connection: Connection) {
    this.#connection = connection;
  }

  /**
   * Keeps the keys under one or several prefixes, each ending in `/`, in `options.regions`. Resolves when the rules are
   * in effect, however long the keys take to move, unless `timeoutMs` is given. After a timeout the move continues, and
   * the call may be repeated. Rejects with FAILED_PRECONDITION and the reason if the rules cannot be met.
   */
  async set(prefixes: Bytes | readonly Bytes[], options: PlacementOptions): Promise<void> {
    const all = (Array.isArray(prefixes) ? prefixes : [prefixes]).map((prefix) => toBytes(prefix, 'prefix'));
    checkOptions(options, placementOptions);
    check('options.regions', options?.regions, texts);
    const { regions, leaderRegion, ...call } = options;
    await this.#change(
      call,
      (begin) => this.#connection.unary(PlacementService.set, { prefixes: all, regions, leaderRegion }, 'write', begin),
      (rules) => areInEffect(rules, all),
    );
  }

  /** Removes a rule, and resolves when its keys have moved. Rejects with NOT_FOUND if the prefix has no rule. */
  async remove(prefix: Bytes, options: CallOptions = {}): Promise<void> {
    const request = { prefix: toBytes(prefix, 'prefix') };
    checkOptions(options, callOptions);
    await this.#change(
      options,
      (begin) => this.#connection.unary(PlacementService.remove, request, 'write', begin),
      (rules) => isRemoved(rules, request.prefix),
    );
  }

  /** The rules, sorted by prefix. */
  async list(options: CallOptions = {}): Promise<PlacementStatus[]> {
    checkOptions(options, callOptions);
    const { rules } = await this.#connection.unary(PlacementService.list, {}, 'read', options);
    return rules.map(({ state, replicas, ...rule }) =>
      withToJson({
        ...rule,
        state: STATE_NAMES[state],
        replicas: replicas.map(({ name, region, leads }) => ({ name, region, leads })),
      }),
    );
  }

  /**
   * Keeps the sequencer in `region` whenever a member there can lead. An empty region removes the pin. Leadership moves
   * within seconds after the call. Rejects with FAILED_PRECONDITION if the region has no voting member.
   */
  async pinSequencer(region: string, options: CallOptions = {}): Promise<void> {
    check('region', region, text);
    checkOptions(options, callOptions);
    await this.#connection.unary(PlacementService.pinSequencer, { region }, 'write', options);
  }

  /** Where the sequencer is, and where it should be. */
  async sequencer(options: CallOptions = {}): Promise<SequencerStatus> {
    checkOptions(options, callOptions);
    const { sequencerRegion, sequencer } = await this.#connection.unary(PlacementService.list, {}, 'read', options);
    return { pinnedRegion: sequencerRegion, member: sequencer && { name: sequencer.name, region: sequencer.region } };
  }

  async #change(
    { timeoutMs, ...rest }: CallOptions,
    begin: (options: CallOptions) => Promise<unknown>,
    isDone: (rules: readonly PlacementRule[]) => boolean,
  ): Promise<void> {
    const { environment } = this.#connection;
    const endMs = environment.nowMs() + (timeoutMs ?? Number.POSITIVE_INFINITY);
    const next = (): CallOptions => {
      if (rest.signal?.aborted === true) throw clientErrors.canceled();
      if (environment.nowMs() >= endMs) throw errors.placementUnfinished();
      return { ...rest, timeoutMs: Math.min(REQUEST_MS, endMs - environment.nowMs()) };
    };
    await begin(next());
    try {
      while (!isDone((await this.#connection.unary(PlacementService.list, {}, 'read', next())).rules))
        await pause(environment, POLL_MS, rest.signal);
    } catch (error) {
      throw afterEffect(error, 'the change of the placement continues');
    }
  }
}
