// Transactions over two partitions with staged changes (rules E4, E5 and E8 to E11). Every message can be lost, late or
// repeated. The model does not rely on E3: two batches compete for the partitions, as those of two coordinators would.
#include "runs.h"

struct Rules {
  bool readsWhenPrepared = true, revisionAfterPrepares = true, decidesAfterStages = true, replicatesStaged = true;
  bool checksPrepared = true, ignoresDuplicates = true, comparesCandidates = true;
} rules;

// Batches are numbered from 1, and 0 means none.
struct Contents {
  Byte batch, isFinal;
  bool operator==(const Contents&) const = default;
};

struct Partition {
  Byte loggedWrite;  // in the log, but not committed: the revision of a write,
  Contents logged;   // and after it a prepare entry with candidates, or final contents
  Byte prepared, newest, revision, closed;
  Contents staged;
};

// What the evaluation has found for a partition.
enum Changes : Byte { UNKNOWN, AMONG_CANDIDATES, COMPUTED };

struct Part {
  Byte isPrepared, read, sendsFinal, isStaged, isApplied;
  Changes changes;
};

enum Outcome : Byte { ACTIVE, COMMITTED, ABORTED };

struct Batch {
  Part parts[2];
  Byte revision;
  Outcome outcome;
};

struct State {
  Partition partitions[2];
  Batch batches[2];
  Byte counter, writes, failures;
};

const char* violationIn(const State& s) {
  for (Byte number = 1; number <= 2; number++) {
    const Batch& b = s.batches[number - 1];
    for (int i = 0; i < 2 && b.outcome == COMMITTED; i++) {
      const Partition& p = s.partitions[i];
      const Part& part = b.parts[i];
      if (part.isApplied) continue;
      const Contents needed{number, part.changes == COMPUTED};
      if (p.staged != needed && p.logged != needed) return "a partition lacks the changes of a committed batch";
      if (p.revision != part.read) return "a batch overwrites a write that it has not read";
      if (b.revision <= p.revision) return "revisions are out of order";
      if (b.revision <= p.closed) return "a batch commits at a closed revision";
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
  const auto [batch, isFinal] = p.logged;
  if (p.loggedWrite) p.revision = p.loggedWrite;
  const bool prepares = batch && !isFinal && !p.prepared && batch > p.newest;
  if (prepares) p.prepared = p.newest = batch;
  const bool isOwn = batch == p.prepared;
  if (isFinal ? isOwn || !rules.checksPrepared : prepares || (batch && isOwn && !rules.ignoresDuplicates))
    p.staged = p.logged;
  p.loggedWrite = 0;
  p.logged = {};
}

void changeLeader(Partition& p) {
  p.loggedWrite = 0;
  p.logged = {};
  if (!rules.replicatesStaged) p.staged = {};
}

void end(State& n, int i) {
  Partition& p = n.partitions[i];
  Batch& b = n.batches[p.prepared - 1];
  if (b.outcome == COMMITTED) p.revision = b.revision, b.parts[i].isApplied = true;
  p.prepared = 0;
  p.staged = {};
}

void partitionSteps(const State& s, const StepsOf<State>& steps, int i) {
  const Partition& p = s.partitions[i];
  const bool isIdle = !p.prepared && !p.logged.batch && !p.loggedWrite;
  STEP(s.writes && isIdle, (n.writes--, n.partitions[i].loggedWrite = ++n.counter), "partition %d appends a write", i)
  STEP(isIdle, n.partitions[i].closed = s.counter, "partition %d closes %d", i, s.counter)
  STEP(p.loggedWrite || p.logged.batch, applyLog(n.partitions[i]), "partition %d commits its log", i)
  STEP(s.failures, (n.failures--, changeLeader(n.partitions[i])), "partition %d gets a new leader", i)
  STEP(p.prepared && s.batches[p.prepared - 1].outcome != ACTIVE && !p.logged.batch, end(n, i),
       "partition %d applies an outcome", i)
  for (Byte batch = 1; batch <= 2 && !p.logged.batch; batch++) {
    STEP(true, (n.partitions[i].logged = {batch, false}), "partition %d appends the prepare of batch %d", i, batch)
    STEP(s.batches[batch - 1].parts[i].sendsFinal, (n.partitions[i].logged = {batch, true}),
         "partition %d appends the final changes of batch %d", i, batch)
  }
}

void batchSteps(const State& s, const StepsOf<State>& steps, Byte number) {
  const int at = number - 1;
  const Batch& b = s.batches[at];
  if (b.outcome != ACTIVE) return;
  const bool isPrepared = b.parts[0].isPrepared && b.parts[1].isPrepared;
  bool mayDecide = true;
  for (int i = 0; i < 2; i++) {
    const Partition& p = s.partitions[i];
    const Part& part = b.parts[i];
    const bool isAppended = p.logged == Contents{number, false} && !p.prepared && number > p.newest;
    STEP(!part.isPrepared && (p.prepared == number || (isAppended && !rules.readsWhenPrepared)),
         (n.batches[at].parts[i].isPrepared = true, n.batches[at].parts[i].read = p.revision),
         "partition %d acknowledges the prepare of batch %d, with its keys", i, number)
    const bool mayEvaluate = isPrepared && b.revision && part.changes == UNKNOWN;
    STEP(mayEvaluate, n.batches[at].parts[i].changes = AMONG_CANDIDATES, "batch %d selects candidates in %d", number, i)
    STEP(mayEvaluate,
         (n.batches[at].parts[i].changes = COMPUTED, n.batches[at].parts[i].sendsFinal = rules.comparesCandidates),
         "batch %d computes a value for partition %d", number, i)
    const Contents own{number, true};
    STEP(part.sendsFinal && (p.staged == own || (p.logged == own && !rules.decidesAfterStages)),
         n.batches[at].parts[i].isStaged = true, "partition %d acknowledges the final changes of batch %d", i, number)
    mayDecide &= part.changes != UNKNOWN && part.isStaged == part.sendsFinal;
  }
  STEP(!b.revision && (isPrepared || !rules.revisionAfterPrepares), n.batches[at].revision = ++n.counter,
       "batch %d gets a revision", number)
  STEP(mayDecide, n.batches[at].outcome = COMMITTED, "batch %d is decided", number)
  STEP(true, n.batches[at].outcome = ABORTED, "batch %d is aborted, or its coordinator is replaced", number)
}

void allSteps(const State& s, const StepsOf<State>& steps) {
  for (int i = 0; i < 2; i++) {
    partitionSteps(s, steps, i);
    batchSteps(s, steps, i + 1);
  }
}

int main(int count, char** arguments) {
  Runs runs(count, arguments);
  const auto check = [&](const char* name, Expected expected, Rules chosen) {
    rules = chosen;
    runs.check(name, expected, State{.writes = 1, .failures = 2}, allSteps);
  };
  check("all rules: two batches", HOLDS, {});
  check("E4 off: keys are read before the prepare is committed", VIOLATED, {.readsWhenPrepared = false});
  check("E5 off: the revision is requested before the prepares", VIOLATED, {.revisionAfterPrepares = false});
  check("E9 off: a duplicate prepare stages its candidates", VIOLATED, {.ignoresDuplicates = false});
  check("E10 off: final changes are acknowledged when appended", VIOLATED, {.decidesAfterStages = false});
  check("E10 off: only the leader has the staged changes", VIOLATED, {.replicatesStaged = false});
  check("E10 off: final changes of another batch are accepted", VIOLATED, {.checksPrepared = false});
  check("E11 off: a candidate is selected for a computed value", VIOLATED, {.comparesCandidates = false});
  return runs.surprises > 0;
}
