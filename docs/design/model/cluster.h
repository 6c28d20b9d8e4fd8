// The state and invariants of a cluster in which the keys a and b move from one partition to another.
// Each group is one state machine: a step applies one entry of its log.
#pragma once
#include "runs.h"

enum Group : Byte { SOURCE, TARGET, ELSEWHERE };
enum Key : Byte { A, B, NO_KEY };
constexpr Group PARTITIONS[] = {SOURCE, TARGET};
constexpr Key KEYS[] = {A, B};
constexpr const char* GROUP_NAMES[] = {"the source", "the target", "a third partition"};
constexpr const char* KEY_NAMES[] = {"a", "b", "no key"};

// ---- parameters of a run ----

struct Rules {
  bool readsWhenPrepared = true;      // I1
  bool hasOneRevision = true;         // I1
  bool checksCursor = true;           // I2
  bool needsLeaseAccepted = true;     // I3
  bool asksLeaseWhenPrepared = true;  // I3
  bool keepsLooseKeysLoose = true;    // I3
  bool copiesSourceAnswers = true;    // I4
  bool copiesSystemAnswers = true;    // I4
  bool looksAtParticipants = true;    // I4
  bool sendsBackWhatIsInOne = true;   // I4
  bool sendsBackBeforePages = true;   // I4
  bool copiesResponses = true;        // G4
  bool waitsForPartitions = true;     // I5
  bool dropsOnlyBeforePages = true;   // I5
  bool routesReadsAgain = true;       // H5
};

// The one write with an idempotency key, which a client may retry any number of times.
enum Repeated : Byte { NO_REPEATED, PUT_A, PUT_BOTH, DELETE_RANGE };

struct Scenario {
  int writes = 0;
  // The maximum number of coordinator changes plus aborts of transactions that already have a revision.
  int failures = 2;
  bool hasReads = false;
  Repeated repeated = NO_REPEATED;
  // G4: if the response to the retried write has values, the holder of this key stores its record.
  Key recordKey = NO_KEY;
  // If set, key a is attached to a lease, and key b carries the same lease ID from an earlier grant.
  bool hasLease = false;
  Group home = SOURCE;
};

inline Rules rules;
inline Scenario scenario;

// ---- the state ----

enum Phase : Byte { OLD, PENDING, IN_FORCE, DROPPED };
constexpr const char* PHASE_NAMES[] = {"old", "pending", "new", "dropped"};

inline int rankOf(Phase phase) { return phase == DROPPED ? IN_FORCE : phase; }

struct Table {
  Phase phase;
  Byte step;
  // Keys before the cursor have moved.
  Key cursor;

  Group ownerOf(Key key) const { return phase == IN_FORCE || (phase == PENDING && key < cursor) ? TARGET : SOURCE; }

  // Adopts `other` if it is newer. A table that arrives late is ignored.
  void follow(Table other) {
    if (rankOf(other.phase) > rankOf(phase) || (other.phase == phase && other.step > step)) *this = other;
  }
};

constexpr int REVISIONS = 14;
constexpr Byte ABSENT = 0;

// A key's value at each revision. The value is the revision of the put, and a move preserves it.
struct History {
  Byte at[REVISIONS];

  Byte now() const { return at[REVISIONS - 1]; }
  void set(int revision, Byte value) { memset(at + revision, value, REVISIONS - revision); }
};

// LOOSE: the key carries the lease's ID but is not attached to the lease.
enum Hold : Byte { NO_LEASE, ATTACHED, LOOSE };
// The state of an idempotency record. COPIED: the record arrived with a page and is not copied again.
enum Answer : Byte { NO_ANSWER, OWN, COPIED };
enum Work : Byte { NO_WORK, PAGE, REPEATED_WRITE, END_OF_LEASE };

// A transaction's effect, held first in the coordinator's memory and then in its logged decision.
struct Decision {
  Work work;
  Byte revision;
  // The remaining fields describe a page, which has at most one key.
  Key key;
  Byte value;
  Hold hold;
  bool copiesAnswer;
  Table table;
};

// FOR_BATCH: prepared for the coordinator's current batch. ABORTED, DECIDED: the outcome is final but not applied here
// yet.
enum Prepared : Byte { FREE, FOR_BATCH, ABORTED, DECIDED };

struct Partition {
  Table table;
  History keys[2];
  Hold holds[2];
  // The revision of the partition's last change to a key.
  Byte revision;
  Answer answer;
  bool hasStub;
  // The lease's home has registered this partition, and the stub may still be logged.
  bool expectsStub;
  Prepared prepared;
  Decision decided;
};

enum Stage : Byte { PREPARING, HAS_READ, HAS_CHECKED, HAS_REVISION };

// All of this is lost when the system group's leader changes.
struct Coordinator {
  bool partitionsKnow;
  bool hasCopiedAnswer;
  Stage stage;
  Decision batch;
};

enum LeaseState : Byte { FORGOTTEN, ALIVE, REVOKING };

// The state of the lease in its home partition.
struct Lease {
  LeaseState state;
  bool isRegistered[2];
  bool isCut[2];
  bool mayHaveKeys;
};

// A linearizable read of both keys.
struct Read {
  // The revision fetched from the sequencer, or 0 if no read is in progress.
  Byte revision;
  Phase routedBy;
  bool isClosed[2];
};

// The reference state: what an unpartitioned store would hold. It is used only for checking, not by any rule.
struct Truth {
  History keys[2];
  bool isLeased[2];
  Byte effectsOfRepeated;
  bool wasMisread;
};

struct Cluster {
  // The system group's state.
  Table table;
  bool hasAnswer;
  Byte newestRevision;

  Coordinator coordinator;
  Partition partitions[2];
  Lease lease;
  Read read;
  Truth truth;
  Byte writes, failures;

  Byte takeRevision() {
    if (++newestRevision < REVISIONS) return newestRevision;
    fprintf(stderr, "these bounds need more REVISIONS\n");
    exit(2);
  }

  void store(Group group, Key key, Byte revision, Byte value, Hold hold) {
    Partition& partition = partitions[group];
    partition.keys[key].set(revision, value);
    partition.holds[key] = hold;
    partition.revision = revision;
  }

  void takeEffect(Key key, Byte revision, Byte value, bool isLeased) {
    truth.keys[key].set(revision, value);
    truth.isLeased[key] = isLeased;
  }

  // Whether the group is not prepared. If it is, writes, steps of a change (E4, H3) and new reads (B4) wait.
  bool isFree(Group group) const { return group == ELSEWHERE || partitions[group].prepared == FREE; }
};

using Steps = StepsOf<Cluster>;

inline Cluster firstCluster() {
  Cluster cluster{};
  const Byte revision = cluster.takeRevision();
  for (Key key : KEYS) {
    const Hold hold = !scenario.hasLease ? NO_LEASE : key == A ? ATTACHED : LOOSE;
    cluster.store(SOURCE, key, revision, revision, hold);
    cluster.takeEffect(key, revision, revision, hold == ATTACHED);
  }
  if (scenario.hasLease) {
    cluster.lease.state = ALIVE;
    cluster.lease.isRegistered[SOURCE] = cluster.partitions[SOURCE].hasStub = scenario.home != SOURCE;
  }
  return cluster;
}

// ---- invariants ----

inline const char* violationIn(const Cluster& cluster) {
  const Truth& truth = cluster.truth;
  if (truth.effectsOfRepeated > 1) return "a retried write has taken effect twice";
  if (truth.wasMisread) return "a linearizable read returned a wrong value";
  // No read is served at a transaction's revision before its outcome is applied.
  if (!cluster.isFree(SOURCE) || !cluster.isFree(TARGET)) return nullptr;
  for (Key key : KEYS) {
    for (int revision = 1; revision <= cluster.newestRevision; revision++) {
      const Byte old = cluster.partitions[SOURCE].keys[key].at[revision];
      const Byte moved = cluster.partitions[TARGET].keys[key].at[revision];
      if (old != ABSENT && moved != ABSENT) return "two partitions have a key at one revision";
      const Byte shown = old != ABSENT ? old : moved;
      if (shown == truth.keys[key].at[revision]) continue;
      return shown == ABSENT ? "no partition has a key that exists" : "a write is lost";
    }
    if (truth.isLeased[key] && cluster.lease.state == FORGOTTEN) return "a key has outlived its lease";
  }
  return nullptr;
}
