// Checks rule I11 of docs/design/rules.md: the sequencer takes over from the first partition, which assigned its own
// revisions (src/placement/migration/rule-changes.ts, src/mvcc/apply/executor.ts, src/sequencer/sequencer.ts).
#include <algorithm>

#include "runs.h"

constexpr int WRITES = 5;
constexpr int LEADER_CHANGES = 3;
// The maximum number of entries in the partition's log that are appended but not applied.
constexpr int TAIL = 3;
// The amount by which the sequencer raises its bound.
constexpr int STRIDE = 2;

struct Rules {
  bool refusesUnnumbered = true;
  bool tellsWhenApplied = true;
  bool logsBound = true;
  bool waitsForBound = true;
};

static Rules rules;

enum Numbering : Byte { FIRST, PASSING, SETTLED };
enum Kind : Byte { WRITE, NUMBERS_NO_MORE };

struct Entry {
  Kind kind;
  // 0 if the entry has no revision.
  Byte revision;
};

struct Partition {
  bool numbersItself;
  Byte revision;
  Byte length;
  Entry tail[TAIL];
};

// The in-memory state of the system group's leader.
struct Leader {
  bool wasTold, hasLoggedBound, isOpen;
  Byte told, counter, limit;
};

struct Cluster {
  Partition first;
  // The state in the system group's log.
  Numbering numbering;
  Byte bound;
  Leader leader;
  Byte writes, leaderChanges;
  // Used only for checking, not by any rule.
  Byte highestGiven;
  bool wasGivenAgain;

  void give(Byte revision) {
    if (revision <= highestGiven) wasGivenAgain = true;
    highestGiven = std::max(highestGiven, revision);
  }

  void append(Entry entry) { first.tail[first.length++] = entry; }
};

using Steps = StepsOf<Cluster>;

static const char* violationIn(const Cluster& cluster) {
  return cluster.wasGivenAgain ? "a revision is assigned twice, or after a higher one" : nullptr;
}

static void applyEntry(const Cluster& now, const Steps& steps) {
  const Entry entry = now.first.tail[0];
  Cluster next = now;
  Partition& first = next.first;
  std::copy(first.tail + 1, first.tail + TAIL, first.tail);
  first.tail[TAIL - 1] = {};
  first.length--;
  if (entry.kind == NUMBERS_NO_MORE) {
    first.numbersItself = false;
    steps.add(next, "the partition applies the entry that stops its revision assignment");
  } else if (entry.revision > 0) {
    first.revision = std::max(first.revision, entry.revision);
    steps.add(next, "the partition applies the write with revision %d", entry.revision);
  } else if (first.numbersItself || !rules.refusesUnnumbered) {
    next.give(++first.revision);
    steps.add(next, "the partition applies a write and assigns it revision %d", first.revision);
  } else {
    next.writes--;
    steps.add(next, "the partition rejects a write without a revision, which is retried");
  }
}

static void partitionSteps(const Cluster& now, const Steps& steps) {
  const Partition& first = now.first;
  if (first.length > 0) applyEntry(now, steps);
  // The leader decides by its applied state, so a write without a revision may follow the NUMBERS_NO_MORE entry.
  if (first.numbersItself && first.length < TAIL && now.writes < WRITES) {
    Cluster next = now;
    next.writes++;
    next.append({WRITE, 0});
    steps.add(next, "the partition appends a write without a revision");
  }
  if (first.numbersItself && first.length < TAIL && now.numbering != FIRST) {
    Cluster next = now;
    next.append({NUMBERS_NO_MORE, 0});
    steps.add(next, "the partition appends the entry that stops its revision assignment");
  }
  if (now.leaderChanges == LEADER_CHANGES) return;
  for (int kept = 0; kept < first.length; kept++) {
    Cluster next = now;
    next.leaderChanges++;
    next.first.length = kept;
    std::fill(next.first.tail + kept, next.first.tail + TAIL, Entry{});
    steps.add(next, "the partition gets a new leader, which has %d of the entries that are not applied", kept);
  }
}

static void handOverSteps(const Cluster& now, const Steps& steps) {
  const Partition& first = now.first;
  Cluster next = now;
  if (now.numbering == FIRST) {
    next.numbering = PASSING;
    steps.add(next, "the system group logs the start of the takeover");
  } else if (now.numbering == SETTLED) {
    return;
  } else if (!now.leader.wasTold) {
    const auto isEnd = [](Entry entry) { return entry.kind == NUMBERS_NO_MORE; };
    const bool isAppended = std::any_of(first.tail, first.tail + first.length, isEnd);
    if (first.numbersItself && (rules.tellsWhenApplied || !isAppended)) return;
    next.leader.wasTold = true;
    next.leader.told = first.revision;
    steps.add(next, "the partition reports its highest revision, %d", first.revision);
  } else if (!now.leader.hasLoggedBound && rules.logsBound) {
    next.leader.hasLoggedBound = true;
    next.bound = std::max(now.bound, now.leader.told);
    steps.add(next, "the system group logs the bound %d", next.bound);
  } else {
    next.numbering = SETTLED;
    steps.add(next, "the system group logs that the sequencer assigns revisions");
  }
}

// A1.
static void sequencerSteps(const Cluster& now, const Steps& steps) {
  if (now.numbering != SETTLED && (rules.waitsForBound || now.numbering == FIRST)) return;
  Cluster next = now;
  Leader& leader = next.leader;
  if (!leader.isOpen) {
    leader.isOpen = true;
    leader.counter = leader.limit = now.bound;
    return steps.add(next, "the sequencer starts after %d", now.bound);
  }
  if (leader.counter == leader.limit) {
    leader.limit += STRIDE;
    next.bound = std::max(now.bound, leader.limit);
    return steps.add(next, "the sequencer logs the bound %d", leader.limit);
  }
  if (now.writes == WRITES) return;
  next.writes++;
  next.give(++leader.counter);
  steps.add(next, "the sequencer assigns %d for another partition", leader.counter);
  if (now.first.numbersItself || now.first.length == TAIL) return;
  next.append({WRITE, leader.counter});
  steps.add(next, "the sequencer assigns %d, and the partition appends a write with it", leader.counter);
}

static void allSteps(const Cluster& now, const Steps& steps) {
  partitionSteps(now, steps);
  handOverSteps(now, steps);
  sequencerSteps(now, steps);
  if (now.leaderChanges == LEADER_CHANGES) return;
  Cluster next = now;
  next.leaderChanges++;
  next.leader = {};
  steps.add(next, "the system group gets a new leader");
}

int main(int count, char** arguments) {
  Runs runs(count, arguments);
  const auto run = [&](const char* name, Expected expected, bool Rules::*off = nullptr) {
    rules = {};
    if (off != nullptr) rules.*off = false;
    Cluster cluster{};
    cluster.first.numbersItself = true;
    runs.check(name, expected, cluster, allSteps);
  };
  run("all rules: the sequencer takes over", HOLDS);
  run("I11 off: writes without a revision are not rejected", VIOLATED, &Rules::refusesUnnumbered);
  run("I11 off: the revision is reported before the entry is applied", VIOLATED, &Rules::tellsWhenApplied);
  run("I11 off: no bound is logged", VIOLATED, &Rules::logsBound);
  run("I11 off: the sequencer does not wait for the bound", VIOLATED, &Rules::waitsForBound);
  return runs.surprises > 0;
}
