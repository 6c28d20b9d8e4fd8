// Transactions over two partitions, with locks in memory and staged changes (rules E5, E8 and E10 to E12).
// Every message can be lost, late or repeated. The model does not rely on E3: batches compete for the partitions.
#include "runs.h"

struct Rules {
  bool waitsForLog = true, checksLock = true, closingWaits = true, revisionAfterLocks = true;
  bool decidesAfterStages = true, comparesRevision = true, keepsStaged = true;
  // Whether the second evaluation repeats the first batch instead of running another one.
  bool repeats = false;
} rules;

// Batches and evaluations are numbered from 1, and 0 means none.
struct Partition {
  Byte lockedFor, lockNumber;          // in the leader's memory
  Byte loggedWrite, loggedStage;       // in the log, but not applied: a revision, and an evaluation
  Byte staged, newestBatch, revision;  // the applied state
  Byte closed;
};

struct Evaluation {
  Byte lock[2], read[2], isStaged[2], isApplied[2], revision;
};

enum : Byte { ACTIVE = 0, ABORTED = 3 };

struct State {
  Partition partitions[2];
  Evaluation evaluations[2];
  Byte outcomes[2];  // for each batch: ACTIVE, ABORTED, or the evaluation that has committed
  Byte counter, writes, failures;
};

Byte batchOf(int evaluation) { return rules.repeats ? 1 : evaluation; }

const char* violationIn(const State& s) {
  for (const Byte outcome : s.outcomes) {
    if (outcome == ACTIVE || outcome == ABORTED) continue;
    const Evaluation& e = s.evaluations[outcome - 1];
    for (int i = 0; i < 2; i++) {
      const Partition& p = s.partitions[i];
      if (e.isApplied[i]) continue;
      if (p.staged != outcome && p.loggedStage != outcome) return "a partition lacks the changes of a committed batch";
      if (p.revision != e.read[i]) return "a batch overwrites a write that it has not read";
      if (e.revision <= p.revision) return "revisions are out of order";
      if (e.revision <= p.closed) return "a batch commits at a closed revision";
    }
  }
  return nullptr;
}

// Adds the state that `change` makes of `s`, if `isPossible`. `change` works on the copy `n`.
#define STEP(isPossible, change, ...) \
  if (isPossible) {                   \
    State n = s;                      \
    change;                           \
    steps.add(n, __VA_ARGS__);        \
  }

void applyLog(Partition& p) {
  if (p.loggedWrite) p.revision = p.loggedWrite;
  if (p.loggedStage) p.staged = p.loggedStage, p.newestBatch = batchOf(p.staged);
  p.loggedWrite = p.loggedStage = 0;
}

void changeLeader(Partition& p) {
  p.loggedWrite = p.loggedStage = 0;
  p.lockedFor = p.staged ? batchOf(p.staged) : 0;
}

void end(State& n, int i, Byte outcome) {
  Partition& p = n.partitions[i];
  if (outcome != ABORTED && p.staged) {
    p.revision = n.evaluations[outcome - 1].revision;
    n.evaluations[outcome - 1].isApplied[i] = true;
  }
  p.lockedFor = p.staged = 0;
}

void partitionSteps(const State& s, const StepsOf<State>& steps, int i) {
  const Partition& p = s.partitions[i];
  const bool isOpen = p.staged || p.loggedStage || (rules.closingWaits && p.lockedFor);
  const Byte outcome = p.lockedFor ? s.outcomes[p.lockedFor - 1] : ACTIVE;
  STEP(s.writes && !p.lockedFor && !p.loggedWrite, (n.writes--, n.partitions[i].loggedWrite = ++n.counter),
       "partition %d appends a write", i)
  STEP(p.loggedWrite || p.loggedStage, applyLog(n.partitions[i]), "partition %d applies its log", i)
  STEP(!isOpen && !p.loggedWrite, n.partitions[i].closed = s.counter, "partition %d closes %d", i, s.counter)
  STEP(s.failures, (n.failures--, changeLeader(n.partitions[i])), "partition %d gets a new leader", i)
  STEP(s.failures && p.lockedFor && !p.loggedStage && !(p.staged && rules.keepsStaged),
       (n.failures--, end(n, i, ABORTED)), "partition %d gives up its lock", i)
  STEP(outcome != ACTIVE && !p.loggedStage, end(n, i, outcome), "partition %d applies an outcome", i)
  for (Byte batch = p.newestBatch + 1; batch <= batchOf(2); batch++) {
    STEP(!p.lockedFor && p.lockNumber < 3, (n.partitions[i].lockedFor = batch, n.partitions[i].lockNumber++),
         "partition %d is locked for batch %d", i, batch)
  }
}

void evaluationSteps(const State& s, const StepsOf<State>& steps, int number) {
  const int at = number - 1;
  const Evaluation& e = s.evaluations[at];
  const Byte batch = batchOf(number);
  const bool hasLocks = e.lock[0] && e.lock[1];
  bool mayDecide = true;
  for (int i = 0; i < 2; i++) {
    const Partition& p = s.partitions[i];
    const bool isLocked = p.lockedFor == batch && !p.staged && !p.loggedStage;
    STEP(isLocked && !e.lock[i] && !(rules.waitsForLog && p.loggedWrite),
         (n.evaluations[at].lock[i] = p.lockNumber, n.evaluations[at].read[i] = p.revision),
         "evaluation %d gets the lock of partition %d, and reads", number, i)
    if (!hasLocks || !e.revision) continue;
    STEP(isLocked && (!rules.checksLock || e.lock[i] == p.lockNumber), n.partitions[i].loggedStage = number,
         "partition %d appends the changes of evaluation %d", i, number)
    STEP(p.staged && (rules.comparesRevision ? p.staged == number : batchOf(p.staged) == batch),
         n.evaluations[at].isStaged[i] = true, "partition %d acknowledges them to evaluation %d", i, number)
    mayDecide &= e.isStaged[i] || (!rules.decidesAfterStages && p.loggedStage == number);
  }
  STEP(!e.revision && (hasLocks || !rules.revisionAfterLocks), n.evaluations[at].revision = ++n.counter,
       "evaluation %d gets a revision", number)
  if (s.outcomes[batch - 1] != ACTIVE) return;
  STEP(hasLocks && e.revision && mayDecide, n.outcomes[batch - 1] = number, "evaluation %d is decided", number)
  STEP(true, n.outcomes[batch - 1] = ABORTED, "batch %d is aborted, or its coordinator is replaced", batch)
}

void allSteps(const State& s, const StepsOf<State>& steps) {
  for (int i = 0; i < 2; i++) {
    partitionSteps(s, steps, i);
    evaluationSteps(s, steps, i + 1);
  }
}

int main(int count, char** arguments) {
  Runs runs(count, arguments);
  const auto check = [&](const char* name, Expected expected, Rules chosen) {
    rules = chosen;
    runs.check(name, expected, State{.writes = 1, .failures = 2}, allSteps);
  };
  check("two batches", HOLDS, {});
  check("one batch that is evaluated twice", HOLDS, {.repeats = true});
  check("E5: the revision is requested before the locks", VIOLATED, {.revisionAfterLocks = false});
  check("E10: a lock is granted before the log is applied", VIOLATED, {.waitsForLog = false});
  check("E10: revisions are closed during a lock", VIOLATED, {.closingWaits = false});
  check("E10: a partition gives up staged changes", VIOLATED, {.keepsStaged = false});
  check("E11: changes are staged under a later lock", VIOLATED, {.checksLock = false});
  check("E11: the decision does not wait for the staged changes", VIOLATED, {.decidesAfterStages = false});
  check("E12: any staged changes of the batch count", VIOLATED, {.comparesRevision = false, .repeats = true});
  return runs.surprises;
}
