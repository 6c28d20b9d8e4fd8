// Reads the members' metrics.

/** Of all members, one behind the other. */
export async function metricsOf(endpoints: readonly string[]): Promise<string> {
  const texts = await Promise.all(endpoints.map(async (at) => (await fetch(`http://${at}/metrics`)).text()));
  return texts.join('\n');
}

/** Of the values that `counter` captures. NaN: there is none. */
export const sum = (text: string, counter: RegExp): number => {
  const found = Array.from(text.matchAll(counter), ([, value]) => Number(value));
  return found.length === 0 ? Number.NaN : found.reduce((total, value) => total + value, 0);
};
