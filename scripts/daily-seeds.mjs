// Gives each day its own range of simulation seeds.

const DAY_MS = 86_400_000;
/** The default of `npm run verify -- --seeds`. Seeds stay below 2^31 for five centuries. */
const SEEDS_PER_DAY = 10_000;

/**
 * The first seed of the UTC day of `date`.
 * @param {Date} date
 */
export const firstSeedOf = (date) => Math.floor(date.getTime() / DAY_MS) * SEEDS_PER_DAY;
