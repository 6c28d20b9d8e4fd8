import { type MemberRelease, UpgradeService, type UpgradeStatus } from '../../../../proto/gen/upgrade.js';
import { durationText, listText } from '../../../../src/observability/doctor/wording.js';
import { Exit, ExitError } from '../../exit.js';
import { printsJson, writeLine } from '../../output/plain-output.js';
import type { Run } from '../../syntax/command-spec.js';

const REVERSIBLE = 'upgrade in progress; members can be rolled back';
const UNKNOWN = 'unknown without a leader; an earlier attempt to finish the upgrade may still take effect';

const isFinished = ({ clusterVersion, newestClusterVersion, obstacle }: UpgradeStatus): boolean =>
  clusterVersion >= newestClusterVersion && obstacle === '';

const jsonOf = (status: UpgradeStatus): string =>
  JSON.stringify({
    cluster_version: status.clusterVersion,
    newest_cluster_version: status.newestClusterVersion,
    finished: isFinished(status),
    has_leader: status.hasLeader,
    obstacle: status.obstacle,
    finishes_in_ms: status.finishesAutomatically ? status.finishesInMs : null,
    members: status.members.map(({ memberId, name, connected, release, newestClusterVersion }) => ({
      id: memberId.toString(16),
      name,
      connected,
      release,
      newest_cluster_version: newestClusterVersion,
    })),
  });

function memberText({ name, connected, release, newestClusterVersion }: MemberRelease): string {
  const runs = `release ${release}, supports cluster versions up to ${newestClusterVersion}`;
  if (connected) return `Member ${name}: ${runs}`;
  return `Member ${name}: not connected${release === '' ? '' : `; last seen with ${runs}`}`;
}

function nextStep({ obstacle, finishesAutomatically, finishesInMs }: UpgradeStatus): string {
  if (obstacle !== '') {
    // The members go only by the cluster versions that they support.
    const rise = finishesAutomatically ? `. The cluster version rises anyway in ${durationText(finishesInMs)}` : '';
    return `The upgrade cannot be finished yet: ${obstacle}${rise}`;
  }
  const when = finishesAutomatically ? `in ${durationText(finishesInMs)} unless a member restarts, or` : 'only';
  return `The upgrade finishes ${when} when you run "kvctl upgrade finish"`;
}

/**
 * A member of the earlier release supports no newer cluster version, so it reports an upgrade as finished although other
 * members have begun it. Its list of members shows that.
 */
function withBegunUpgrade(status: UpgradeStatus): UpgradeStatus {
  const connected = status.members.filter((member) => member.connected);
  const newestClusterVersion = Math.max(...connected.map((member) => member.newestClusterVersion));
  const oldest = connected.find((member) => member.newestClusterVersion < newestClusterVersion);
  if (oldest === undefined || status.clusterVersion < status.newestClusterVersion) return status;
  const obstacle = `member ${oldest.name} runs release ${oldest.release}, which supports cluster versions up to ${oldest.newestClusterVersion}: upgrade it`;
  return { ...status, newestClusterVersion, obstacle };
}

/**
 * Releases can share a cluster version, so that number does not show that every member has been upgraded. A member that is
 * down counts with the release that it last ran.
 */
function mixedReleases({ members }: UpgradeStatus): string {
  const releases = [...new Set(members.map(({ release }) => release))].filter((release) => release !== '');
  if (releases.length < 2) return '';
  const nameOf = ({ name, connected }: MemberRelease): string => (connected ? name : `${name} (not connected)`);
  const runs = releases.map(
    (one) => `${one} on ${listText(members.filter(({ release }) => release === one).map(nameOf))}`,
  );
  return `members run different releases: ${runs.join('; ')}. Start them all with the same release`;
}

function withObstacles(response: UpgradeStatus): UpgradeStatus {
  const status = withBegunUpgrade(response);
  return { ...status, obstacle: status.obstacle || mixedReleases(status) };
}

const notFinished = (obstacle: string): ExitError =>
  new ExitError(Exit.error, `the upgrade cannot be finished yet: ${obstacle}`);

export const status: Run = async (context) => {
  const isJson = printsJson(context);
  const found = withObstacles(await context.ask(UpgradeService.status, {}, 'read'));
  if (isJson) return writeLine(jsonOf(found));
  writeLine(`Cluster version: ${found.clusterVersion}`);
  writeLine(`State: ${isFinished(found) ? 'no upgrade in progress' : found.hasLeader ? REVERSIBLE : UNKNOWN}`);
  for (const member of found.members) writeLine(memberText(member));
  if (!isFinished(found)) writeLine(nextStep(found));
};

export const finish: Run = async (context) => {
  const isJson = printsJson(context);
  // A member refuses the irreversible request for its own obstacles, but does not compare releases.
  const before = await context.ask(UpgradeService.status, {}, 'read');
  const { obstacle } = withObstacles(before);
  if (before.obstacle === '' && obstacle !== '') throw notFinished(obstacle);
  // The request is idempotent, so it is retried like a read.
  const found = withObstacles(await context.ask(UpgradeService.finish, {}, 'read'));
  if (found.obstacle !== '') throw notFinished(found.obstacle);
  if (isJson) return writeLine(jsonOf(found));
  writeLine(`The upgrade is finished: the cluster is at version ${found.clusterVersion}`);
  for (const { name, release } of found.members)
    if (release === '') writeLine(`Member ${name} is not connected, so its release is unknown`);
};
