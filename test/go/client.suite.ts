// Runs a program that uses etcd's Go client against etcd and Hexkeep. Its first compilation takes minutes, so it has a
// command of its own: npm run suite -- go.

import { execFile } from 'node:child_process';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { describe, expect, it } from 'vitest';
import { TestAuthority } from '../support/fakes/certificates.js';
import { removeFolder, temporaryFolder } from '../support/harness/cleanup.js';
import { Cluster } from '../support/harness/cluster.js';
import { ROOT } from '../support/harness/paths.js';

const run = promisify(execFile);

/** Output lines where Hexkeep is stricter than etcd, as listed in docs/reference/etcd.md. */
const DIFFERS = new Map([
  [
    'alice is told afterwards: [PUT dir/w=2]',
    'alice is told afterwards: canceled: rpc error: code = PermissionDenied desc = etcdserver: permission denied',
  ],
]);

describe("Go's client", () => {
  it('gets the same responses as from etcd, except for the documented differences', async () => {
    const folder = temporaryFolder('go');
    const authority = new TestAuthority();
    try {
      const program = join(folder, 'session');
      // Debian's Go packages are not modules.
      const env = { ...process.env, GO111MODULE: 'off', GOPATH: '/usr/share/gocode' };
      await run('go', ['build', '-o', program, join(ROOT, 'test/go/main.go')], { env });
      const { certFile, keyFile } = authority.issue('member');
      for (const name of ['alice', 'nobody']) authority.issue(name, { usages: ['client'], hosts: [] });
      const flags = [
        `--cert-file=${certFile}`,
        `--key-file=${keyFile}`,
        `--trusted-ca-file=${authority.caFile}`,
        '--client-cert-auth',
        `--peer-cert-file=${certFile}`,
        `--peer-key-file=${keyFile}`,
        `--peer-trusted-ca-file=${authority.caFile}`,
      ];
      const session = async (kind: 'etcd' | 'hexkeep'): Promise<string[]> => {
        const cluster = await Cluster.start({ kind, scheme: 'https', size: 1, flags });
        try {
          const { stdout } = await run(program, [`https://${cluster.endpoints[0]}`, authority.folder]);
          return stdout.trimEnd().split('\n');
        } finally {
          await cluster.close();
        }
      };
      const etcd = await session('etcd');
      const hexkeep = await session('hexkeep');
      expect(hexkeep).toEqual(etcd.map((line) => DIFFERS.get(line) ?? line));
      expect(etcd).toEqual(expect.arrayContaining([...DIFFERS.keys()]));
    } finally {
      authority.remove();
      removeFolder(folder);
    }
  });
});
