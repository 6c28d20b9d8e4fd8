// Numbers in the names of keys. The dashboard bundles this file, so it uses nothing of Node.js.

/** Enough for every safe integer. */
export const NUMBER_DIGITS = 14;

/** Formats a whole number so that the order of the texts is the order of the numbers. */
export const sortable = (number: number): string => number.toString(16).padStart(NUMBER_DIGITS, '0');
