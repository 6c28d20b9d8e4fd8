import { describe, expect, it } from 'vitest';
import { ConfigError } from '../../src/errors.js';
import { EXAMPLE, RELEASES } from '../../test/support/fakes/etcd-flags.js';
import { toLogSettings, toNodeConfig } from './config.js';
import { parseConfigFile } from './config-file.js';
import { FLAGS, findFlag } from './flags.js';
import { helpText, versionText } from './help.js';
import { parseArguments, parseEnvironment } from './settings.js';

const given = (args: string[]) => Object.fromEntries(parseArguments(args).settings);
const file = (text: string) => Object.fromEntries(parseConfigFile('k.yml', text));

describe('parseArguments', () => {
  it.each([
    [
      ['--name=a', '--data-dir', 'd', '-election-timeout', '500'],
      { name: 'a', 'data-dir': 'd', 'election-timeout': '500' },
    ],
    [['--pre-vote'], { 'pre-vote': 'true' }],
    [['--pre-vote=0'], { 'pre-vote': 'false' }],
    [['-pre-vote=T', '--name', 'x=y'], { 'pre-vote': 'true', name: 'x=y' }],
    [
      ['--initial-cluster', 'a=http://1.1.1.1:1,b=http://1.1.1.1:2'],
      { 'initial-cluster': 'a=http://1.1.1.1:1,b=http://1.1.1.1:2' },
    ],
    [['--name', 'a', '--name', 'b'], { name: 'b' }],
    [['--quota-backend-bytes=-1'], { 'quota-backend-bytes': '-1' }],
    [['--experimental-watch-progress-notify-interval=1s'], { 'watch-progress-notify-interval': '1s' }],
    // Values that leave a feature at its default are accepted.
    [
      ['--client-cert-auth=false', '--cert-file=', '--auth-token=simple', '--cors=*'],
      { 'client-cert-auth': 'false', 'cert-file': '', 'auth-token': 'simple', cors: '*' },
    ],
    [['--max-wals=0', '--logger=zap', '--enable-pprof'], { 'max-wals': '0', logger: 'zap', 'enable-pprof': 'true' }],
    // Obsolete flags of early etcd releases.
    [['--force', '--snapshot=5', '-v', '--name=a'], { name: 'a' }],
    [['--debug', '--name=a'], { 'log-level': 'debug', name: 'a' }],
    [[], {}],
  ])('parses %j', (args, expected) => expect(given(args)).toEqual(expected));

  it.each([
    [['--data-dri=x'], 'unknown flag --data-dri; did you mean --data-dir?'],
    [['--zzzzzzzzzzzzzzz'], "unknown flag --zzzzzzzzzzzzzzz; see 'kvd --help'"],
    [['gateway'], "'gateway' is not a valid flag. See 'kvd --help'"],
    [['--pre-vote', 'false'], "'false' is not a valid flag. See 'kvd --help'"],
    [['--'], "'--' is not a valid flag. See 'kvd --help'"],
    [['--name'], '--name needs a value'],
    [['--pre-vote=maybe'], '--pre-vote: "maybe" is not a boolean: write true or false'],
    [['--snapshot-count=many'], '--snapshot-count: "many" is not a whole number'],
    [
      ['--discovery=http://d'],
      '--discovery: the discovery service is not supported: use --join, --discovery-srv or --initial-cluster',
    ],
    [['--proxy=on'], '--proxy: the v2 API and its proxy are not part of this server'],
    [['--bcrypt-cost=x'], '--bcrypt-cost: "x" is not a whole number'],
  ])('refuses %j', (args, message) => expect(() => given(args)).toThrow(new ConfigError(message)));

  it.each([
    [['--help'], 'help'],
    [['-h'], 'help'],
    [['--name=a', '--version'], 'version'],
    [['--name=a'], 'start'],
  ])('%j asks for %s', (args, kind) => expect(parseArguments(args).request.kind).toBe(kind));
});

describe('parseEnvironment', () => {
  it('reads ETCD_ variables and warns about unknown ones', () => {
    const warnings: string[] = [];
    const settings = parseEnvironment(
      {
        ETCD_NAME: 'n1',
        ETCD_ELECTION_TIMEOUT: '700',
        ETCD_EXPERIMENTAL_WATCH_PROGRESS_NOTIFY_INTERVAL: '3s',
        ETCD_DATA_DIR: '',
        ETCD_NO_SUCH_FLAG: '1',
        ETCDCTL_API: '3',
        PATH: '/bin',
      },
      (message) => warnings.push(message),
    );
    expect(Object.fromEntries(settings)).toEqual({
      name: 'n1',
      'election-timeout': '700',
      'watch-progress-notify-interval': '3s',
    });
    expect(warnings).toEqual(['unrecognized environment variable ETCD_NO_SUCH_FLAG']);
  });

  it('names the invalid variable in its error', () => {
    expect(() => parseEnvironment({ ETCD_PRE_VOTE: 'si' }, () => {})).toThrow('ETCD_PRE_VOTE: "si" is not a boolean');
    expect(() => parseEnvironment({ ETCD_PROXY: 'on' }, () => {})).toThrow(/^ETCD_PROXY: /);
  });
});

describe('parseConfigFile', () => {
  it("reads flags, empty values, lists and etcd's sections", () => {
    const text = `
name: n1
data-dir:
election-timeout: 600
pre-vote: true
auto-compaction-retention: "1"
listen-client-urls: http://127.0.0.1:1,http://127.0.0.1:2
log-outputs: [stderr]
debug: true
client-transport-security:
  cert-file: server.pem
  client-cert-auth: false
  trusted-ca-file:
peer-transport-security:
  cert-file: peer.pem
  allowed-cn: [a, b]
  skip-client-san-verification: true
`;
    expect(file(text)).toEqual({
      name: 'n1',
      'election-timeout': '600',
      'pre-vote': 'true',
      'auto-compaction-retention': '1',
      'listen-client-urls': 'http://127.0.0.1:1,http://127.0.0.1:2',
      'advertise-client-urls': 'http://localhost:2379',
      'log-outputs': 'stderr',
      'log-level': 'debug',
      'cert-file': 'server.pem',
      'client-cert-auth': 'false',
      'peer-cert-file': 'peer.pem',
      'peer-cert-allowed-cn': 'a,b',
      'peer-skip-client-san-verification': 'true',
    });
    expect(file('')).toEqual({});
  });

  it.each([
    ['- a', 'configuration file k.yml: it must be a mapping'],
    ['a: [', 'configuration file k.yml: '],
    ['name: {a: 1}', 'configuration file: name must be a string, a number, a boolean or a flat list'],
    ['pre-vote: maybe', 'configuration file k.yml: pre-vote: "maybe" is not a boolean'],
    [
      'discovery-config:\n  endpoints: [a]',
      'k.yml: discovery-config.endpoints: the discovery service is not supported',
    ],
    ['peer-transport-security: 5', 'peer-transport-security must be a mapping'],
  ])('refuses %j', (text, message) => expect(() => file(text)).toThrow(message));
});

describe("etcd's flags", () => {
  it.each(Object.entries(RELEASES))('%s: all are known', (_, names) => {
    expect(names.split(' ').filter((name) => findFlag(name) === undefined)).toEqual([]);
  });

  it("accept the values of etcd's sample configuration file", () => {
    const settings = parseConfigFile('etcd.conf.yml', EXAMPLE);
    expect(toNodeConfig(settings)).toMatchObject({ name: 'default', autoCompaction: { retentionMs: 3_600_000 } });
    expect(toLogSettings(settings)).toEqual({ level: 'debug', outputs: ['stderr'], format: 'json' });
  });
});

describe('help and version', () => {
  it('lists every flag once, under its group', () => {
    const help = helpText();
    for (const flag of FLAGS) {
      expect(help.split('\n').filter((line) => new RegExp(`^  --${flag.name}(:| )`).test(line))).toHaveLength(1);
    }
    expect(new Set(FLAGS.map((flag) => flag.name)).size).toBe(FLAGS.length);
  });

  it('has examples that are valid command lines', () => {
    const text = helpText().replaceAll('\\\n', '');
    const examples = text.match(/(?<=^ {4}kvd ).*/gm) ?? [];
    expect(examples).toHaveLength(4);
    for (const line of examples) expect(() => toNodeConfig(parseArguments(line.split(/ +/)).settings)).not.toThrow();
  });

  it("gives the version in etcd's form", () => {
    expect(versionText()).toMatch(/^kvd Version: \d+\.\d+\.\d+\netcd Version: 3\.6\.\d+\n/);
    expect(versionText(true)).toMatch(/^etcd Version: 3\.6\.\d+\nkvd Version: \d+\.\d+\.\d+\n/);
  });
});
