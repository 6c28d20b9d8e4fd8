import { expect, it } from 'vitest';
import { config } from '../../../test/support/fakes/node.js';
import { redactLogLine } from './redaction.js';
import { settingsOf } from './settings.js';

it.each([
  [{ error: 'GET https://key:SECRET@s3.example/b failed' }, 'https://[redacted]@s3.example/b failed'],
  [{ error: 'https://user:SE@CRET@s3.example/b' }, 'https://[redacted]@s3.example/b'],
  [{ urls: ['https://s3.example/b?X-Amz-Signature=SECRET'] }, 'https://s3.example/b?[redacted]'],
  [{ msg: 'bad token eyJhbGc.eyJSECRET.SECRET here' }, 'bad token [redacted] here'],
  [{ request: { password: 'SECRET', name: 'anna' } }, '"name":"anna"'],
  [{ value: 'SECRET', key: 'jobs/1' }, '"key":"jobs/1"'],
])('removes the secret from %j', (fields, kept) => {
  const line = redactLogLine(JSON.stringify(fields));
  expect(line).toContain(kept);
  expect(line).not.toContain('CRET');
});

it('reports settings without the cluster token or credentials in URLs', () => {
  const text = JSON.stringify(
    settingsOf({ ...config, clusterToken: 'SECRET', advertiseClientUrls: ['http://a:SECRET@host:2379'] }),
  );
  expect(text).toContain('@host:2379');
  expect(text).not.toContain('SECRET');
});
