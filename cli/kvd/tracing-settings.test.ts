import { describe, expect, it } from 'vitest';
import { parseArguments } from './settings.js';
import { slowThresholdsOf, tracingOf } from './tracing-settings.js';

const settingsOf = (...args: string[]) => parseArguments(args).settings;
const tracing = (...args: string[]) =>
  tracingOf(settingsOf('--experimental-enable-distributed-tracing', ...args), 'n1');

describe('the flags of the slow-request log', () => {
  it("have etcd's defaults, which 0 selects too", () => {
    expect(slowThresholdsOf(settingsOf('--warning-apply-duration=0s'))).toEqual({ requestMs: 300, applyMs: 100 });
    expect(slowThresholdsOf(settingsOf('--experimental-warning-unary-request-duration=2s')).requestMs).toBe(2_000);
    expect(() => slowThresholdsOf(settingsOf('--warning-apply-duration=soon'))).toThrow('is not a duration');
  });
});

describe('the tracing flags', () => {
  it('have no effect unless tracing is enabled', () => {
    expect(tracingOf(settingsOf('--distributed-tracing-address=?'), 'n1')).toBeUndefined();
  });

  it('give the rate per million, and name the instance after the member by default', () => {
    expect(tracing('--distributed-tracing-sampling-rate=2500')).toMatchObject({
      samplingRatio: 0.0025,
      instanceId: 'n1',
    });
    for (const rate of [-1, 1_000_001])
      expect(() => tracing(`--distributed-tracing-sampling-rate=${rate}`)).toThrow('is not between 0 and 1000000');
  });

  it.each([
    ['collector:4317', 'http://collector:4317'],
    ['[::1]:4317', 'http://[::1]:4317'],
    ['https://collector:4317', 'https://collector:4317'],
    ['unix:///run/otlp.sock', 'unix:///run/otlp.sock'],
  ])('accept the address %s', (address, url) => {
    expect(tracing(`--distributed-tracing-address=${address}`)?.url).toBe(url);
  });

  it.each(['collector', 'collector:99999', 'http://collector:4318/v1/traces', 'ftp://collector:1'])(
    'reject the address %s',
    (address) => expect(() => tracing(`--distributed-tracing-address=${address}`)).toThrow('is not an address'),
  );
});
