// Districts are the unit of partitioning: all keys of a district have its name in braces, as a hash tag.

/**
 * A cell's district is the H3 cell of resolution 6 that contains it, with about 36 square kilometres. The 25 bits after
 * the resolution in an H3 index identify that ancestor.
 */
export const districtOf = (cell: string): string => (Number.parseInt(cell.slice(2, 9), 16) >> 3).toString(16);

export const tagged = (district: string, name: string): string => `{${district}}${name}`;
export const untagged = (name: string): string => name.slice(name.indexOf('}') + 1);
export const isFrom = (district: string, name: string): boolean => name.startsWith(tagged(district, ''));

/** Returns one cell of each district. */
export const oneCellPerDistrict = (cells: readonly string[]): string[] => [
  ...new Map(cells.map((cell) => [districtOf(cell), cell])).values(),
];
