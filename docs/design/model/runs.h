// Code shared by the models: passing steps to the checker, selecting runs, and checking their results.
#pragma once
#include <type_traits>

#include "mc.h"

using Byte = uint8_t;

// Collects the successors of one state. `violationIn(state)` checks the model's invariants.
template <class State> struct StepsOf {
  const typename MC<State>::Emit& emit;
  bool areNamed;

  template <class... Values> void add(const State& next, const char* format, Values... values) const {
    emit(next, areNamed ? F(format, values...) : std::string(), violationIn(next));
  }
};

enum Expected { HOLDS, VIOLATED };

// Executes a program's runs: all of them, or those whose names start with the command-line argument.
struct Runs {
  std::string chosen;
  int surprises = 0;

  Runs(int count, char** arguments) : chosen(count > 1 ? arguments[1] : "") {}

  template <class State>
  void check(const std::string& name, Expected expected, const State& first,
             void (*steps)(const State&, const StepsOf<State>&)) {
    static_assert(std::has_unique_object_representations_v<State>, "states are compared by their bytes");
    if (name.rfind(chosen, 0) != 0) return;
    MC<State> checker;
    checker.next = [&](const State& state, const auto& emit, bool areNamed) { steps(state, {emit, areNamed}); };
    if (checker.run(first, name.c_str()) == expected) return;
    printf("   THIS WAS NOT EXPECTED\n");
    surprises++;
  }
};
