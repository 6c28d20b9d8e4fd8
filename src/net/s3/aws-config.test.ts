import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, describe, expect, it } from 'vitest';
import { readAwsConfig } from './aws-config.js';

const HOME = mkdtempSync(join(tmpdir(), 'aws-config-'));
afterAll(() => rmSync(HOME, { recursive: true }));

const CONFIG = `
# A comment.
[default]
region = eu-west-1 ; another one
endpoint_url = http://default.test
[profile backup]
s3 =
  addressing_style = virtual
  region = nested
Region=eu-north-1
services = own
endpoint_url = http://profile.test
max_attempts = 7
ca_bundle = ~/ca.pem
[services own]
sts =
  endpoint_url = http://sts.test
s3 =
  endpoint_url = http://service.test
[ profile  "broken" ]
max_attempts = many
[other]
region = ignored
`;
mkdirSync(join(HOME, '.aws'));
writeFileSync(join(HOME, '.aws', 'config'), CONFIG.replaceAll('\n', '\r\n'));
writeFileSync(join(HOME, '.aws', 'credentials'), '[keys]\nregion = ap-south-1\n');
writeFileSync(join(HOME, 'ca.pem'), '-----BEGIN CERTIFICATE-----');

const BACKUP = { AWS_PROFILE: 'backup' };

describe('the AWS configuration', () => {
  it.each([
    [{}, { profile: undefined, region: 'eu-west-1', endpoint: 'http://default.test', isVirtualHosted: false }],
    [BACKUP, { region: 'eu-north-1', endpoint: 'http://service.test', isVirtualHosted: true, attemptsMax: 7 }],
    [{ AWS_DEFAULT_PROFILE: 'backup' }, { profile: 'backup', ca: '-----BEGIN CERTIFICATE-----' }],
    [
      { AWS_PROFILE: 'keys', AWS_DEFAULT_PROFILE: 'backup' },
      { region: 'ap-south-1', endpoint: undefined },
    ],
    [{ AWS_PROFILE: 'other' }, { region: undefined, attemptsMax: undefined, ca: undefined }],
    [
      { ...BACKUP, AWS_ENDPOINT_URL: 'all', AWS_DEFAULT_REGION: 'old' },
      { endpoint: 'all', region: 'old' },
    ],
    [{ AWS_ENDPOINT_URL: 'all', AWS_ENDPOINT_URL_S3: 's3' }, { endpoint: 's3' }],
    [{ AWS_REGION: 'new', AWS_DEFAULT_REGION: 'old' }, { region: 'new' }],
    [{ AWS_ENDPOINT_URL_S3: 's3', AWS_IGNORE_CONFIGURED_ENDPOINT_URLS: 'TRUE' }, { endpoint: undefined }],
    [
      { ...BACKUP, AWS_S3_ADDRESSING_STYLE: 'auto', AWS_MAX_ATTEMPTS: '2' },
      { isVirtualHosted: false, attemptsMax: 2 },
    ],
    [{ AWS_CONFIG_FILE: '~/absent' }, { region: undefined }],
  ])('with %o is %o', async (env, expected) => {
    expect(await readAwsConfig({ HOME, ...env })).toMatchObject(expected);
  });

  it('may have comments in Latin-1, as in release 0.2.0', async () => {
    const path = join(HOME, 'latin1');
    writeFileSync(path, '# Zürich\n[default]\nregion = eu-central-2\n-----BEGIN CERTIFICATE-----\n', 'latin1');
    expect(await readAwsConfig({ HOME, AWS_CONFIG_FILE: path, AWS_CA_BUNDLE: path })).toMatchObject({
      region: 'eu-central-2',
      ca: expect.stringContaining('BEGIN CERTIFICATE'),
    });
  });

  it.each([
    [{ AWS_PROFILE: 'broken' }, 'max_attempts in the AWS profile broken: write a whole number'],
    [{ AWS_MAX_ATTEMPTS: '0' }, 'AWS_MAX_ATTEMPTS: write a whole number, 1 or more'],
    [{ AWS_S3_ADDRESSING_STYLE: 'host' }, 'write auto, path or virtual'],
    [{ AWS_REGION: 'a\nb' }, 'AWS_REGION: write the name of a region'],
    [{ AWS_CONFIG_FILE: '~/.aws' }, 'it is a directory'],
    [{ AWS_CA_BUNDLE: '~/.aws/config' }, 'has no certificate in PEM'],
  ])('refuses %o', async (env, message) => {
    await expect(readAwsConfig({ HOME, ...env })).rejects.toThrow(message);
  });
});
