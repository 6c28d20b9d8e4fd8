// Reads the items of --endpoints as etcdctl does.

/** Returns the endpoints without what etcdctl ignores: quotes, surrounding spaces, empty items and the path of a URL. */
export const cleanEndpoints = (items: readonly string[]): string[] =>
  items
    .map((item) =>
      item
        .replace(/^"(.*)"$/s, '$1')
        .replace(/^[\t-\r ]+|[\t-\r ]+$/g, '')
        .replace(/^https?(?=:\/\/)/i, (scheme) => scheme.toLowerCase())
        .replace(/^(https?:\/\/[^/]+)\/.+/s, '$1')
        .replace(/^(https?:\/\/)?(?=:\d+\/?$)/, '$1localhost'),
    )
    .filter((item) => item !== '');
