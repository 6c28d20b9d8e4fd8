// A small model checker. It visits all states breadth first, so it finds a shortest trace to any violation.
// A state is compared and hashed by its bytes: it must be trivially copyable and have no padding.
#pragma once
#include <cstdarg>
#include <cstdint>
#include <cstdio>
#include <cstdlib>
#include <cstring>
#include <functional>
#include <string>
#include <vector>

template <class S> class MC {
 public:
  // Receives a successor state, the name of the step, and the violated invariant (null if there is none).
  using Emit = std::function<void(const S&, const std::string&, const char*)>;
  // Emits all successors of a state. Step names are needed only if the last argument is true.
  std::function<void(const S&, const Emit&, bool)> next;
  size_t maxStates = 60000000;

  // Prints the result. Returns 0 if no state has a violation, 1 if one has, and 2 if there are too many states.
  int run(const S& first, const char* name) {
    add(first, NONE);
    const char* violation = nullptr;
    uint32_t at = 0;
    for (; at < states.size() && states.size() <= maxStates; at++) {
      const S state = states[at];
      next(state, [&](const S& successor, const std::string&, const char* violated) {
        if (violation == nullptr) violation = violated;
        if (violation == nullptr) add(successor, at);
      }, false);
      if (violation != nullptr) break;
    }
    const int result = violation != nullptr ? 1 : at < states.size() ? 2 : 0;
    const char* words[] = {"holds", "VIOLATED", "TOO MANY STATES"};
    printf("%-72s %s, %zu states\n", name, words[result], states.size());
    if (violation != nullptr) printTrace(at, violation);
    fflush(stdout);
    return result;
  }

 private:
  static constexpr uint32_t NONE = 0xffffffff;
  std::vector<S> states;
  std::vector<uint32_t> parents;
  // An open-addressing hash table of indexes into `states`.
  std::vector<uint32_t> table;

  static bool isSame(const S& a, const S& b) { return memcmp(&a, &b, sizeof(S)) == 0; }

  static uint64_t hash(const S& state) {
    const auto* bytes = reinterpret_cast<const unsigned char*>(&state);
    uint64_t sum = 0x9E3779B97F4A7C15ull;
    for (size_t i = 0; i < sizeof(S); i += 8) {
      uint64_t word = 0;
      memcpy(&word, bytes + i, i + 8 <= sizeof(S) ? 8 : sizeof(S) % 8);
      sum = (sum ^ word) * 0xff51afd7ed558ccdull;
      sum ^= sum >> 32;
    }
    return sum;
  }

  // Returns the table slot that holds the state, or the empty slot where it belongs.
  uint32_t& placeOf(const S& state) {
    const size_t mask = table.size() - 1;
    size_t i = hash(state) & mask;
    while (table[i] != NONE && !isSame(states[table[i]], state)) i = (i + 1) & mask;
    return table[i];
  }

  void add(const S& state, uint32_t parent) {
    if (states.size() * 2 >= table.size()) {
      table.assign(table.empty() ? 1 << 16 : table.size() * 2, NONE);
      for (uint32_t i = 0; i < states.size(); i++) placeOf(states[i]) = i;
    }
    uint32_t& place = placeOf(state);
    if (place != NONE) return;
    place = states.size();
    states.push_back(state);
    parents.push_back(parent);
  }

  // Names the first step from `from` to `to`. If `to` is null, names the first step that violates an invariant.
  std::string stepBetween(const S& from, const S* to) {
    std::string found;
    next(from, [&](const S& successor, const std::string& name, const char* violated) {
      const bool isIt = to == nullptr ? violated != nullptr : violated == nullptr && isSame(successor, *to);
      if (isIt && found.empty()) found = name;
    }, true);
    return found;
  }

  void printTrace(uint32_t last, const char* violation) {
    std::vector<std::string> steps{stepBetween(states[last], nullptr)};
    for (uint32_t i = last; parents[i] != NONE; i = parents[i]) {
      steps.push_back(stepBetween(states[parents[i]], &states[i]));
    }
    for (size_t i = 1; i <= steps.size(); i++) printf("   %2zu. %s\n", i, steps[steps.size() - i].c_str());
    printf("   => %s\n", violation);
  }
};

// Formats like printf and returns the string.
inline std::string F(const char* format, ...) {
  char text[256];
  va_list arguments;
  va_start(arguments, format);
  vsnprintf(text, sizeof text, format, arguments);
  va_end(arguments);
  return text;
}
