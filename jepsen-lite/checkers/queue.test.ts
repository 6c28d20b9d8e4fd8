import { expect, it } from 'vitest';
import { checkQueue } from './queue.js';
import { fail, info, judge, ok, type Step, seen } from './testing/script.js';

const JOB = { job: 1 };
const enqueued = ok('enqueue', 0, 1, JOB, JOB);
const claim = (token: number, attempt = 1): Step => seen('claim', token, { ...JOB, token, attempt });
const ack = (token: number): Step => seen('ack', token + 1, { ...JOB, token });
const final = (tokens: number[], dead: number[] = [], unfinished: number[] = []): Step =>
  seen('final', 99, { effects: tokens.map((token) => ({ ...JOB, token })), dead, unfinished });

it.each<[shows: string, steps: Step[], anomalies: string[]]>([
  ['a job that succeeds in its second attempt', [enqueued, claim(5), claim(9, 2), ack(9), final([9])], []],
  ['a dead letter', [enqueued, claim(5, 3), final([], [1])], []],
  ['an unknown enqueue without effect', [info('enqueue', 0, 1, JOB), final([])], []],
  ['an unknown enqueue with effect', [info('enqueue', 0, 1, JOB), claim(5), final([5])], []],
  ['a job that disappears', [enqueued, final([])], ['lost-job']],
  ['a claimed job that disappears', [info('enqueue', 0, 1, JOB), claim(5), final([])], ['lost-job']],
  ['a job that stays', [enqueued, final([], [], [1])], ['unfinished-job']],
  ['a refused job that runs', [fail('enqueue', 0, 1, JOB, 'refused'), claim(5), final([5])], ['phantom-job']],
  ['two effects', [enqueued, final([5, 9])], ['duplicate-job']],
  ['a dead letter with an effect', [enqueued, final([5], [1])], ['duplicate-job']],
  ['an effect of a replaced claim', [enqueued, claim(5), claim(9, 2), final([5])], ['stale-ack']],
  ['a missing effect', [enqueued, claim(5), ack(5), final([9])], ['lost-ack']],
  ['a fourth attempt', [enqueued, claim(5, 4), final([5])], ['too-many-attempts']],
  ['no final read', [enqueued], ['no-final-read']],
])('judges %s', (_, steps, anomalies) => {
  expect(judge(checkQueue, steps).found.map(([name]) => name)).toEqual(anomalies);
});
