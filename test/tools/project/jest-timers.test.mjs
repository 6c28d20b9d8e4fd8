import { giveOneRide, withCluster } from './checks.mjs';

test('a cluster works with a fake Date', async () => {
  const timers = ['setTimeout', 'clearTimeout', 'setInterval', 'clearInterval', 'setImmediate', 'clearImmediate'];
  jest.useFakeTimers({ now: 0, doNotFake: [...timers, 'nextTick', 'queueMicrotask', 'performance', 'hrtime'] });
  const warn = jest.spyOn(process, 'emitWarning');
  await withCluster(1, (_, client) => giveOneRide(client));
  expect([Date.now(), warn.mock.calls]).toEqual([0, []]);
});

test('a cluster works with fake timers that advance, and warns of them', async () => {
  jest.useFakeTimers({ advanceTimers: true });
  const warn = jest.spyOn(process, 'emitWarning').mockImplementation(() => {});
  await withCluster(1, (_, client) => client.kv.put('a', 'b'));
  expect(warn.mock.calls).toEqual([[expect.any(String), { code: 'HEXKEEP_FAKE_TIMERS' }]]);
});

afterEach(() => {
  jest.useRealTimers();
  jest.restoreAllMocks();
});
