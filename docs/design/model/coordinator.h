// The system group's leader, which drives the change and coordinates transactions, and the partitions' reactions
// (src/placement/migration/rule-changes.ts, src/txn/key-moves.ts, leaving-keys.ts, coordinator.ts, evaluation.ts).
#pragma once
#include "clients.h"

// ---- the change of the routing table ----

inline void changeSteps(const Cluster& now, const Steps& steps) {
  const Table& table = now.table;
  if (table.phase == OLD) {
    Cluster next = now;
    next.table = {PENDING, 0, A};
    return steps.add(next, "the system group logs the change as pending");
  }
  // The pending table may arrive late, also after the change is over.
  for (Group group : PARTITIONS) {
    for (Phase phase : {PENDING, table.phase}) {
      if (!now.isFree(group) || rankOf(phase) <= rankOf(now.partitions[group].table.phase)) continue;
      Cluster next = now;
      next.partitions[group].table = {phase, 0, A};
      steps.add(next, "%s logs the %s table", GROUP_NAMES[group], PHASE_NAMES[phase]);
    }
  }
  if (table.phase != PENDING) return;
  const bool haveAllLogged = now.partitions[SOURCE].table.phase != OLD && now.partitions[TARGET].table.phase != OLD;
  if (table.step == 0 && haveAllLogged && !now.coordinator.partitionsKnow) {
    Cluster next = now;
    next.coordinator.partitionsKnow = true;
    steps.add(next, "the coordinator learns that both have logged the change");
  }
  // I5: the change may be dropped because a partition does not respond, or because of an alarm.
  if ((table.step == 0 || !rules.dropsOnlyBeforePages) && now.coordinator.batch.work != PAGE) {
    Cluster next = now;
    next.table = {DROPPED, 0, A};
    steps.add(next, "the system group logs that the change is dropped");
  }
}

// ---- transactions: one at a time (E3), each over both partitions ----

inline void endBatch(Cluster& cluster, Prepared outcome) {
  for (Partition& partition : cluster.partitions) {
    if (partition.prepared != FOR_BATCH) continue;
    partition.prepared = outcome;
    if (outcome == DECIDED) partition.decided = cluster.coordinator.batch;
  }
  cluster.coordinator.stage = PREPARING;
  cluster.coordinator.batch = {};
}

inline void beginBatch(const Cluster& now, const Steps& steps) {
  const Table& table = now.table;
  Cluster next = now;
  // I5.
  if (table.phase == PENDING && (table.step > 0 || now.coordinator.partitionsKnow || !rules.waitsForPartitions)) {
    next.coordinator.batch.work = PAGE;
    steps.add(next, "the coordinator begins a page");
  }
  // G2. The sender routes by a pending table, which may be stale.
  if (scenario.repeated >= PUT_BOTH && table.phase != OLD && !now.hasAnswer) {
    next.coordinator.batch.work = REPEATED_WRITE;
    steps.add(next, "the coordinator begins the retried write");
  }
  if (isLeaseSpread(now.lease)) {
    next.coordinator.batch.work = END_OF_LEASE;
    // F2.
    for (Partition& partition : next.partitions) partition.expectsStub = false;
    steps.add(next, "the coordinator begins to revoke the lease");
  }
}

inline Key firstKeyFrom(const Partition& partition, int from) {
  for (Key key : KEYS) {
    if (key >= from && partition.keys[key].now() != ABSENT) return key;
  }
  return NO_KEY;
}

// The source reports its next key and the position of the following one. I4: all groups report their idempotency
// records.
inline void readPage(const Cluster& now, const Steps& steps) {
  const Partition& source = now.partitions[SOURCE];
  Cluster next = now;
  Decision& page = next.coordinator.batch;
  page.key = firstKeyFrom(source, source.table.cursor);
  if (page.key != NO_KEY) {
    page.value = source.keys[page.key].now();
    page.hold = source.holds[page.key];
    if (page.hold == LOOSE && !rules.keepsLooseKeysLoose) page.hold = ATTACHED;
  }
  const Key end = firstKeyFrom(source, page.key + 1);
  page.table = end == NO_KEY ? Table{IN_FORCE, 0, A} : Table{PENDING, Byte(now.table.step + 1), end};
  const bool ofPartitions = (source.answer == OWN && rules.copiesSourceAnswers) || now.partitions[TARGET].answer == OWN;
  const bool ofSystem = now.hasAnswer && rules.copiesSystemAnswers && scenario.recordKey == NO_KEY;
  page.copiesAnswer = (ofPartitions || ofSystem) && !now.coordinator.hasCopiedAnswer;
  next.coordinator.stage = page.hold == ATTACHED && rules.needsLeaseAccepted ? HAS_READ : HAS_CHECKED;
  steps.add(next, "the page is read: it holds %s", KEY_NAMES[page.key]);
}

// I3: a page ends before a key whose lease the target does not accept.
inline void checkLease(const Cluster& now, const Steps& steps) {
  Cluster next = now;
  next.coordinator.stage = HAS_CHECKED;
  if (acceptsLease(now, TARGET)) return steps.add(next, "the target says that it accepts the lease");
  Decision& page = next.coordinator.batch;
  page = {PAGE, 0, NO_KEY, ABSENT, NO_LEASE, page.copiesAnswer, {PENDING, Byte(now.table.step + 1), page.key}};
  if (page.table.cursor <= now.table.cursor && !page.copiesAnswer) endBatch(next, ABORTED);
  steps.add(next, "the target does not accept the lease");
}

// I4.
inline void evaluateRepeatedWrite(const Cluster& now, const Steps& steps) {
  const bool isInOne = !isRepeatedInBoth(now.table);
  const bool mayBeInOne = now.table.phase == PENDING && now.table.step == 0;
  const bool isAnswered = now.partitions[SOURCE].answer != NO_ANSWER || now.partitions[TARGET].answer != NO_ANSWER;
  const bool isSentBack = isInOne ? rules.sendsBackWhatIsInOne : mayBeInOne && rules.sendsBackBeforePages;
  Cluster next = now;
  if (isSentBack || (isAnswered && rules.looksAtParticipants)) {
    endBatch(next, ABORTED);
    return steps.add(next, "the retried write is %s", isSentBack ? "returned to its sender" : "served from its record");
  }
  next.coordinator.stage = HAS_CHECKED;
  // The table determines which partition writes which key.
  next.coordinator.batch.table = now.table;
  steps.add(next, "the retried write is evaluated");
}

inline void decide(const Cluster& now, const Steps& steps) {
  const Decision& batch = now.coordinator.batch;
  Cluster next = now;
  if (batch.work == PAGE) {
    next.table.follow(batch.table);
    next.coordinator.hasCopiedAnswer |= batch.copiesAnswer;
  } else if (batch.work == REPEATED_WRITE) {
    next.hasAnswer = true;
    repeatedTakesEffect(next, batch.revision);
  } else {
    for (Key key : KEYS) {
      if (now.truth.isLeased[key]) next.takeEffect(key, batch.revision, ABSENT, false);
    }
    if (scenario.home == ELSEWHERE) endLeaseIn(next, ELSEWHERE, batch.revision);
  }
  endBatch(next, DECIDED);
  steps.add(next, "the system group logs the decision");
}

inline void batchSteps(const Cluster& now, const Steps& steps) {
  const Work work = now.coordinator.batch.work;
  const Stage stage = now.coordinator.stage;
  if (work == NO_WORK) return beginBatch(now, steps);
  bool arePrepared = true;
  for (Group group : PARTITIONS) {
    if (now.partitions[group].prepared != FOR_BATCH) arePrepared = false;
    if (!now.isFree(group)) continue;
    Cluster next = now;
    next.partitions[group].prepared = FOR_BATCH;
    steps.add(next, "%s is prepared", GROUP_NAMES[group]);
  }
  // I1, I3: what the coordinator reads stays valid only if the partitions are already prepared.
  const bool mayAskLease = arePrepared || !rules.asksLeaseWhenPrepared;
  const bool mayRead = arePrepared || !rules.readsWhenPrepared ||
                       (mayAskLease && now.partitions[SOURCE].prepared == FOR_BATCH);
  if (stage == PREPARING && work == PAGE && mayRead) readPage(now, steps);
  if (stage == HAS_READ && mayAskLease) checkLease(now, steps);
  if (!arePrepared) return;
  if (stage == PREPARING && work == REPEATED_WRITE) evaluateRepeatedWrite(now, steps);
  // E5.
  if (stage == HAS_CHECKED || (stage == PREPARING && work == END_OF_LEASE)) {
    Cluster next = now;
    next.coordinator.stage = HAS_REVISION;
    next.coordinator.batch.revision = next.takeRevision();
    steps.add(next, "the transaction gets revision %d", next.newestRevision);
  }
  if (stage == HAS_REVISION) decide(now, steps);
}

// E1, E6, E8: a failure aborts the undecided transaction, and the partitions learn of that later.
inline void failureSteps(const Cluster& now, const Steps& steps) {
  const bool mayFail = now.failures < scenario.failures;
  const bool hasRevision = now.coordinator.stage == HAS_REVISION;
  Cluster next = now;
  endBatch(next, ABORTED);
  if (now.coordinator.batch.work != NO_WORK && (mayFail || !hasRevision)) {
    next.failures = now.failures + hasRevision;
    steps.add(next, "the coordinator aborts the transaction");
  }
  if (mayFail) {
    next.failures = now.failures + 1;
    next.coordinator = {};
    steps.add(next, "the system group gets a new leader");
  }
}

// ---- applying outcomes in the partitions ----

inline void applyPage(Cluster& cluster, Group group, const Decision& page) {
  Partition& partition = cluster.partitions[group];
  if (page.key != NO_KEY) {
    const Byte revision = rules.hasOneRevision ? page.revision : cluster.takeRevision();
    const Hold hold = page.hold == ATTACHED && !knowsLease(cluster, TARGET) ? LOOSE : page.hold;
    if (group == SOURCE) cluster.store(SOURCE, page.key, revision, ABSENT, NO_LEASE);
    else cluster.store(TARGET, page.key, revision, page.value, hold);
  }
  if (page.copiesAnswer && partition.answer == NO_ANSWER) partition.answer = COPIED;
  // I2: the cursor comes with the page.
  partition.table.follow(page.table);
}

inline void outcomeSteps(const Cluster& now, const Steps& steps) {
  for (Group group : PARTITIONS) {
    const Partition& partition = now.partitions[group];
    if (partition.prepared != ABORTED && partition.prepared != DECIDED) continue;
    const Decision& decided = partition.decided;
    Cluster next = now;
    if (decided.work == PAGE) applyPage(next, group, decided);
    if (decided.work == END_OF_LEASE) endLeaseIn(next, group, decided.revision);
    for (Key key : KEYS) {
      if (decided.work != REPEATED_WRITE || decided.table.ownerOf(key) != group) continue;
      next.store(group, key, decided.revision, repeatedValue(decided.revision), NO_LEASE);
    }
    const Key recordKey = decided.work == REPEATED_WRITE ? scenario.recordKey : NO_KEY;
    if (recordKey != NO_KEY && decided.table.ownerOf(recordKey) == group) {
      next.partitions[group].answer = rules.copiesResponses ? OWN : COPIED;
    }
    next.partitions[group].prepared = FREE;
    next.partitions[group].decided = {};
    steps.add(next, "%s applies the %s", GROUP_NAMES[group], partition.prepared == DECIDED ? "decision" : "abort");
  }
}
