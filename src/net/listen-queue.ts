/**
 * The `backlog` of every listening socket. The kernel cuts it to its own limit (net.core.somaxconn), which etcd uses too.
 * With Node's default of 511, clients that reconnect together would wait a second or more for their SYN to be resent.
 */
export const LISTEN_BACKLOG = 2 ** 31 - 1;
