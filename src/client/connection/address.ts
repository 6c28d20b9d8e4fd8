// Parts of an endpoint's address, which is `host:port` or `unix:path`.

/** Returns the host of an address. For a Unix socket, that is the file name without a `:port`, as in etcd's client. */
export const hostOf = (address: string): string =>
  address.startsWith('unix:')
    ? address.replace(/^unix:(?:.*\/)?|:\d+$/g, '')
    : address.slice(0, address.lastIndexOf(':')).replace(/^\[(.*)\]$/, '$1');

/** Removes the zone from an IPv6 address such as `[fe80::1%eth0]:2379`, because Node's URLs cannot have one. */
export const withoutZone = (address: string): string => address.replace(/^(\[[^%\]]*)%[^\]]*/, '$1');

/** Loopback hosts bypass a proxy that is set in the environment, as they do in Go. */
export const isLoopback = (host: string): boolean =>
  host === 'localhost' || host === '::1' || /^127\.\d+\.\d+\.\d+$/.test(host);
