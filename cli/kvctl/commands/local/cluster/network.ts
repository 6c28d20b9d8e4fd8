// The process that stands for the network between local regions. It forwards the ports through which each region reaches
// the others, with a delay. On its control port, POST /cut and POST /heal change the link, and every response has its state.

import { createServer as createHttpServer } from 'node:http';
import { connect, createServer } from 'node:net';
import { readRegionsRecord } from './local-regions.js';
import { Gate, tie } from './pipe.js';

const HOST = '127.0.0.1';
const { roundTripMs, controlPort, forwards } = readRegionsRecord(process.argv[2] as string);
const gate = new Gate();
gate.delayMs = roundTripMs / 2;

for (const { from, to } of forwards) {
  const server = createServer((near) => tie(near, connect(to, HOST), gate, gate));
  await new Promise<void>((resolve) => server.listen(from, HOST, resolve));
}

createHttpServer(({ method, url, headers }, response) => {
  // Only a web page sends this header.
  if (headers.origin !== undefined) return void response.writeHead(403).end();
  if (method === 'POST' && (url === '/cut' || url === '/heal')) gate.cut = url === '/cut';
  response.end(gate.isOpen ? 'connected' : 'cut');
}).listen(controlPort, HOST);
