// Encodes a log's snapshot point as JSON text. All log formats use this encoding.

import type { ConfState } from '../raft/raft-types.js';
import type { LogPoint } from './storage-types.js';

const toText = (ids: readonly bigint[]): string[] => ids.map(String);
const fromText = (ids: readonly string[]): bigint[] => ids.map(BigInt);

export function toPointText({ index, term, generation, confState }: LogPoint): string {
  const { voters, learners, votersOutgoing, learnersNext, autoLeave } = confState;
  const conf = {
    voters: toText(voters),
    learners: toText(learners),
    votersOutgoing: toText(votersOutgoing),
    learnersNext: toText(learnersNext),
    autoLeave,
  };
  return JSON.stringify({ index, term, generation, conf });
}

export function fromPointText(text: string): LogPoint {
  const { index, term, generation, conf } = JSON.parse(text) as {
    index: number;
    term: number;
    generation?: number;
    conf: Record<keyof Omit<ConfState, 'autoLeave'>, string[]> & { autoLeave: boolean };
  };
  const confState: ConfState = {
    voters: fromText(conf.voters),
    learners: fromText(conf.learners),
    votersOutgoing: fromText(conf.votersOutgoing),
    learnersNext: fromText(conf.learnersNext),
    autoLeave: conf.autoLeave,
  };
  return { index, term, confState, id: 0, generation };
}
