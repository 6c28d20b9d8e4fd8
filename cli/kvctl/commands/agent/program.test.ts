import { createInterface } from 'node:readline';
import { PassThrough } from 'node:stream';
import { afterEach, beforeEach, expect, it, vi } from 'vitest';
import { type Message, Program } from './program.js';

const TIMEOUT_MS = 1_000;
const TASK = { id: 'c1', key: 'cells/c1/owner', token: 7 };

let program: Program;
let input: PassThrough;
let sent: Message[];

const receive = async (text: string): Promise<void> => {
  input.write(text);
  await vi.advanceTimersByTimeAsync(0);
};
const never = new AbortController().signal;

beforeEach(() => {
  vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout'] });
  sent = [];
  input = new PassThrough();
  const output = new PassThrough().on('data', (line: Buffer) => sent.push(JSON.parse(line.toString())));
  program = new Program(output, TIMEOUT_MS);
  program.listen(input);
});
afterEach(() => void vi.useRealTimers());

it('is silent from the timeout of a ping until its pong, and is not pinged meanwhile', async () => {
  const first = await program.responsive();
  await vi.advanceTimersByTimeAsync(TIMEOUT_MS - 1);
  await receive('{"type":"pong"}\n');
  await vi.advanceTimersByTimeAsync(TIMEOUT_MS);
  expect(first.aborted).toBe(false);
  await vi.advanceTimersByTimeAsync(10 * TIMEOUT_MS);
  expect([first.aborted, sent]).toEqual([true, [{ type: 'ping' }, { type: 'ping' }]]);
  const second = program.responsive();
  await receive('{"type":');
  await receive('"pong"}\n');
  expect((await second).aborted).toBe(false);
  input.end();
  await vi.advanceTimersByTimeAsync(0);
  expect((await second).aborted).toBe(true);
  await expect(program.responsive()).rejects.toThrow('the program has ended');
});

it('waits for the "done" of the same token after "stop"', async () => {
  const stop = new AbortController();
  const ended = vi.fn();
  void program.run(TASK, stop.signal, never).then(ended);
  stop.abort(new Error('moved'));
  await receive('{"type":"done","id":"c1","token":6}\n');
  expect(sent.slice(1)).toEqual([
    { type: 'start', ...TASK },
    { type: 'stop', id: 'c1', token: 7, reason: 'moved' },
  ]);
  expect(ended).not.toHaveBeenCalled();
  await receive('{"type":"done","id":"c1","token":7,"error":null}\n');
  expect(ended).toHaveBeenCalled();
});

it('fails a task that the program fails, or that is lost', async () => {
  const failed = expect(program.run(TASK, never, never)).rejects.toThrow('no driver');
  await receive('{"type":"done","id":"c1","token":7,"error":"no driver"}\n');
  await failed;
  const lost = new AbortController();
  const running = program.run(TASK, lost.signal, lost.signal);
  lost.abort(new Error('expired'));
  await expect(running).rejects.toThrow('expired');
  await receive('\n');
  expect(sent.filter(({ type }) => type === 'stop')).toHaveLength(1);
});

it('follows each "prepare" with one "start" or one "cancel", and ignores a late "prepared"', async () => {
  const [first, second, third] = [new AbortController(), new AbortController(), new AbortController()];
  const cancelled = expect(program.prepare('c1', first.signal)).rejects.toThrow('moved');
  first.abort(new Error('moved'));
  await cancelled;
  await expect(program.prepare('c1', first.signal)).rejects.toThrow('moved');
  const prepared = vi.fn();
  void program.prepare('c1', second.signal).then(prepared);
  await receive('{"type":"prepared","id":"c1","preparation":1}\n');
  expect(prepared).not.toHaveBeenCalled();
  await receive('{"type":"prepared","id":"c1","preparation":2}\n');
  expect(prepared).toHaveBeenCalled();
  void program.run(TASK, second.signal, never);
  second.abort(new Error('moved'));
  const failed = expect(program.prepare('c2', third.signal)).rejects.toThrow('no database');
  await receive('{"type":"prepared","id":"c2","preparation":3,"error":"no database"}\n');
  await failed;
  third.abort(new Error('failed'));
  // The session has ended between the claim and the handler.
  await program.run({ ...TASK, id: 'c2' }, third.signal, never);
  await receive('\n');
  expect(sent.slice(1).map(({ type, id }) => `${type} ${id}`)).toEqual([
    'prepare c1',
    'cancel c1',
    'prepare c1',
    'start c1',
    'stop c1',
    'prepare c2',
    'cancel c2',
  ]);
});

it('keeps only the latest message of a subject while the program does not read', async () => {
  const output = new PassThrough({ highWaterMark: 100 });
  const slow = new Program(output, TIMEOUT_MS);
  for (let token = 1; token <= 1_000; token++) for (const id of ['a', 'b']) slow.sendLatest(id, { id, token });
  const read: Message[] = [];
  createInterface({ input: output }).on('line', (line) => read.push(JSON.parse(line)));
  await vi.advanceTimersByTimeAsync(0);
  expect(read.length).toBeLessThan(20);
  expect(Object.fromEntries(read.map(({ id, token }) => [id, token]))).toEqual({ a: 1_000, b: 1_000 });
});

it('responds to a request with its value or its error', async () => {
  program.onRequest('half', async ({ of }) => (of === 4 ? 2 : Promise.reject(new Error('odd'))));
  await receive('{"type":"half","request":"a","of":4}\n{"type":"half","request":2,"of":3}\n');
  expect(sent.slice(1)).toEqual([
    { type: 'result', request: 'a', value: 2 },
    { type: 'result', request: 2, error: 'odd' },
  ]);
});

it('finishes the requests of a program that has closed its output, even without a last newline', async () => {
  program.onRequest('slow', () => new Promise((resolve) => setTimeout(resolve, 50, 'stored')));
  input.end('{"type":"slow","request":1}');
  await vi.advanceTimersByTimeAsync(0);
  const responded = vi.fn();
  void program.responded().then(responded);
  await vi.advanceTimersByTimeAsync(49);
  expect([program.ended.aborted, responded.mock.calls.length]).toEqual([true, 0]);
  await vi.advanceTimersByTimeAsync(1);
  expect(responded).toHaveBeenCalled();
  expect(sent.slice(1)).toEqual([{ type: 'result', request: 1, value: 'stored' }]);
});

it.each([
  ['pong', 'is not valid JSON'],
  ['null', 'its type must be one of pong, done'],
  ['{"type":"toString"}', 'its type must be one of'],
  ['{"type":"done","id":"c1","token":"7"}', '"done" needs the id and the token'],
  ['{"type":"prepared","id":"c1"}', '"prepared" needs the id and the preparation'],
])('ends at the message %s', async (line, problem) => {
  await receive(`${line}\n`);
  expect([program.ended.aborted, program.problem]).toEqual([true, expect.stringContaining(problem)]);
});
