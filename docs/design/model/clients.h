// Writes and reads, sent through nodes that may route by any past or current table
// (src/mvcc/tables/routing-record.ts, src/placement/routing/routing-view.ts, src/kv/reads.ts).
#pragma once
#include <algorithm>

#include "leases.h"

// I2, checked at apply time. Without the check, the partition trusts the sender, whose table may be stale.
inline bool admits(const Cluster& cluster, Group group, Key key) {
  if (rules.checksCursor) return cluster.partitions[group].table.ownerOf(key) == group;
  return group == SOURCE || cluster.table.ownerOf(key) == TARGET;
}

// Any write may arrive at any partition at any time. A rejected write changes nothing, so it is not a step.
inline void writeSteps(const Cluster& now, const Steps& steps) {
  if (now.writes == scenario.writes) return;
  for (Group group : PARTITIONS) {
    for (Key key : KEYS) {
      if (!now.isFree(group) || !admits(now, group, key)) continue;
      const auto write = [&](const char* what, bool isPut, Hold hold) {
        Cluster next = now;
        next.writes++;
        const Byte revision = next.takeRevision();
        next.store(group, key, revision, isPut ? revision : ABSENT, hold);
        next.takeEffect(key, revision, isPut ? revision : ABSENT, hold == ATTACHED);
        steps.add(next, "%s applies a %s of %s at revision %d", GROUP_NAMES[group], what, KEY_NAMES[key], revision);
      };
      write("put", true, NO_LEASE);
      write("deletion", false, NO_LEASE);
      if (acceptsLease(now, group)) write("leased put", true, ATTACHED);
    }
  }
}

// ---- the retried write ----

inline bool isRepeatedOn(Key key) { return key == A || scenario.repeated != PUT_A; }
inline Byte repeatedValue(Byte revision) { return scenario.repeated == DELETE_RANGE ? ABSENT : revision; }

// H4: while a change is pending, a range covers both partitions, wherever the cursor is.
inline bool isRepeatedInBoth(const Table& table) {
  if (scenario.repeated == DELETE_RANGE) return table.phase == PENDING;
  return scenario.repeated == PUT_BOTH && table.ownerOf(A) != table.ownerOf(B);
}

inline void repeatedTakesEffect(Cluster& cluster, Byte revision) {
  cluster.truth.effectsOfRepeated++;
  for (Key key : KEYS) {
    if (isRepeatedOn(key)) cluster.takeEffect(key, revision, repeatedValue(revision), false);
  }
}

// G1: a partition that has the idempotency record returns the stored response and changes nothing.
inline void repeatedWriteSteps(const Cluster& now, const Steps& steps) {
  if (scenario.repeated == NO_REPEATED) return;
  for (Group group : PARTITIONS) {
    const Partition& partition = now.partitions[group];
    if (!now.isFree(group) || partition.answer != NO_ANSWER) continue;
    if (isRepeatedInBoth(partition.table) || !admits(now, group, A)) continue;
    Cluster next = now;
    const Byte revision = next.takeRevision();
    for (Key key : KEYS) {
      if (isRepeatedOn(key)) next.store(group, key, revision, repeatedValue(revision), NO_LEASE);
    }
    next.partitions[group].answer = OWN;
    repeatedTakesEffect(next, revision);
    steps.add(next, "%s executes the retried write", GROUP_NAMES[group]);
  }
}

// ---- reads: any number, one at a time ----

// H4.
inline bool isAsked(const Read& read, Group group) {
  return read.routedBy == PENDING || group == (read.routedBy == IN_FORCE ? TARGET : SOURCE);
}

// H5: a partition's response includes the version of its table.
inline bool isOutdated(const Cluster& cluster, Group group) {
  return rules.routesReadsAgain && rankOf(cluster.partitions[group].table.phase) > rankOf(cluster.read.routedBy);
}

inline void beginRead(const Cluster& now, const Steps& steps) {
  for (Phase phase : {OLD, PENDING, IN_FORCE, DROPPED}) {
    if (phase != now.table.phase && rankOf(phase) >= rankOf(now.table.phase)) continue;
    Cluster next = now;
    next.read = {now.newestRevision, phase, {}};
    steps.add(next, "a node with the %s table begins a read at revision %d", PHASE_NAMES[phase], now.newestRevision);
  }
}

// C1: a single partition responds from its current state. C3: two partitions are read at the sequencer's revision.
inline void endRead(const Cluster& now, const Steps& steps) {
  const Read& read = now.read;
  Cluster next = now;
  next.read = {};
  Byte header = read.revision;
  if (read.routedBy != PENDING) {
    const Group only = isAsked(read, SOURCE) ? SOURCE : TARGET;
    if (isOutdated(now, only)) return steps.add(next, "the read is routed again");
    header = std::max(header, now.partitions[only].revision);
  }
  for (Key key : KEYS) {
    Byte found = ABSENT;
    for (Group group : PARTITIONS) {
      const Byte value = isAsked(read, group) ? now.partitions[group].keys[key].at[header] : ABSENT;
      if (value == ABSENT) continue;
      if (found != ABSENT) next.truth.wasMisread = true;
      found = value;
    }
    if (found != now.truth.keys[key].at[header]) next.truth.wasMisread = true;
  }
  steps.add(next, "the read is served at revision %d", header);
}

inline void readSteps(const Cluster& now, const Steps& steps) {
  if (!scenario.hasReads) return;
  if (now.read.revision == 0) return beginRead(now, steps);
  bool areAllClosed = true;
  for (Group group : PARTITIONS) {
    if (!isAsked(now.read, group) || now.read.isClosed[group]) continue;
    areAllClosed = false;
    if (!now.isFree(group)) continue;
    Cluster next = now;
    if (isOutdated(now, group)) {
      next.read = {};
      steps.add(next, "the read is routed again");
    } else {
      next.read.isClosed[group] = true;
      steps.add(next, "%s closes the read's revision", GROUP_NAMES[group]);
    }
  }
  if (areAllClosed) endRead(now, steps);
}
