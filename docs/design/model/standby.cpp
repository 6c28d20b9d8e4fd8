// Checks rules Y of docs/design/standby.md: a cluster with two partitions is demoted, copies batches with its source's
// revisions, and is promoted again (src/backup/standby/batch-log.ts and roles.ts, src/mvcc/apply/standby-commands.ts).
#include <algorithm>

#include "runs.h"

// Two leaders of the first partition, one after the other. Each tries this many batches.
constexpr int ATTEMPTS = 2;
constexpr int BATCHES = 2 * ATTEMPTS;
constexpr int STRIDE = 2;
// Sets of revisions are the bits of a byte.
constexpr int LAST_REVISION = 7;

struct Rules {
  bool decidesWhenStaged = true;
  bool completesFirst = true;
  bool refusesOlderNames = true;
  bool closingWaits = true;
  bool continuesAtBound = true;
  bool stopsSequencer = true;
  bool drains = true;
  bool promotionDelivers = true;
  bool promotionRaisesBound = true;
};

static Rules rules;

// A group takes these roles in order, and may skip some.
enum Role : Byte { SERVING, DRAINING, FOLLOWING, PROMOTED };

// Once sent, a message can arrive at any later time, and any number of times.
struct Stage {
  Byte after, revision;
};
struct Delivery {
  bool isSent;
  Byte decided, revision;
};

enum Step : Byte { DELIVERING, READY, STAGING };

struct Cluster {
  // The first partition. Batches are numbered from 1; batch n has the name 2n, and the fence after it 2n + 1.
  Role role;
  Byte revision, decided;
  // Its leader.
  bool isSecondLeader;
  Step step;
  Byte batch;
  // The other partition, which has an event at every copied revision. `prepared` is the revision of a transaction.
  Role otherRole;
  Byte name, otherRevision, applied, closed, prepared;
  bool isStaged;
  // The system group.
  Role systemRole;
  Byte bound, counter;
  Stage stages[BATCHES + 1];
  Delivery deliveries[BATCHES + 2];
  // Used only for checking, not by any rule.
  Byte copied, highestUsed;
  bool wasUsedAgain, wasLate;

  // Each leader also sends one delivery before its first batch.
  int delivery() const { return batch + isSecondLeader; }

  void use(Byte first, Byte last) {
    if (first <= highestUsed) wasUsedAgain = true;
    highestUsed = std::max(highestUsed, last);
  }

  void applyStaged(Byte decidedBatch);
};

static Byte revisionsOf(Stage stage) { return (2 << stage.revision) - (2 << stage.after); }

void Cluster::applyStaged(Byte decidedBatch) {
  if (!isStaged || name != 2 * decidedBatch) return;
  const Stage stage = stages[decidedBatch];
  if (stage.after < std::max(closed, otherRevision)) wasLate = true;
  applied |= revisionsOf(stage);
  otherRevision = stage.revision;
  isStaged = false;
}

using Steps = StepsOf<Cluster>;

static const char* violationIn(const Cluster& cluster) {
  const Byte readable = revisionsOf({0, std::max(cluster.closed, cluster.otherRevision)});
  const Byte missing = cluster.copied & ~cluster.applied;
  if (cluster.wasUsedAgain) return "a revision is used twice, or after a higher one";
  if (cluster.wasLate) return "the partition changes at a revision that it has closed";
  if (cluster.applied & ~cluster.copied) return "the partition has a part of a batch that is not decided";
  if (missing & readable) return "a read misses a part of a batch";
  return cluster.otherRole == PROMOTED && missing ? "the promoted cluster lacks a part of a batch" : nullptr;
}

static void roleSteps(const Cluster& now, const Steps& steps) {
  Cluster next = now;
  if (now.role == SERVING) {
    next.role = DRAINING;
    return steps.add(next, "the first partition logs the demotion");
  }
  if (now.role == PROMOTED) return;
  next.role = PROMOTED;
  steps.add(next, "the first partition logs the promotion at %d", now.revision);
  const bool isDrained = now.otherRole == DRAINING && now.prepared == 0;
  if (now.role != DRAINING || (rules.stopsSequencer && now.systemRole == SERVING) || (rules.drains && !isDrained)) return;
  next.role = FOLLOWING;
  next.revision = rules.continuesAtBound ? now.bound : now.otherRevision;
  steps.add(next, "the first partition logs the final revision %d", next.revision);
}

static void leaderSteps(const Cluster& now, const Steps& steps) {
  if (now.role != FOLLOWING || now.otherRole != FOLLOWING) return;
  const Step afterFailure = rules.completesFirst ? DELIVERING : READY;
  Cluster next = now;
  if (!now.isSecondLeader) {
    next.isSecondLeader = true;
    next.batch = ATTEMPTS;
    next.step = afterFailure;
    steps.add(next, "the first partition gets a new leader");
    next = now;
  }
  if (now.step == DELIVERING) {
    next.deliveries[now.delivery()] = {true, now.decided, now.revision};
    return steps.add(next, "the leader sends the delivery of batch %d", now.decided);
  }
  if (now.step == READY) {
    if (now.batch == (now.isSecondLeader ? BATCHES : ATTEMPTS)) return;
    next.batch++;
    next.step = STAGING;
    for (Byte last = now.revision + 1; last <= std::min(now.revision + 2, LAST_REVISION); last++) {
      next.stages[next.batch] = {now.revision, last};
      steps.add(next, "the leader sends the part of batch %d, up to revision %d", next.batch, last);
    }
    return;
  }
  next.step = afterFailure;
  steps.add(next, "the leader gives up batch %d", now.batch);
  if (rules.decidesWhenStaged && now.name != 2 * now.batch) return;
  const Stage stage = now.stages[now.batch];
  next.step = DELIVERING;
  next.decided = now.batch;
  next.revision = stage.revision;
  next.copied |= revisionsOf(stage);
  next.use(stage.after + 1, stage.revision);
  steps.add(next, "the first partition decides batch %d", now.batch);
}

static void messageSteps(const Cluster& now, const Steps& steps) {
  if (now.otherRole != FOLLOWING) return;
  for (int batch = 1; batch <= BATCHES; batch++) {
    if (now.stages[batch].revision == 0 || (rules.refusesOlderNames && 2 * batch <= now.name)) continue;
    Cluster next = now;
    next.name = 2 * batch;
    next.isStaged = true;
    steps.add(next, "the partition stages batch %d", batch);
  }
  for (int i = 0; i < BATCHES + 2; i++) {
    const Delivery delivery = now.deliveries[i];
    if (!delivery.isSent) continue;
    Cluster next = now;
    next.applyStaged(delivery.decided);
    next.otherRevision = std::max(next.otherRevision, delivery.revision);
    const Byte fence = 2 * (i > ATTEMPTS ? i - 1 : i) + 1;
    if (fence > next.name) next.name = fence, next.isStaged = false;
    if (now.step == DELIVERING && i == now.delivery()) next.step = READY;
    steps.add(next, "the partition applies the delivery of batch %d", delivery.decided);
  }
}

static void partitionSteps(const Cluster& now, const Steps& steps) {
  Cluster next = now;
  if (now.otherRole < now.role) {
    next.otherRole = now.role;
    if (now.role == PROMOTED && rules.promotionDelivers) next.applyStaged(now.decided);
    if (now.role == PROMOTED) next.isStaged = false;
    steps.add(next, "the partition logs role %d", now.role);
    next = now;
  }
  if (now.prepared > 0) {
    next.prepared = 0;
    steps.add(next, "the partition aborts the transaction");
    next.wasLate |= now.prepared <= std::max(now.closed, now.otherRevision);
    next.otherRevision = now.prepared;
    return steps.add(next, "the partition commits the transaction at %d", now.prepared);
  }
  // B4: it closes a revision that some node has seen.
  const Byte seen = std::max(now.revision, now.counter);
  if (rules.closingWaits && now.isStaged && now.stages[now.name / 2].after < seen) return;
  next.closed = std::max(now.closed, seen);
  steps.add(next, "the partition closes %d", seen);
}

static void systemSteps(const Cluster& now, const Steps& steps) {
  Cluster next = now;
  if (now.systemRole < now.role) {
    next.systemRole = now.role;
    if (now.role == PROMOTED && rules.promotionRaisesBound) next.bound = std::max(now.bound, now.revision);
    if (now.role == PROMOTED && now.systemRole != SERVING) next.counter = next.bound;
    steps.add(next, "the system group logs role %d", now.role);
    next = now;
  }
  if (now.systemRole == DRAINING || now.systemRole == FOLLOWING) return;
  if (now.counter == now.bound) {
    next.bound += STRIDE;
    if (next.bound <= (now.systemRole == SERVING ? STRIDE : LAST_REVISION))
      steps.add(next, "the sequencer logs the bound %d", next.bound);
  } else if (now.prepared == 0 && (now.otherRole == SERVING || now.otherRole == PROMOTED)) {
    next.prepared = ++next.counter;
    next.use(next.counter, next.counter);
    steps.add(next, "a prepared transaction gets revision %d", next.counter);
  }
}

static void allSteps(const Cluster& now, const Steps& steps) {
  roleSteps(now, steps);
  leaderSteps(now, steps);
  messageSteps(now, steps);
  partitionSteps(now, steps);
  systemSteps(now, steps);
}

int main(int count, char** arguments) {
  Runs runs(count, arguments);
  const auto run = [&](const char* name, Expected expected, bool Rules::*off = nullptr) {
    rules = {};
    if (off != nullptr) rules.*off = false;
    runs.check(name, expected, Cluster{}, allSteps);
  };
  run("all rules: a demotion, batches and a promotion", HOLDS);
  run("Y1 off: a batch is decided before it is staged", VIOLATED, &Rules::decidesWhenStaged);
  run("Y2 off: a new leader stages at once", VIOLATED, &Rules::completesFirst);
  run("Y2 off: an older part replaces a newer one", VIOLATED, &Rules::refusesOlderNames);
  run("Y3 off: a staged part does not delay closing", VIOLATED, &Rules::closingWaits);
  run("Y5 off: the final revision is that of the last write", VIOLATED, &Rules::continuesAtBound);
  run("Y5 off: the bound is read before the sequencer stops", VIOLATED, &Rules::stopsSequencer);
  run("Y5 off: prepared transactions are not awaited", VIOLATED, &Rules::drains);
  run("Y6 off: the promotion does not deliver the last batch", VIOLATED, &Rules::promotionDelivers);
  run("Y6 off: the promotion does not raise the bound", VIOLATED, &Rules::promotionRaisesBound);
  return runs.surprises > 0;
}
