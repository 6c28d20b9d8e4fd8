// The settings of automatic membership. See docs/design/membership.md.

export interface Seeds {
  /** Addresses for `Network.dial`. They may include this node's own. */
  readonly addresses: readonly string[];
  /** Why some seed has no address. No cluster is founded meanwhile. */
  readonly problem?: string | undefined;
}

export interface JoinSettings {
  /** Resolves the seeds again at every call. Never rejects. */
  readonly seeds: () => Promise<Seeds>;
  /** The current join tokens. Empty if the peer listeners verify client certificates instead. */
  readonly tokens: () => readonly string[];
  /** The wanted number of members, at least 1. If it is given, the member's name must end in an ordinal. */
  readonly size?: (() => number) | undefined;
  /** The number of founders; 0: this member never founds a cluster. Default: `size`, or else 0. */
  readonly bootstrapExpect?: number | undefined;
  /** How long a member that is told to stop may wait for its removal. Used only with `size`. */
  readonly leaveTimeoutMs: number;
}

/** The number at the end of a name such as `hexkeep-2`. */
export function ordinalOf(name: string): number | undefined {
  const digits = /-(0|[1-9]\d{0,8})$/.exec(name)?.[1];
  return digits === undefined ? undefined : Number(digits);
}

/** Whether a cluster of `size` members has no place for this name. A name without an ordinal is never surplus. */
export const isSurplus = (name: string, size: number | undefined): boolean =>
  size !== undefined && (ordinalOf(name) ?? -1) >= size;

/**
 * Why the size does not describe a cluster with these member names; undefined if it does. With names that start at 1,
 * for example, a member would be removed although the size equals the number of members.
 */
export function numberingProblem(names: readonly string[]): string | undefined {
  const ordinals = names.flatMap((name) => ordinalOf(name) ?? []);
  if (!ordinals.includes(0)) return 'no member has a name that ends in -0';
  const shared = ordinals.find((ordinal, i) => ordinals.indexOf(ordinal) !== i);
  return shared === undefined ? undefined : `two members have names that end in -${shared}`;
}

/** How many empty members it takes to found a cluster; 0 if this member never founds one. */
export const expectedFounders = ({ bootstrapExpect, size }: JoinSettings): number =>
  bootstrapExpect === 0 ? 0 : Math.max(bootstrapExpect ?? 0, size?.() ?? 0);
