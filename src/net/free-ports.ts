// Finds and reserves free loopback TCP ports for servers whose addresses other processes must know in advance.
//
// A TCP port has no listener before its server starts and while the server restarts, so another process that searches
// at that time would choose it too. A reservation is therefore a UDP socket with the same port number. It does not
// affect TCP, other users of this module see it, and the kernel releases it when the process ends.

import { createSocket, type Socket } from 'node:dgram';
import { createServer } from 'node:net';

// This range is below the kernel's ephemeral ports, so an outgoing connection cannot take a port that was just found
// free.
const FIRST = 20_000;
const LAST = 31_999;
const HOST = '127.0.0.1';
const reservations = new Map<number, Socket>();

export function isFree(port: number): Promise<boolean> {
  return new Promise((resolve) => {
    const server = createServer();
    server.once('error', () => resolve(false));
    server.listen(port, HOST, () => server.close(() => resolve(true)));
  });
}

/**
 * Reserves a port until `releasePorts` is called or the process ends. Returns false if it is reserved already. Where
 * UDP is forbidden, the reservation applies to this process only.
 */
export async function reservePort(port: number): Promise<boolean> {
  if (reservations.has(port)) return false;
  const socket = createSocket('udp4').unref();
  reservations.set(port, socket);
  const isTaken = await new Promise<boolean>((resolve) => {
    socket.on('error', (error: NodeJS.ErrnoException) => resolve(error.code === 'EADDRINUSE'));
    socket.bind({ port, address: HOST, exclusive: true }, () => resolve(false));
  });
  if (isTaken) releasePorts([port]);
  return !isTaken;
}

/** Ends the reservations of these ports. Ports that this process has not reserved are ignored. */
export function releasePorts(ports: readonly number[]): void {
  for (const port of ports) {
    reservations.get(port)?.close();
    reservations.delete(port);
  }
}

/** Reserves and returns `count` ports that have no listener and no reservation. */
export async function freePorts(count: number): Promise<number[]> {
  const ports: number[] = [];
  for (let attempt = 0; ports.length < count; attempt++) {
    if (attempt > 10_000) {
      releasePorts(ports);
      throw new Error(`no ${count} free ports between ${FIRST} and ${LAST}`);
    }
    const port = FIRST + Math.floor(Math.random() * (LAST - FIRST + 1));
    // The reservation comes first, because the check for a listener briefly occupies the TCP port.
    if (!(await reservePort(port))) continue;
    if (await isFree(port)) ports.push(port);
    else releasePorts([port]);
  }
  return ports;
}
