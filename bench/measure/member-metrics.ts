// Reads the members' metrics.

/** Returns the metrics of all members, concatenated. */
export async function metricsOf(endpoints: readonly string[]): Promise<string> {
  const texts = await Promise.all(endpoints.map(async (at) => (await fetch(`http://${at}/metrics`)).text()));
  return texts.join('\n');
}

/** Sums the values that the `counter` pattern captures; NaN if nothing matches. */
export const sum = (text: string, counter: RegExp): number => {
  const found = Array.from(text.matchAll(counter), ([, value]) => Number(value));
  return found.length === 0 ? Number.NaN : found.reduce((total, value) => total + value, 0);
};
