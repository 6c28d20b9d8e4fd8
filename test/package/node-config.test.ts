import { describe, expect, it } from 'vitest';
import { toNodeConfig } from '../../cli/kvd/config.js';
import { ConfigError, createNodeConfig, type NodeOptions } from '../../src/node/index.js';

const kvd = toNodeConfig(new Map());
const required = { dataDir: kvd.dataDir, listenClientUrls: kvd.listenClientUrls, listenPeerUrls: kvd.listenPeerUrls };

describe('createNodeConfig', () => {
  it('has the same defaults as kvd', () => {
    expect(kvd).toMatchObject(createNodeConfig(required));
  });

  it('derives the initial cluster and the heartbeat interval from the given options', () => {
    const advertisePeerUrls = ['http://a.example:2380'];
    expect(createNodeConfig({ ...required, name: 'a', advertisePeerUrls, electionMs: 500, zone: 'z' })).toMatchObject({
      initialCluster: [{ name: 'a', peerUrls: advertisePeerUrls }],
      heartbeatMs: 50,
      zone: 'z',
    });
  });

  it.each([
    ['dataDir', undefined],
    ['dataDir', ''],
    ['listenClientUrls', []],
    ['listenPeerUrls', 'http://127.0.0.1:0'],
  ])('rejects %s = %j', (name, value) => {
    const create = () => createNodeConfig({ ...required, [name]: value } as NodeOptions);
    expect(create).toThrow(ConfigError);
    expect(create).toThrow(name);
  });
});
