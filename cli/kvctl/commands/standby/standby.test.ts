import { expect, it } from 'vitest';
import { StandbyStatus } from '../../../../proto/gen/standby.js';
import { stateText, statusJson, troubleOf, withFlagNames } from './standby.js';

it.each([
  ['', '', undefined],
  ['a', 'a', 'the standby is not copying its source: a'],
  ['', 'b', 'the standby cannot take over: b'],
  [
    'invalid user ID or password',
    '',
    "the standby is not copying its source: invalid user ID or password: check kvd's --standby-user and --standby-password-file",
  ],
  ['a', 'b', 'the standby is not copying its source: a; the standby cannot take over: b'],
])('reports the problem "%s" and the obstacle "%s"', (problem, obstacle, expected) => {
  expect(troubleOf({ problem, obstacle })).toBe(expected);
});

it.each([
  ['no connection to a:1 (pass it with tls.ca)', "no connection to a:1 (pass it with kvd's --standby-trusted-ca-file)"],
  ['pass one with tls.cert', "pass one with kvd's --standby-cert-file"],
  ['user name is empty', 'user name is empty: start kvd with --standby-user and --standby-password-file'],
  ['ENOENT: /etc/tls.ca', 'ENOENT: /etc/tls.ca'],
])('names the flag that solves "%s"', (problem, expected) => {
  expect(withFlagNames(problem)).toBe(expected);
});

it.each([
  ['following', '', '', 'following'],
  ['following', 'no connection', '', 'following'],
  ['following', 'no connection', 'no space', 'following'],
  ['following', 'compacted', 'compacted', 'stopped'],
  ['superseded', 'restored', 'restored', 'superseded'],
])('names the state %s with the problem "%s" and the obstacle "%s"', (state, problem, obstacle, expected) => {
  expect(stateText({ state, problem, obstacle })).toBe(expected);
  const json: unknown = JSON.parse(statusJson({ ...StandbyStatus.empty(), state, problem, obstacle }));
  expect(json).toMatchObject({ state, problem, obstacle, stopped: expected === 'stopped' });
});
