// Usage: node storm.mjs HOST PORT CERTIFICATE KEY CLIENTS
// Starts that many mutual TLS handshakes at once, and prints how many clients got no HTTP/2 frame in time. It is a
// process of its own, so that the handshakes do not delay the test's keep-alives.

import { readFileSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import tls from 'node:tls';

/** It includes the time that this one process needs for the clients' side of all handshakes. */
const CONNECT_MS = 60_000;
const BACKOFF_MS = 1_000;
/** The client's preface and an empty SETTINGS frame. */
const PREFACE = 'PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n\0\0\0\x04\0\0\0\0\0';

const [host, port, certFile, keyFile, clients] = process.argv.slice(2);
const cert = readFileSync(certFile);
const secureContext = tls.createSecureContext({ ca: cert, cert, key: readFileSync(keyFile) });
let unserved = Number(clients);

/** Resolves to whether the server has responded. */
const attempt = () =>
  new Promise((resolve) => {
    const socket = tls.connect({ host, port: Number(port), secureContext, ALPNProtocols: ['h2'] });
    socket.on('error', () => {}).on('close', () => resolve(false));
    socket.on('data', () => resolve(true)).write(PREFACE);
  });

/** A server may time out a handshake that this process is slow to finish, so each client reconnects, as gRPC does. */
async function connect() {
  while (!(await attempt())) await sleep(BACKOFF_MS);
  unserved--;
}

await Promise.race([Promise.all(Array.from({ length: unserved }, connect)), sleep(CONNECT_MS)]);
process.stdout.write(`${unserved}\n`, () => process.exit());
