// RestoredKeys passes on a Watcher's changes, but holds back those that only a restore of etcd can explain. For
// example:
//
//   1. A snapshot is taken at revision 10. It has the key "old", written at revision 7, for 10.0.3.7:8080.
//   2. The task "old" stops, and another service takes its port. We follow etcd up to revision 20.
//   3. etcd is restored, and the key "old" is back with a lease of full length. We knew all keys of revision 20, so a
//      key that is new to us and was written at revision 7 has come back from the past.
//
// Such a key has no effect until its lease is renewed or the key is written again. If its task is dead, it expires
// first. The test uses each key's own revision, because new writes may have raised etcd's revision again. A key that a
// live task wrote just after the restore can look old too, and then waits for one renewal.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <string>
#include <string_view>
#include <unordered_map>
#include <unordered_set>

#include "base/rng.h"
#include "base/time.h"
#include "etcd/calls.h"
#include "etcd/lease_probe.h"
#include "etcd/watcher.h"

namespace shoal::etcd {

class RestoredKeys {
 public:
  static constexpr std::size_t kCallsMax = LeaseProbe::kCallsMax;
  /// A key that has outlasted this much of an unbroken watch is passed on without a renewal. Its lease may be very
  /// long, or etcd may refuse our questions about leases.
  static constexpr Duration kWaitMax = 60s;

  /// `saved` is the `text()` of an earlier run, or is empty. `watcher` and `calls` must outlive this object.
  RestoredKeys(Watcher& watcher, Calls& calls, Rng rng, std::string_view saved);

  /// Call this instead of Watcher::take_change, until it returns false. `change` is valid until the next call.
  [[nodiscard]] bool take_change(Instant now, Watcher::Change& change);
  void on_deadline(Instant now);
  [[nodiscard]] Instant next_deadline() const { return earlier(probe_.next_deadline(), review_at_); }

  /// Returns the number of keys that are being held back.
  [[nodiscard]] std::size_t held() const { return held_.size(); }
  /// Returns a counter that increases when `text()` is worth saving. It is 0 until etcd has been read.
  [[nodiscard]] std::uint64_t changes() const { return changes_; }
  /// Returns etcd's revision, followed by a hash of each key and value that has been passed on, one number to a line.
  [[nodiscard]] std::string text() const;

 private:
  struct Held {
    std::string value;
    std::int64_t lease = 0;
    std::uint32_t id = 0;  // This is the key's subject in `probe_`.
    Instant passes_at = kNever;
    bool is_due = false;  // True if the key is listed in `due_`.
  };

  [[nodiscard]] bool has_come_back(const Watcher::Change& change) const;
  void forget(std::string_view key);
  void record(const Watcher::Change& change);
  void review(Instant now);

  Watcher& watcher_;
  LeaseProbe probe_;
  std::int64_t revision_ = 0;                                // We have seen all keys that etcd had at this revision.
  std::unordered_map<std::uint64_t, std::uint64_t> passed_;  // Maps a key's hash to the hash of the key and its value.
  std::unordered_set<std::uint64_t> saved_;  // These are the values of an earlier run's `passed_`, until etcd is read.
  std::map<std::string, Held, std::less<>> held_;
  std::deque<std::string> due_;
  std::string given_key_;  // This and the next string back the last change that was released.
  std::string given_value_;
  std::uint32_t last_id_ = 0;
  std::uint64_t changes_ = 0;
  bool has_news_ = true;  // True if `changes_` has yet to count a difference in `text()`.
  Instant review_at_ = kNever;
};

}  // namespace shoal::etcd
