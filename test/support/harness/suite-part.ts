// With HEXKEEP_PART=2/3, only every third test of a suite file runs, beginning with the second. CI runs the longest files
// in such parts.

import { beforeEach, type RunnerTask } from 'vitest';

declare module 'vitest' {
  interface TaskMeta {
    /** scripts/test.mjs does not count such a test as skipped. */
    isInOtherPart?: boolean;
  }
}

const [part = 1, parts = 1] = process.env['HEXKEEP_PART']?.split('/').map(Number) ?? [];

const testsIn = (task: RunnerTask): RunnerTask[] => (task.type === 'suite' ? task.tasks.flatMap(testsIn) : [task]);

beforeEach(({ task, skip }) => {
  if (testsIn(task.file).indexOf(task) % parts === part - 1) return;
  task.meta.isInOtherPart = true;
  skip();
});
