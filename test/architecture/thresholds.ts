// Finds numeric constants of the server that look like thresholds. Those belong in src/constants/, with a test range.

const NUMERIC_CONSTANT =
  /^\s*(?:export )?(?:const|static readonly) #?([A-Z][A-Z\d_]+)(?:: number)? = \(?(?:\d|[KM]iB\b)/gm;
/** A bound, or an amount of something. */
const AMOUNT =
  /(^|_)(MAX|MIN|LIMIT|THRESHOLD|SIZE|BYTES|KEYS|RECORDS|ENTRIES|EVENTS|CHANGES|BLOCKS|BATCHES|PAGES|READS|REVISIONS|ONCE|MS)(_|$)/;
/** The size of a field or an object, a unit, or a pause. */
const NO_THRESHOLD =
  /(HEAD|HEADER|OVERHEAD|OBJECT|ENTRY|POSITION)_BYTES$|^(MINUTE|HOUR|DAY)_MS$|(RETRY|PAUSE|POLL|DELAY|CHECK|INTERVAL|WARNING)_MS(_MIN|_MAX)?$/;

export const thresholdsIn = (text: string): string[] =>
  [...text.matchAll(NUMERIC_CONSTANT)]
    .map(([, name = '']) => name)
    .filter((name) => AMOUNT.test(name) && !NO_THRESHOLD.test(name));

/** The limits that a module copies while it loads, so that a simulation cannot change them. */
export function limitsCopiedIn(text: string): string[] {
  const declarations = text.match(/^(?:export )?(?:const|let) [^;]*;/gm) ?? [];
  return declarations.flatMap((declaration) => {
    const [eager = ''] = declaration.split(/=>|\) \{/);
    if (/^[^=]*= (async )?[(<]/.test(eager) && eager !== declaration) return [];
    return eager.match(/= limits;/.test(eager) ? /\w+/g : /(?<=\blimits\.)\w+/g) ?? [];
  });
}
