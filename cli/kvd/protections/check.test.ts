import { mkdirSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { describe, expect, it, onTestFinished } from 'vitest';
import { ConfigError } from '../../../src/errors.js';
import { DEPLOYMENTS, type Written } from '../../../test/support/fakes/deployments.js';
import { removeFolder, temporaryFolder } from '../../../test/support/harness/cleanup.js';
import { loadWritten } from '../../../test/support/harness/written-settings.js';
import { toNodeConfig } from '../config.js';
import { FLAGS, flagByName } from '../flags.js';
import { PROTECTIONS } from './table.js';

const line = (text: string): Written => ({ args: text.split(' ') });
const clientsAt = (urls: string): string => `--listen-client-urls=${urls} --advertise-client-urls=https://a:1`;
const CERT = '--cert-file=c --key-file=k';
const PEER_CERT = '--peer-cert-file=c --peer-key-file=k';
const TLS = `${clientsAt('https://10.0.0.1:1')} ${CERT}`;
const PEER_TLS = `--listen-peer-urls=https://10.0.0.1:2 ${PEER_CERT}`;
const MIXED_PEERS = `--listen-peer-urls=https://10.0.0.1:2,http://10.0.0.1:3 ${PEER_CERT} --peer-trusted-ca-file=ca`;
const TLS_FILE = 'listen-client-urls: https://10.0.0.1:1\ncert-file: c\nkey-file: k\n';
const PEER_SECTION = `listen-peer-urls: https://10.0.0.1:2
peer-transport-security: {cert-file: c, key-file: k, peer-client-cert-auth: true, trusted-ca-file: ca}`;

async function expectRefusal(written: Written, message: string | RegExp): Promise<void> {
  const loading = loadWritten(written);
  await expect(loading).rejects.toThrow(ConfigError);
  await expect(loading).rejects.toThrow(message);
}

type Refusal = [written: Written, message: string | RegExp];

it('the table has only flags, and every flag for a certificate, a secret or a directory', () => {
  expect([...PROTECTIONS.keys()].filter((name) => !flagByName.has(name))).toEqual([]);
  const sensitive = /cert|tls|-ca-|crl|key-|password|token-file|encrypt|^backup|^audit|^auth|-dir$/;
  const missing = FLAGS.filter(
    ({ name, effect }) => effect === 'used' && sensitive.test(name) && !PROTECTIONS.has(name),
  );
  expect(missing.map(({ name }) => name)).toEqual(['self-signed-cert-validity']);
});

describe('a member does not start with a protection', () => {
  it.each<Refusal>([
    [
      { file: 'name: a', args: ['--auth-root-password-file=p'] },
      /^--auth-root-password-file would be ignored, because .*kvd.yml replaces/,
    ],
    [{ file: 'name: a', env: { ETCD_ENCRYPTION_KEY_FILE: 'k' } }, 'or remove ETCD_ENCRYPTION_KEY_FILE'],
    [{ file: 'data-dir: a', env: { ETCD_DATA_DIR: 'b' } }, 'give "data-dir" the same value there'],
    [{ file: TLS_FILE, args: ['--client-cert-auth'] }, '--client-cert-auth would be ignored'],
    [{ file: 'encryption-key-file: k\nencryption-off: yes', args: ['--encryption-off=false'] }, 'would be ignored'],
    [{ file: 'audit-log: a\naudit-log: b' }, 'audit-log would be ignored, because it is repeated'],
    [{ file: 'data-dir: a\ndata-dir:' }, 'data-dir would be ignored'],
    [{ file: 'Data-Dir: a\ndata-dir: b' }, 'Data-Dir would be ignored'],
    [{ file: 'name: a\n---\nbackup-target: b' }, 'backup-target would be ignored'],
    [{ file: `${TLS_FILE}client-transport-security: {cert-file: other}` }, 'cert-file would be ignored'],
    [
      {
        file: `${TLS_FILE}client-transport-security: {trusted-ca-file: ca}\nclient-transport-security: {auto-tls: no}`,
      },
      'client-transport-security.trusted-ca-file would be ignored',
    ],
    [{ file: 'name: a', env: { ETCD_DATA_DIR: '/var/lib/etcd/default' } }, 'ETCD_DATA_DIR would be ignored'],
    [{ file: 'name: a', args: ['--config-file=security.yml'] }, '--config-file: security.yml would be ignored'],
    [{ file: 'config-file: security.yml' }, 'reads only one configuration file'],
    [line('--name --client-cert-auth'), '--name needs a value, but is followed by --client-cert-auth'],
    [line('--zone -encryption-key-file=k'), 'is followed by --encryption-key-file:'],
    [line('--data-dir --name=a'), '--data-dir needs a value'],
    [{ args: ['--wal-dir='], env: { ETCD_WAL_DIR: 'w' } }, 'an empty --wal-dir overrides it'],
  ])('that is ignored: %j', expectRefusal);

  it.each<Refusal>([
    [line('--auth-root-password-file='), '--auth-root-password-file is empty'],
    [line('--encryption-key-file='), '--encryption-key-file is empty'],
    [{ file: 'encryption-key-file:' }, 'encryption-key-file is empty'],
    [{ env: { ETCD_ENCRYPTION_KEY_COMMAND: '' } }, 'ETCD_ENCRYPTION_KEY_COMMAND is empty'],
    [{ env: { ETCD_BACKUP_TARGET: '' } }, 'without this backup setting: give it a value, or remove it'],
    [line('--backup-target=b --backup-encryption-key-file='), '--backup-encryption-key-file is empty'],
    [{ file: "audit-log: ''" }, 'audit-log is empty'],
    [line('--data-dir='), '--data-dir is empty'],
    [line('--config-file='), '--config-file is empty'],
    [line(`${TLS} --trusted-ca-file=`), '--trusted-ca-file is empty'],
    [line(`${TLS} --trusted-ca-file=ca --client-cert-allowed-cn=,`), '--client-cert-allowed-cn is empty'],
    [line(`${PEER_TLS} --peer-trusted-ca-file=ca --peer-crl-file=`), '--peer-crl-file is empty'],
  ])('that is empty: %j', expectRefusal);

  it.each<Refusal>([
    [{ file: 'auth-root-pasword-file: p' }, /auth-root-pasword-file is unknown.* write "auth-root-password-file"/],
    [{ file: 'encryption_key_file: k' }, 'write "encryption-key-file"'],
    [{ file: 'data-encryption-key-file: k' }, 'write "encryption-key-file"'],
    [{ env: { ETCD_DATA_ENCRYPTION_KEY_FILE: 'k' } }, 'write ETCD_ENCRYPTION_KEY_FILE'],
    [{ file: 'client-crl: c' }, 'write "client-crl-file"'],
    [{ file: 'peer-transport-security: {crl: c}' }, 'write "peer-crl-file"'],
    [{ file: 'dataDir: d' }, 'write "data-dir"'],
    [{ file: 'data-dri: d' }, 'write "data-dir"'],
    [{ file: '--wal-dir: d' }, 'write "wal-dir"'],
    [{ file: 'ETCD_DATA_DIR: d' }, 'write "data-dir"'],
    [{ file: 'backup-dir: d' }, 'write "backup-target"'],
    [{ file: 'backup: {target: b}' }, 'write "backup-target" at the top level'],
    [{ file: 'etcd: {member: {data-dir: d}}' }, 'etcd.member.data-dir is unknown'],
    [{ file: 'client-transport-security: {encryption-key-file: k}' }, 'write "encryption-key-file"'],
    [{ file: 'client-transport-security: {crl-file: c}' }, 'write "client-crl-file"'],
    [{ file: 'peer-transport-securty: {client-cert-auth: true}' }, 'write "peer-client-cert-auth"'],
    [{ file: 'peer-transport-security: {peer-cert-file: c}' }, 'write "peer-cert-file"'],
    [{ file: 'common: &c {data_dir: d}\n<<: *c' }, 'data_dir is unknown'],
    [{ env: { ETCD_ENCRYPTON_KEY_FILE: 'k' } }, 'write ETCD_ENCRYPTION_KEY_FILE'],
    [{ env: { ETCD_DATA_DIR: 'a', ETCD_DATADIR: 'b' } }, 'ETCD_DATADIR is unknown'],
    [{ env: { HEXKEEP_DATA_DIR: 'd' } }, 'write ETCD_DATA_DIR'],
    [{ env: { KVD_AUDIT_LOG: 'a' } }, 'write ETCD_AUDIT_LOG'],
    [{ env: { etcd_backup_target: 'b' } }, 'write ETCD_BACKUP_TARGET'],
    [line('--config=kvd.yml'), /^--config is unknown.* write --config-file/],
    [{ env: { ETCD_JOIN_TOKEN: 'sesame' } }, /^(?!.*sesame).*write ETCD_JOIN_TOKEN_FILE with the path/],
    [{ file: PEER_SECTION.replace(', trusted-ca-file: ca', '') }, 'write "peer-client-cert-auth"'],
    [{ file: PEER_SECTION.replace(':2', ':2,http://10.0.0.1:3') }, 'write "peer-client-cert-auth"'],
    [{ env: { ETCD_CONFG_FILE: 'f' } }, 'write ETCD_CONFIG_FILE'],
    [{ ...line(TLS), env: { ETCD_CA_FILE: 'ca' } }, 'write ETCD_TRUSTED_CA_FILE'],
    [{ env: { ETCD_ROOT_PASSWORD_FILE: 'p' } }, 'write ETCD_AUTH_ROOT_PASSWORD_FILE'],
  ])('that is nearly spelled right: %j', expectRefusal);

  it.each<Refusal>([
    [{ file: 'encrypt-at-rest: true' }, /encrypt-at-rest is unknown.* such as encryption-key-file/],
    [{ file: 'admin_password: sesame' }, /^(?!.*sesame).* such as auth-root-password-file/],
    [{ file: 'enableTLSForPeer: true' }, 'such as peer-cert-file'],
    [{ file: 'auth: {enabled: true}' }, 'auth.enabled is unknown'],
    [{ file: 'backup-target: b\nbackup-keep-days: 30' }, 'backup-keep-days is unknown'],
    [{ env: { ETCD_BACKUP_S3_BUCKET: 'b' } }, 'ETCD_BACKUP_S3_BUCKET is unknown'],
    [{ ...line(TLS), env: { KVD_REQUIRE_CLIENT_CERTS: '1' } }, 'such as trusted-ca-file'],
    [{ env: { ETCD_CRL_URL: 'u' } }, 'such as client-crl-file'],
  ])('whose unknown name speaks of one: %j', expectRefusal);

  it.each<Refusal>([
    [line(CERT), '--cert-file has no effect on http://localhost:2379, which has no TLS: write an https:// URL'],
    [line('--auto-tls'), '--auto-tls has no effect'],
    [line('--client-cert-auth'), '--client-cert-auth has no effect on http://localhost:2379'],
    [line(`${TLS} --client-cert-auth`), '--client-cert-auth has no effect without --trusted-ca-file'],
    [line(`${TLS} --client-cert-allowed-cn=a`), '--client-cert-allowed-cn has no effect without --trusted-ca-file'],
    [line(`${TLS} --client-cert-allowed-hostname=a`), 'without --trusted-ca-file'],
    [line(`${TLS} --client-crl-file=a`), '--client-crl-file has no effect without --trusted-ca-file'],
    [
      line(`${clientsAt('https://10.0.0.1:1,http://0.0.0.0:2')} ${CERT} --trusted-ca-file=ca`),
      'on http://0.0.0.0:2, where other machines need no certificate',
    ],
    [line(`${TLS} --trusted-ca-file=ca --listen-client-http-urls=http://[::]:2`), 'in --listen-client-http-urls'],
    [line(PEER_CERT), '--peer-cert-file has no effect on http://localhost:2380'],
    [line('--peer-auto-tls'), '--peer-auto-tls has no effect'],
    [line('--listen-peer-urls=unix://p --peer-client-cert-auth'), 'has no effect on unix://p'],
    [line(`${PEER_TLS} --peer-client-cert-auth`), 'without --peer-trusted-ca-file'],
    [line(`${PEER_TLS} --peer-cert-allowed-cn=a`), 'without --peer-trusted-ca-file'],
    [line(`${PEER_TLS} --peer-crl-file=a`), 'without --peer-trusted-ca-file'],
    [line(`${MIXED_PEERS} --peer-client-cert-auth`), 'on http://10.0.0.1:3'],
    [line('--peer-client-cert-file=c --peer-client-key-file=k'), 'without --peer-cert-file'],
    [line('--backup-retention=168h'), '--backup-retention has no effect without --backup-target'],
    [line('--backup-encryption-key-file=k'), 'without --backup-target'],
    [line('--backup-target=bucket/a --backup-s3-endpoint=https://s3.example'), 'write s3://BUCKET/FOLDER'],
    [line('--audit-log-filter=verb=read'), '--audit-log-filter has no effect without --audit-log'],
  ])('that has no effect: %j', expectRefusal);

  it.each<Refusal>([
    [{ env: { ETCD_DATA_DIR: 'data\r' } }, 'ends in a carriage return (U+000D)'],
    [{ file: 'wal-dir: "wal "' }, '--wal-dir: the path "wal " ends in a space (U+0020)'],
    [line('--backup-target=s3://bucket/a\u200b'), 'a zero-width space (U+200B)'],
    [line('--audit-log=a\u2060'), 'an invisible character (U+2060)'],
    [line('--config-file=/kvd.yml\u00a0'), 'the path ends in a no-break space (U+00A0)'],
  ])('whose path ends in an invisible character: %j', expectRefusal);
});

it("refuses Bitnami's root password outside its scripts without quoting it, unless the member has a login", async () => {
  const env = { ETCD_ROOT_PASSWORD: 'sesame' };
  await expectRefusal(
    { env },
    /^ETCD_ROOT_PASSWORD is unknown(?!.*sesame).*ETCD_AUTH_ROOT_PASSWORD_FILE with the path/,
  );
  expect((await loadWritten({ env, args: ['--auth-root-password-file=p'] })).get('auth-root-password-file')).toBe('p');
});

it('names the place of a YAML mistake, without an excerpt or a dangling colon', () =>
  expectRefusal({ file: 'name: a\ndata-dir=d\nzone: z' }, /at line 2, column 1$/));

it('says where the data is, so that a corrected directory does not start empty', async () => {
  await expect(loadWritten({ file: 'name: a\ndata_dir: d' }, (dataDir) => dataDir === 'a.etcd')).rejects.toThrow(
    `The member's data is in ${resolve('a.etcd')}`,
  );
  await expect(loadWritten(line('--data-dir='), (dataDir) => dataDir === '')).rejects.toThrow(
    `The member's data is in ${resolve('.')}:`,
  );
});

it("lets a file replace a package's directory, unless only that directory has the data", async () => {
  const packaged = '/var/lib/etcd/default';
  const written = { env: { ETCD_DATA_DIR: packaged }, file: 'data-dir: /srv/etcd' };
  await expect(loadWritten(written, (dataDir) => dataDir === packaged)).rejects.toThrow('ETCD_DATA_DIR would be');
  expect((await loadWritten(written, () => true)).get('data-dir')).toBe('/srv/etcd');
});

it('keeps using an existing directory whose name ends in an invisible character', async () => {
  const folder = temporaryFolder('invisible');
  onTestFinished(() => removeFolder(folder));
  const path = join(folder, 'data\r');
  mkdirSync(path);
  const warnings: string[] = [];
  const settings = await loadWritten({ env: { ETCD_DATA_DIR: path } }, undefined, (text) => warnings.push(text));
  expect([settings.get('data-dir'), warnings]).toEqual([path, [expect.stringContaining('a carriage return')]]);
});

describe('a member starts', () => {
  const starts = async (written: Written): Promise<void> =>
    expect(toNodeConfig(await loadWritten(written)).listenClientUrls).not.toEqual([]);

  it.each(Object.entries(DEPLOYMENTS))('with %s', (_, written) => starts(written));

  it.each<Written>([
    line(
      `${clientsAt('https://10.0.0.1:1,http://127.0.0.1:2,http://[::1]:2,unix://s')} ${CERT} --trusted-ca-file=ca --client-cert-auth`,
    ),
    line(`${clientsAt('https://10.0.0.1:1,http://10.0.0.1:2')} ${CERT}`),
    line(`--listen-metrics-urls=https://0.0.0.0:1 ${CERT}`),
    line(MIXED_PEERS),
    line(`--initial-advertise-peer-urls=https://proxy:1 ${PEER_CERT} --peer-trusted-ca-file=ca`),
    line('--data-dir=a --data-dir=b'),
    line('--initial-cluster-token --name --data-dir -d'),
    { file: PEER_SECTION },
    { file: 'name: a', args: ['--peer-skip-client-san-verification'] },
    { file: 'name: a', env: { ETCD_CONFIG_FILE: '/etc/default.yml', HEXKEEP_JOIN_TOKEN: 'for Compose' } },
    line('--encryption-key-file= --encryption-key-command=true'),
    { args: ['--data-dir=a'], env: { ETCD_DATA_DIR: 'b' } },
    { args: ['--audit-log=a'], env: { ETCD_AUDIT_LOG: '' } },
    { args: ['--encryption-key-command=printenv ETCD_ENCRYPTION_KEY'], env: { ETCD_ENCRYPTION_KEY: 'k' } },
    { file: 'data-dir: ~/d', args: ['--data-dir=/home/a/d/', '--log-level=debug'], env: { HOME: '/home/a' } },
    { file: 'name: a', env: { ETCD_PROXY: 'on', ETCD_CONFIGFILE: 'f' } },
    {
      file: 'auth-protect-status: yes\nauth-token-ttl: 1_000',
      env: { ETCD_AUTH_PROTECT_STATUS: '1', ETCD_AUTH_TOKEN_TTL: '1000' },
    },
    { file: 'author: anna\nuse-tls: false\nadmin-password:\ndiscovery-config: {auth: {password: p}}' },
    { args: ['--auth-root-password-file=p'], env: { ETCD_PASSWORD: 'for a probe' } },
    { file: 'backup-target: b\nbackup-retention: 0\naudit-log: a\naudit-log: a' },
    { file: 'owner: team\nlog-levle: debug\nclient_cert_file: c\nnotes: &n {self: *n}' },
    {
      file: 'x-tls: &t {cert-file: c, key-file: k}\npeer-transport-security: *t\nlisten-peer-urls: https://10.0.0.1:2',
    },
  ])('with %j', starts);
});
