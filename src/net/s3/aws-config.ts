// The settings of an S3 client, from the variables and files that the AWS CLI reads, with its order of precedence.

import { join } from 'node:path';
import { ConfigError } from '../../errors.js';
import { isMissing } from '../../runtime/io-errors.js';
import { readUserFileAsync } from '../../runtime/user-file.js';
import { decodeTextLeniently, NOT_TEXT } from '../../text-file.js';
import type { Environment } from '../../x509/system-store.js';

export interface AwsConfig {
  /** Undefined unless a variable names one. */
  readonly profile: string | undefined;
  /** Not validated, and undefined if none is configured. */
  readonly endpoint: string | undefined;
  readonly region: string | undefined;
  readonly isVirtualHosted: boolean;
  readonly attemptsMax: number | undefined;
  /** Certificates in PEM. */
  readonly ca: string | undefined;
}

/** By the name of the section. A nested setting has a name such as `s3.addressing_style`. */
type Sections = Map<string, Record<string, string>>;

/** A value, and the name by which messages refer to it. */
type Setting = readonly [value: string, name: string];

function parseSections(text: string): Sections {
  const sections: Sections = new Map();
  let section: Record<string, string> = {};
  let parent: { readonly name: string; readonly indent: number } | undefined;
  for (const line of text.split(/\r\n?|\n/)) {
    const content = line.replace(/(^|\s)[#;].*/, '').trim();
    const [, title] = /^\[(.*)\]$/.exec(content) ?? [];
    if (title !== undefined) {
      const name = title.trim().replace(/\s+/, ' ').replace(/["']/g, '');
      section = sections.get(name) ?? {};
      sections.set(name, section);
      parent = undefined;
    }
    const [, key, value = ''] = /^([\w-]+)\s*=\s*(.*)$/.exec(content) ?? [];
    if (key === undefined) continue;
    const [name, indent] = [key.toLowerCase(), line.search(/\S/)];
    if (parent !== undefined && indent > parent.indent) section[`${parent.name}.${name}`] = value;
    else {
      section[name] = value;
      parent = value === '' ? { name, indent } : undefined;
    }
  }
  return sections;
}

function inHome(path: string, env: Environment): string {
  const home = env['HOME'] || env['USERPROFILE'];
  return home && path.startsWith('~/') ? join(home, path.slice(2)) : path;
}

/** A file that does not exist is empty. So is one in a home directory that a service may not read. */
async function readSections(env: Environment, variable: string, fallback: string): Promise<Sections> {
  const path = inHome(env[variable] || fallback, env);
  const file = await readUserFileAsync(variable, path).catch((error: unknown) => {
    if (!isMissing(error) && env[variable]) throw error;
  });
  // Other tools own these files, so a comment in another encoding must not stop a member.
  return parseSections(file === undefined ? '' : (decodeTextLeniently(file.bytes) ?? file.fail(NOT_TEXT)));
}

async function readCa([value, name]: Setting, env: Environment): Promise<string | undefined> {
  if (value === '') return undefined;
  const file = await readUserFileAsync(name, inHome(value, env));
  const text = decodeTextLeniently(file.bytes) ?? file.fail(NOT_TEXT);
  return text.includes('BEGIN CERTIFICATE') ? text : file.fail('it has no certificate in PEM');
}

function checked([value, name]: Setting, pattern: RegExp, advice: string): string {
  if (value !== '' && !pattern.test(value)) throw new ConfigError(`${name}: write ${advice}`);
  return value;
}

/** Rejects with ConfigError. Credentials are not part of the result, because they change while a process runs. */
export async function readAwsConfig(env: Environment): Promise<AwsConfig> {
  const profile = env['AWS_PROFILE'] || env['AWS_DEFAULT_PROFILE'] || undefined;
  const name = profile ?? 'default';
  const config = await readSections(env, 'AWS_CONFIG_FILE', '~/.aws/config');
  const credentials = await readSections(env, 'AWS_SHARED_CREDENTIALS_FILE', '~/.aws/credentials');
  const values = {
    ...(name === 'default' && config.get(name)),
    ...config.get(`profile ${name}`),
    ...credentials.get(name),
  };
  const setting = (key: string, ...variables: string[]): Setting => {
    const variable = variables.find((each) => env[each]);
    return variable === undefined
      ? [values[key] ?? '', `${key} in the AWS profile ${name}`]
      : [env[variable] as string, variable];
  };
  const [ignoresEndpoints] = setting('ignore_configured_endpoint_urls', 'AWS_IGNORE_CONFIGURED_ENDPOINT_URLS');
  const ofService = config.get(`services ${values['services']}`)?.['s3.endpoint_url'];
  const endpoint = env['AWS_ENDPOINT_URL_S3'] || env['AWS_ENDPOINT_URL'] || ofService || values['endpoint_url'];
  const region = setting('region', 'AWS_REGION', 'AWS_DEFAULT_REGION');
  // The AWS CLI has no variable for the style, but a container often has no configuration file.
  const style = setting('s3.addressing_style', 'AWS_S3_ADDRESSING_STYLE');
  const attempts = setting('max_attempts', 'AWS_MAX_ATTEMPTS');
  return {
    profile,
    endpoint: (ignoresEndpoints.toLowerCase() !== 'true' && endpoint) || undefined,
    region: checked(region, /^[ -~]+$/, 'the name of a region, such as eu-west-1') || undefined,
    isVirtualHosted: checked(style, /^(auto|path|virtual)$/, 'auto, path or virtual') === 'virtual',
    attemptsMax: Number(checked(attempts, /^0*[1-9]\d*$/, 'a whole number, 1 or more')) || undefined,
    ca: await readCa(setting('ca_bundle', 'AWS_CA_BUNDLE'), env),
  };
}
