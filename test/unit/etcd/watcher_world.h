// WatcherWorld runs a Watcher against a fake etcd on virtual time, and records the changes that the Watcher reports.
#pragma once

#include <algorithm>
#include <map>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "doctest/doctest.h"
#include "etcd/watcher.h"
#include "support/etcd_store.h"

namespace shoal::etcd {

inline constexpr std::string_view kPrefix = "/web/";

inline Watcher::Options watcher_options() { return {.prefix = std::string(kPrefix)}; }

struct WatcherWorld {
  explicit WatcherWorld(const Watcher::Options& given = watcher_options(), std::uint64_t seed = 1)
      : watcher(given, calls, Rng(seed), now) {}

  void put(const std::string& name, std::string_view value) { store.put(std::string(kPrefix) + name, value); }
  void remove(const std::string& name) { store.remove(std::string(kPrefix) + name); }

  /// Runs the watcher until it is idle, without advancing the clock.
  void settle() {
    for (int i = 0; i < 1000; ++i) {
      calls.run(now);
      take();
      if (watcher.next_deadline() > now) return;
      watcher.on_deadline(now);
    }
    FAIL("it never rests");
  }
  void pass(Duration time) {
    const Instant end = now + time;
    settle();
    for (;;) {
      const Instant next = earlier(watcher.next_deadline(), calls.next_deadline());
      if (next > end) break;
      now = std::max(now, next);
      settle();
    }
    now = end;
    settle();
  }
  void take() {
    if (!takes) return;
    for (Watcher::Change change; watcher.take_change(change);) {
      const std::string key(change.key);
      if (change.removed) {
        // The watcher must not report the removal of a key that it never reported as present.
        CHECK(view.erase(key) == 1);
      } else {
        view[key] = change.too_long ? "(too long)" : change.value;
      }
      told.push_back((change.removed ? "-" : "+") + key);
    }
  }
  /// Returns the changes reported since the last call. For example, "+a -b" means that key a was put and key b was
  /// removed.
  std::string news() {
    std::string out;
    for (const std::string& one : std::exchange(told, {})) out += (out.empty() ? "" : " ") + one;
    return out;
  }
  void start() {
    watcher.start(now);
    settle();
  }

  Instant now{};
  test::EtcdStore store;
  test::EtcdCalls calls{store};
  Watcher watcher;
  bool takes = true;
  std::map<std::string, std::string> view;
  std::vector<std::string> told;
};

}  // namespace shoal::etcd
