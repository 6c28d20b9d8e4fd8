import { expect, it } from 'vitest';
import { withFlagNames } from './standby.js';

it.each([
  ['no connection to a:1 (pass it with tls.ca)', "no connection to a:1 (pass it with kvd's --standby-trusted-ca-file)"],
  ['pass one with tls.cert', "pass one with kvd's --standby-cert-file"],
  ['user name is empty', 'user name is empty: start kvd with --standby-user and --standby-password-file'],
  ['ENOENT: /etc/tls.ca', 'ENOENT: /etc/tls.ca'],
])('names the flag that solves "%s"', (problem, expected) => {
  expect(withFlagNames(problem)).toBe(expected);
});
