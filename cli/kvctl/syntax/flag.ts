// Typed command-line flags, and the global flags.

import { durationMs, parseBool, parseInt64, SyntaxProblem } from './go-format.js';

export type FlagKind = 'string' | 'bool' | 'count' | 'count or auto' | 'int' | 'int or auto' | 'duration' | 'list';

function parseCount(text: string): number {
  const value = Number(text);
  // An unset shell variable would otherwise become 0, which often turns a check or a limit off.
  if (text.trim() === '' || !Number.isInteger(value) || value < 0) throw new SyntaxProblem('write a whole number');
  return value;
}

/** Saturates, because 2^63 - 1, which scripts use for "no limit", would round to a number that is encoded as negative. */
const parseInteger = (text: string): number =>
  Math.max(Number.MIN_SAFE_INTEGER, Math.min(Number.MAX_SAFE_INTEGER, Number(parseInt64(text, 0))));

const PARSERS: Readonly<Record<FlagKind, (text: string) => unknown>> = {
  string: (text) => text,
  bool: parseBool,
  count: parseCount,
  'count or auto': (text) => (text.toLowerCase() === 'auto' ? 'auto' : parseCount(text)),
  int: parseInteger,
  'int or auto': (text) => (text.toLowerCase() === 'auto' ? 'auto' : parseInteger(text)),
  duration: durationMs,
  list: (text) => (text === '' ? [] : text.split(',')),
};

export class Flag {
  /** The long name without its dashes. */
  readonly title: string;
  readonly kind: FlagKind;
  /** The default, written as on a command line. */
  readonly fallback: string;
  readonly description: string;
  readonly letter: string | undefined;

  constructor(title: string, kind: FlagKind, fallback: string, description: string, letter?: string) {
    this.title = title;
    this.kind = kind;
    this.fallback = fallback;
    this.description = description;
    this.letter = letter;
  }

  /** The property that holds the flag's value: `prevKv` for `--prev-kv`. */
  get property(): string {
    return this.title.replace(/-(.)/g, (_, letter: string) => letter.toUpperCase());
  }

  /** The default as `--help` shows it. */
  get shown(): string {
    return this.kind === 'string' ? `"${this.fallback}"` : this.kind === 'list' ? `[${this.fallback}]` : this.fallback;
  }

  /** Throws SyntaxProblem if `text` is not a valid value. */
  parse(text: string): unknown {
    return PARSERS[this.kind](text);
  }
}

export const switchFlag = (title: string, help: string, letter?: string): Flag =>
  new Flag(title, 'bool', 'false', help, letter);

/** Every command of etcdutl 3.7 takes it. It limits the wait for the lock of a database file, which kvctl never takes. */
export const ETCDUTL_TIMEOUT = new Flag(
  'timeout',
  'duration',
  '10s',
  'as in etcdutl; kvctl never waits for a file lock',
);

export const GLOBAL_FLAGS: readonly Flag[] = [
  new Flag('auth-jwt-token', 'string', '', 'authenticate with this token instead of --user'),
  new Flag('cacert', 'string', '', "PEM file with the CAs that may have signed the server's certificate"),
  new Flag('cert', 'string', '', 'PEM file with a client certificate to present to the server'),
  new Flag('command-timeout', 'duration', '5s', 'how long to wait for the response to one request'),
  switchFlag('debug', 'print the values of the global flags to standard error'),
  new Flag('dial-timeout', 'duration', '2s', 'how long to wait for a connection'),
  new Flag('discovery-srv', 'string', '', "look up the endpoints in this domain's DNS SRV records", 'd'),
  new Flag('discovery-srv-name', 'string', '', 'suffix of those records, as in _etcd-client-SUFFIX._tcp'),
  new Flag('endpoints', 'list', '127.0.0.1:2379', 'client addresses of members, separated by commas'),
  switchFlag('hex', 'show keys and values in hexadecimal'),
  new Flag('insecure-discovery', 'bool', 'true', 'false: use only the TLS endpoints that --discovery-srv finds'),
  switchFlag('insecure-skip-tls-verify', 'trust any server certificate; this allows a man-in-the-middle attack'),
  new Flag('insecure-transport', 'bool', 'true', 'false: use TLS for endpoints without https:// too'),
  new Flag(
    'keepalive-time',
    'duration',
    '2s',
    'ping the server after this much silence, but after 10s at the earliest',
  ),
  new Flag('keepalive-timeout', 'duration', '6s', 'drop the connection if a ping gets no response for this long'),
  new Flag('key', 'string', '', 'PEM file with the private key for --cert'),
  new Flag('max-recv-bytes', 'int', '0', 'fail if a response is larger than this; 0 sets no limit'),
  new Flag('max-request-bytes', 'int', '0', 'do not send a request larger than this; 0 leaves the limit to the server'),
  new Flag(
    'output-version',
    'string',
    '3.4',
    '3.6 or 3.7: use the columns, tables and streams of that etcdctl where they differ from 3.4',
  ),
  new Flag('password', 'string', '', 'the password of --user, whose whole value is then the name'),
  new Flag('user', 'string', '', 'log in as NAME or NAME:PASSWORD; kvctl asks for a missing password'),
  new Flag('write-out', 'string', 'simple', 'how to print results: simple, table, json, fields or protobuf', 'w'),
];

export interface GlobalOptions {
  readonly authJwtToken: string;
  readonly cacert: string;
  readonly cert: string;
  readonly commandTimeout: number;
  readonly debug: boolean;
  readonly dialTimeout: number;
  readonly discoverySrv: string;
  readonly discoverySrvName: string;
  readonly endpoints: readonly string[];
  readonly hex: boolean;
  readonly insecureDiscovery: boolean;
  readonly insecureSkipTlsVerify: boolean;
  readonly insecureTransport: boolean;
  readonly keepaliveTime: number;
  readonly keepaliveTimeout: number;
  readonly key: string;
  readonly maxRecvBytes: number;
  readonly maxRequestBytes: number;
  readonly outputVersion: string;
  readonly password: string;
  readonly user: string;
  readonly writeOut: string;
}
