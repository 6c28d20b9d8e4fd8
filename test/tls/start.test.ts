// TLS flags that prevent startup, and auto TLS, both compared with etcd.
// Needs: etcd, etcdctl, openssl

import { execFileSync } from 'node:child_process';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { run } from '../kvctl/run.js';
import { type CertificateFiles, TestAuthority } from '../support/fakes/certificates.js';
import { Cluster } from '../support/harness/cluster.js';
import type { Kind } from '../support/harness/member.js';

let authority: TestAuthority;
let good: CertificateFiles;
beforeAll(() => {
  authority = new TestAuthority();
  good = authority.issue('good');
});
afterAll(() => authority.remove());

/** Returns the exit code and last output of a server that exits by itself. */
async function end(kind: Kind, flags: readonly string[]): Promise<[code: number | string, said: string]> {
  await using cluster = await Cluster.create({ kind, size: 1, scheme: 'https', flags });
  const [member] = cluster.members;
  member?.start();
  const timer = setTimeout(() => member?.signal('SIGKILL'), 15_000);
  const code = (await member?.exited) ?? '';
  clearTimeout(timer);
  const own = member?.log.split('\n').find((line) => line.startsWith('kvd: ')) ?? '';
  return [code, own];
}

describe('a server does not start', () => {
  const pair = (cert: string, key: string): string[] =>
    ['', 'peer-'].flatMap((port) => [`--${port}cert-file=${cert}`, `--${port}key-file=${key}`]);

  it.each<[what: string, make: () => string[], said: RegExp]>([
    [
      'without a certificate',
      () => [],
      /^kvd: cannot listen on https:\S+: there is no certificate: give --cert-file and --key-file$/,
    ],
    [
      'with a file that is missing',
      () => pair('/nowhere.pem', good.keyFile),
      /^kvd: certificate \/nowhere\.pem: there is no such file$/,
    ],
    [
      'with certificate and key the wrong way round',
      () => pair(good.keyFile, good.certFile),
      /^kvd: certificate \S+: it holds no certificate in PEM, but a private key$/,
    ],
    [
      'with the key of another certificate',
      () => pair(good.certFile, authority.issue('other').keyFile),
      /^kvd: key \S+other-key\.pem: it does not belong to the certificate in \S+good\.pem$/,
    ],
    [
      'with a key that has a password',
      () => {
        const args = ['pkey', '-in', good.keyFile, '-aes256', '-passout', 'pass:secret'];
        return pair(
          good.certFile,
          authority.write('encrypted.pem', execFileSync('openssl', args, { encoding: 'utf8' })),
        );
      },
      /^kvd: key \S+encrypted\.pem: password-protected keys are not supported: remove the password \(openssl pkey -in \S+ -out NEW\)$/,
    ],
    [
      'with a CA that is none',
      () => [...pair(good.certFile, good.keyFile), `--trusted-ca-file=${good.keyFile}`],
      /^kvd: trusted CA \S+: it holds no certificate in PEM, but a private key$/,
    ],
    [
      'with a cipher suite that nobody knows',
      () => [...pair(good.certFile, good.keyFile), '--cipher-suites=TLS_NONE'],
      /^kvd: --cipher-suites: unexpected TLS cipher suite "TLS_NONE"/,
    ],
  ])('%s, like etcd', { timeout: 40_000 }, async (_, make, said) => {
    const flags = make();
    expect(await end('hexkeep', flags)).toEqual([1, expect.stringMatching(said)]);
    const [code] = await end('etcd', flags);
    expect(code).not.toBe(0);
    // etcd must have exited by itself, not been killed by the test.
    expect(code).not.toBe('SIGKILL');
  });
});

it.each(['etcd', 'hexkeep'] as const)(
  '%s generates its own certificates with auto TLS',
  { timeout: 60_000 },
  async (kind) => {
    const size = kind === 'etcd' ? 1 : 3;
    await using cluster = await Cluster.start({
      kind,
      size,
      scheme: 'https',
      flags: ['--auto-tls', '--peer-auto-tls'],
    });
    const endpoint = `--endpoints=https://${cluster.endpoints[0]}`;
    for (const tool of ['etcdctl', 'kvctl'] as const) {
      const put = await run(tool, [
        endpoint,
        '--insecure-transport=false',
        '--insecure-skip-tls-verify',
        'put',
        'k',
        'v',
      ]);
      expect([put.code, put.stdout]).toEqual([0, 'OK\n']);
    }
  },
);
