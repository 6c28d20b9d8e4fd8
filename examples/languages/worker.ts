// The TypeScript counterpart of worker.py and worker.go. It needs no agent. Usage: node worker.js HOST:PORT NAME [--ttl=SECONDS]

import { setTimeout } from 'node:timers/promises';
import { parseArgs } from 'node:util';
import { Client, op } from '../../src/client/index.js';

const { positionals, values } = parseArgs({ allowPositionals: true, options: { ttl: { type: 'string' } } });
const [endpoint = '', name = ''] = positionals;
const client = new Client({ endpoints: [endpoint] });
const session = () => client.lease.session(Number(values.ttl ?? 10));
const log = (...words: (string | number)[]): boolean => process.stdout.write(`${words.join(' ')}\n`);

await client.ownership.group('cells').join({ name, session }, async (cell) => {
  const { id, token, signal } = cell;
  log('acquired', id, token);
  try {
    while (await setTimeout(200, true, { signal }).catch(() => false)) {
      const write = client.kv
        .txn()
        .if(cell.guard())
        .do(op.put(`work/${id}`, String(token)));
      log((await write.commit()).succeeded ? 'wrote' : 'refused', id, token);
      cell.countLoad();
    }
  } finally {
    log('released', id, token);
  }
});
