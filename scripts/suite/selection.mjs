// Selects the suite files that CI runs for a commit. The result depends only on the table and on the history, never on
// the speed of the machine.
import { createHash } from 'node:crypto';
import { git, isTest, isUnder } from '../test-areas.mjs';

/**
 * @typedef {import('./table.mjs').Suite} Suite
 * @typedef {{ name: string, suite: Suite, part: string, minutes: number }} Piece A suite file, or one part of it.
 * @typedef {{ number: number, changes: string[][] }} History `changes` has the files of each commit, the newest first.
 */

/** A file runs out of its turn only if .ci/run then takes no longer than this on an idle machine. */
export const CI_MINUTES = 50;
/** On a slower machine, no suite file may end after this minute. */
export const LAST_MINUTE = 70;
/** Every file runs at least once in this many consecutive commits. */
export const TURNS = 20;
/** A file can take this many times longer than the machine's speed so far suggests. */
const MARGIN = 1.5;

/** @returns {number} The position of HEAD in its history. Amending a commit keeps it, and so keeps the seeds. */
export const commitNumber = () => Number(git('rev-list', '--count', '--first-parent', 'HEAD'));

/** @returns {History} */
export function readHistory() {
  const log = git('log', `-${TURNS}`, '--first-parent', '--diff-merges=first-parent', '--name-only', '--format=%x00');
  const filesOf = (commit) => commit.split('\n').filter((file) => file !== '' && !isTest(file));
  return { number: commitNumber(), changes: log.split('\0').slice(1).map(filesOf) };
}

/** @param {Suite} suite @returns {Piece[]} */
function piecesOf(suite) {
  const { file, parts, minutes } = suite;
  return Array.from({ length: parts }, (_, index) => {
    const part = `${index + 1}/${parts}`;
    return { name: parts === 1 ? file : `${file}, part ${part}`, suite, part, minutes: minutes / parts };
  });
}

/** @param {Piece[]} pieces */
export const minutesOf = (pieces) => pieces.reduce((sum, { minutes }) => sum + minutes, 0);

/** Divides the pieces into turns of about equal length. @param {Piece[]} pieces @returns {Piece[][]} */
function inTurns(pieces) {
  const turns = Array.from({ length: TURNS }, () => []);
  for (const piece of pieces.toSorted((a, b) => b.minutes - a.minutes))
    turns.reduce((shortest, turn) => (minutesOf(turn) < minutesOf(shortest) ? turn : shortest)).push(piece);
  return turns;
}

/** The number of commits since the last change that `suite` guards, or TURNS. @param {Suite} suite */
function ageOfChange({ file, guards }, changes) {
  const isGuarded = (changed) => changed === file || guards.some((path) => isUnder(changed, path));
  const age = changes.findIndex((files) => files.some(isGuarded));
  return age < 0 ? TURNS : age;
}

/**
 * The pieces whose turn it is are always selected, and others fill the remaining time. Those that guard the most recent
 * change come first, and the commit's number seeds the order among equals.
 * @param {import('./table.mjs').Table} table
 * @param {History} history
 * @returns {{ selected: Piece[], leftOut: Piece[] }}
 */
export function select({ testMinutes, suites }, { number, changes }) {
  const pieces = suites.filter(({ idle }) => !idle).flatMap(piecesOf);
  const lot = ({ name }) => createHash('sha256').update(`${number} ${name}`).digest().readUInt32BE();
  const age = ({ suite }) => ageOfChange(suite, changes);
  const ordered = pieces.toSorted((a, b) => age(a) - age(b) || lot(a) - lot(b));
  const chosen = inTurns(pieces)[number % TURNS];
  for (const piece of ordered)
    if (!chosen.includes(piece) && testMinutes + minutesOf(chosen) + piece.minutes <= CI_MINUTES) chosen.push(piece);
  return {
    selected: ordered.filter((piece) => chosen.includes(piece)),
    leftOut: pieces.filter((piece) => !chosen.includes(piece)),
  };
}

/**
 * Whether a piece of `minutes` would end in time, after work that the table gives `planned` minutes has taken `spent`.
 * @param {number} minutes
 * @param {{ planned: number, spent: number }} soFar
 */
export const endsInTime = (minutes, { planned, spent }) =>
  spent + minutes * Math.max(1, spent / planned) * MARGIN <= LAST_MINUTE;
