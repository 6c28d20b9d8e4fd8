// The message of `member add` about how many failures the cluster tolerates.

export interface AfterAddition {
  /** Voting members, the new one included. */
  readonly voters: number;
  /** Number of voters per partition; 0 means that every member votes. */
  readonly replicationFactor: number;
  readonly isLearner: boolean;
}

const count = (number: number, noun: string): string => `${number} ${noun}${number === 1 ? '' : 's'}`;

export function toleranceText({ voters, replicationFactor, isLearner }: AfterAddition): string {
  const replicas = replicationFactor === 0 ? voters : Math.min(voters, replicationFactor);
  const failures = Math.floor((replicas - 1) / 2);
  const when = isLearner ? 'Until the learner is promoted' : 'Once the new member is ready';
  const tolerates = failures === 0 ? 'no member failure' : count(failures, 'member failure');
  const limit = replicas < voters ? ` Each partition has ${count(replicas, 'replica')} (the replication factor).` : '';
  return `\n${when}, the cluster has ${count(voters, 'voting member')} and tolerates ${tolerates}.${limit}\n`;
}
