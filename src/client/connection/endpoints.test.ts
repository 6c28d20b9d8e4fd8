import { expect, it } from 'vitest';
import { parseEndpoint } from './endpoints.js';

it.each([
  [':2379', 'localhost:2379'],
  ['http://:2379/', 'localhost:2379'],
  ['http://[::1]:2379', '[::1]:2379'],
  ['[fe80::1%eth0]:2379', '[fe80::1%eth0]:2379'],
  ['[fe80::1%251]:2379', '[fe80::1%251]:2379'],
  ['http://[fe80::1%25eth0]:2379', '[fe80::1%eth0]:2379'],
  ['http://[fe80::1%eth0]:2379', '[fe80::1%eth0]:2379'],
  ['unix:2379', 'unix:2379'],
])('%s is the address %s', (endpoint, address) => {
  expect(parseEndpoint(endpoint)).toEqual({ address, tls: undefined });
});

it.each(['', 'a', 'a:', 'http://a', 'a:1/b', 'ftp://a:1'])('"%s" is not an endpoint', (endpoint) => {
  expect(() => parseEndpoint(endpoint)).toThrow(TypeError);
});
