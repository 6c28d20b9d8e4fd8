import { expect, it } from 'vitest';
import { addressOf, hasValidHost } from './config.js';

it.each([
  ['http://a.test:80', 'a.test:80', true],
  ['https://[0::1]:2380', 'https://[::1]:2380', true],
  ['unix:///run/a.sock', 'unix:///run/a.sock', true],
  ['http://[fe80::1%25eth0]:2380', '[fe80::1%eth0]:2380', true],
  ['https://[fe80::1%25eth0]:2380', 'https://[fe80::1%eth0]:2380', true],
  // Earlier releases have stored such URLs in the member list.
  ['http://10.0.0.256:2380', '10.0.0.256:2380', false],
  ['http://fd00::1:2380', 'fd00::1:2380', false],
  ['https://a b:2380', 'https://a b:2380', false],
])('%s has the address %s', (url, address, isValid) => {
  expect([addressOf(url), hasValidHost(url)]).toEqual([address, isValid]);
});

it('refuses text that is not a URL', () => {
  expect(() => addressOf('10.0.0.1:2380')).toThrow('is not a URL');
});
