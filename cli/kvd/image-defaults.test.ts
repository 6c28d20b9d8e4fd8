import { expect, it } from 'vitest';
import { toNodeConfig } from './config.js';
import { withImageDefaults } from './image-defaults.js';

function configOf(given: Record<string, string>, isConfigured = false, dataDirs: readonly string[] = []) {
  const hasData = (dataDir: string): boolean => dataDirs.includes(dataDir);
  return toNodeConfig(withImageDefaults(new Map(Object.entries(given)), { volume: '/data', isConfigured, hasData }));
}

it('a container without settings stores its data in the volume and listens on every address', () => {
  expect(configOf({})).toMatchObject({
    dataDir: '/data',
    listenClientUrls: ['http://0.0.0.0:2379'],
    advertiseClientUrls: ['http://localhost:2379'],
  });
});

it('every explicit setting wins', () => {
  const url = 'http://10.0.0.1:1';
  expect(configOf({ 'data-dir': '/own', 'listen-client-urls': url, 'advertise-client-urls': url })).toMatchObject({
    dataDir: '/own',
    listenClientUrls: [url],
    advertiseClientUrls: [url],
  });
  expect(configOf({ 'advertise-client-urls': url }).advertiseClientUrls).toEqual([url]);
});

it.each([{ 'cert-file': 'a.pem', 'key-file': 'a.key' }, { 'auto-tls': 'true' }])(
  '%j opens no plaintext port',
  (tls) => {
    expect(configOf(tls).listenClientUrls).toEqual(['https://0.0.0.0:2379']);
  },
);

it('a container with arguments gets the volume, but no port that it did not ask for', () => {
  expect(configOf({ name: 'a' }, true)).toMatchObject({
    dataDir: '/data',
    listenClientUrls: ['http://localhost:2379'],
  });
});

it('never starts empty beside the data that the previous image wrote', () => {
  expect(configOf({ name: 'a' }, true, ['a.etcd']).dataDir).toBe('a.etcd');
  expect(() => configOf({ 'data-dir': '/own' }, false, ['/data'])).toThrow('remove the variable, or move the data');
  expect(configOf({ 'data-dir': '/own' }, false, ['/data', '/own']).dataDir).toBe('/own');
});
