// Spreads callers over connections to the members.

/** Number of connections to each node for the given number of callers. */
function connectionsPerNode(callers: number): number {
  if (callers < 3) return 1;
  return Math.min(8, Math.max(1, Math.round(callers / 32)));
}

/** Returns each connection's endpoint and number of in-flight requests. The numbers add up to `callers`. */
export function plan(endpoints: readonly string[], callers: number): { endpoint: string; inFlight: number }[] {
  const total = callers < endpoints.length ? callers : connectionsPerNode(callers) * endpoints.length;
  return Array.from({ length: total }, (_, i) => ({
    endpoint: endpoints[i % endpoints.length] as string,
    inFlight: Math.floor(callers / total) + (i < callers % total ? 1 : 0),
  }));
}
