// Checks rules G4 and I1 to I5 of docs/design/rules.md: runs with all rules, and runs with one part of a rule disabled.
#include "coordinator.h"

static void allSteps(const Cluster& now, const Steps& steps) {
  changeSteps(now, steps);
  batchSteps(now, steps);
  outcomeSteps(now, steps);
  failureSteps(now, steps);
  writeSteps(now, steps);
  repeatedWriteSteps(now, steps);
  readSteps(now, steps);
  registrationSteps(now, steps);
  revokeSteps(now, steps);
  cutSteps(now, steps);
}

int main(int count, char** arguments) {
  Runs runs(count, arguments);
  const auto run = [&](const std::string& name, Expected expected, Scenario chosen, bool Rules::*off = nullptr) {
    scenario = chosen;
    rules = {};
    if (off != nullptr) rules.*off = false;
    runs.check(name, expected, firstCluster(), allSteps);
  };
  const Scenario reads{.writes = 2, .hasReads = true};
  const auto repeating = [](Repeated write) { return Scenario{.writes = 2, .repeated = write}; };
  const auto leased = [](Group home) { return Scenario{.writes = 2, .hasLease = true, .home = home}; };
  const Scenario everything{.failures = 1, .hasReads = true, .repeated = PUT_BOTH, .hasLease = true};

  run("all rules: writes and reads", HOLDS, reads);
  run("all rules: a retried put", HOLDS, repeating(PUT_A));
  run("all rules: a retried transaction on both keys", HOLDS, repeating(PUT_BOTH));
  run("all rules: a retried range deletion", HOLDS, repeating(DELETE_RANGE));
  for (Group home : {SOURCE, TARGET, ELSEWHERE}) {
    run(F("all rules: a lease whose home is %s", GROUP_NAMES[home]), HOLDS, leased(home));
  }
  run("all rules: everything together", HOLDS, everything);

  run("I1 off: the page is read before the partitions are prepared", VIOLATED, reads, &Rules::readsWhenPrepared);
  run("I1 off: each partition takes its own revision", VIOLATED, reads, &Rules::hasOneRevision);
  run("I2 off: partitions do not check the cursor", VIOLATED, reads, &Rules::checksCursor);
  run("I3 off: the target is not asked about the lease", VIOLATED, leased(SOURCE), &Rules::needsLeaseAccepted);
  run("I3 off: the target is asked before it is prepared", VIOLATED, leased(ELSEWHERE), &Rules::asksLeaseWhenPrepared);
  run("I3 off: a key is attached to a reused lease ID", VIOLATED, leased(SOURCE), &Rules::keepsLooseKeysLoose);
  run("I4 off: the source's records are not copied", VIOLATED, repeating(PUT_A), &Rules::copiesSourceAnswers);
  run("I4 off: the system group's records stay", VIOLATED, repeating(PUT_BOTH), &Rules::copiesSystemAnswers);
  run("I4 off: participants' records are ignored", VIOLATED, repeating(PUT_BOTH), &Rules::looksAtParticipants);
  run("I4 off: a write in one partition is not returned", VIOLATED, repeating(PUT_BOTH), &Rules::sendsBackWhatIsInOne);
  run("I4 off: a write possibly in one partition is not returned", VIOLATED, repeating(DELETE_RANGE),
      &Rules::sendsBackBeforePages);
  run("I5 off: the change is dropped after a page", VIOLATED, reads, &Rules::dropsOnlyBeforePages);
  // This holds because both partitions take part in every page and learn the table from it. See README.md.
  run("I5 off: the first page does not wait for the partitions", HOLDS, reads, &Rules::waitsForPartitions);
  run("H5 off: a read is not routed again", VIOLATED, reads, &Rules::routesReadsAgain);
  const auto keptAt = [](Key key, Repeated write) { return Scenario{.writes = 2, .repeated = write, .recordKey = key}; };
  for (Key key : KEYS) {
    run(F("G4 on: a transaction whose record is with %s", KEY_NAMES[key]), HOLDS, keptAt(key, PUT_BOTH));
    run(F("G4 on: a range deletion whose record is with %s", KEY_NAMES[key]), HOLDS, keptAt(key, DELETE_RANGE));
  }
  run("G4 off: the participant's record stays", VIOLATED, keptAt(B, PUT_BOTH), &Rules::copiesResponses);
  return runs.surprises > 0;
}
