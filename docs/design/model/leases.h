// One lease: its registration in partitions and its revocation (section F; src/lease,
// src/mvcc/apply/lease-commands.ts).
#pragma once
#include "cluster.h"

inline bool acceptsLease(const Cluster& cluster, Group group) {
  return group == scenario.home ? cluster.lease.state == ALIVE : cluster.partitions[group].hasStub;
}

// Whether the group has a lease record or stub to which keys can be attached.
inline bool knowsLease(const Cluster& cluster, Group group) {
  return group == scenario.home ? cluster.lease.state != FORGOTTEN : cluster.partitions[group].hasStub;
}

inline bool hasLeasedKeys(const Cluster& cluster, Group group) {
  if (group == ELSEWHERE) return false;
  const Partition& partition = cluster.partitions[group];
  return partition.holds[A] == ATTACHED || partition.holds[B] == ATTACHED;
}

// Deletes the lease's keys in the group, and its record or stub.
inline void endLeaseIn(Cluster& cluster, Group group, Byte revision) {
  if (group == scenario.home) cluster.lease = {};
  if (group == ELSEWHERE) return;
  cluster.partitions[group].hasStub = false;
  for (Key key : KEYS) {
    if (cluster.partitions[group].holds[key] == ATTACHED) cluster.store(group, key, revision, ABSENT, NO_LEASE);
  }
}

// Like endLeaseIn, but through an entry of that partition alone instead of a transaction.
inline void endLeaseApart(Cluster& cluster, Group group) {
  if (!hasLeasedKeys(cluster, group)) return endLeaseIn(cluster, group, 0);
  const Byte revision = cluster.takeRevision();
  for (Key key : KEYS) {
    const bool isDeleted = cluster.partitions[group].holds[key] == ATTACHED;
    if (isDeleted && cluster.truth.isLeased[key]) cluster.takeEffect(key, revision, ABSENT, false);
  }
  endLeaseIn(cluster, group, revision);
}

// Whether the lease is being revoked and may have keys in several partitions, so that a transaction may revoke it.
inline bool isLeaseSpread(const Lease& lease) {
  return lease.state == REVOKING && lease.isRegistered[SOURCE] + lease.isRegistered[TARGET] + lease.mayHaveKeys > 1;
}

// F1. Neither entry counts as a write, so both may be logged while a partition is prepared.
inline void registrationSteps(const Cluster& now, const Steps& steps) {
  for (Group group : PARTITIONS) {
    if (group != scenario.home && now.lease.state == ALIVE && !now.lease.isRegistered[group]) {
      Cluster next = now;
      next.lease.isRegistered[group] = next.partitions[group].expectsStub = true;
      steps.add(next, "the lease's home registers %s", GROUP_NAMES[group]);
    }
    if (now.partitions[group].expectsStub) {
      Cluster next = now;
      next.partitions[group].expectsStub = false;
      next.partitions[group].hasStub = true;
      steps.add(next, "%s logs a stub of the lease", GROUP_NAMES[group]);
    }
  }
}

inline void revokeSteps(const Cluster& now, const Steps& steps) {
  if (now.lease.state != ALIVE) return;
  const Group home = scenario.home;
  Cluster next = now;
  if (now.lease.isRegistered[SOURCE] || now.lease.isRegistered[TARGET]) {
    // For an expiring lease, this entry is not a write either. F4: the home's prepared transaction may attach a key.
    next.lease.state = REVOKING;
    next.lease.mayHaveKeys = hasLeasedKeys(now, home) || !now.isFree(home);
    steps.add(next, "the home, %s, logs that it revokes the lease", GROUP_NAMES[home]);
  } else if (now.isFree(home)) {
    endLeaseApart(next, home);
    steps.add(next, "the home, %s, revokes the lease in one entry", GROUP_NAMES[home]);
  }
}

// F2, F3.
inline void cutSteps(const Cluster& now, const Steps& steps) {
  const Lease& lease = now.lease;
  if (lease.state != REVOKING) return;
  bool areAllCut = true;
  for (Group group : PARTITIONS) {
    if (!lease.isRegistered[group] || lease.isCut[group]) continue;
    areAllCut = false;
    if (!now.isFree(group)) continue;
    Cluster next = now;
    next.partitions[group].expectsStub = false;
    next.lease.isCut[group] = true;
    endLeaseApart(next, group);
    steps.add(next, "%s cuts the lease", GROUP_NAMES[group]);
  }
  if (areAllCut && (lease.mayHaveKeys ? now.isFree(scenario.home) : !hasLeasedKeys(now, scenario.home))) {
    Cluster next = now;
    endLeaseApart(next, scenario.home);
    steps.add(next, "the home deletes the lease");
  }
}
