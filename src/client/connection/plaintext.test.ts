import { expect, it } from 'vitest';
import { Client, RegionalClient } from '../index.js';

it.each([
  [['http://127.0.0.1:1'], 'write https://'],
  [['https://127.0.0.1:1', 'http://127.0.0.1:2'], '"http://127.0.0.1:2" is not encrypted'],
  [['unix:///none/socket'], 'write unixs://'],
])('a client with TLS settings refuses the endpoints %j', (endpoints, message) => {
  expect(() => new Client({ endpoints, tls: {} })).toThrow(message);
});

it('a region with TLS settings refuses a standby without TLS', () => {
  const eu = { endpoints: ['https://127.0.0.1:1'], standby: ['http://127.0.0.1:2'], prefixes: ['a/'], tls: {} };
  expect(() => new RegionalClient({ local: 'eu', regions: { eu } })).toThrow('is not encrypted');
});
