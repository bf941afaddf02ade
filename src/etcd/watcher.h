// The keys below a prefix, as the cluster has them: read whole, then followed.
//
//   read (pages of one revision) -> follow (watch from the next revision) -> read anew where the history has a gap
//
// Whoever uses it sees a key only as the store had it. While nothing can be read the last good state stands, and
// `is_current` says so.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>

#include "base/containers.h"
#include "base/rng.h"
#include "base/time.h"
#include "etcd/calls.h"
#include "etcd/revisions.h"

namespace shoal::etcd {

class Watcher final : private CallHandler {
 public:
  struct Options {
    std::string prefix;
    std::size_t keys_max = 20'000;       // More are left out, counted and said.
    std::size_t value_bytes_max = 4096;  // A longer value is told as too long, without its text.
    std::size_t bytes_max = 16u << 20;   // Of all keys and values; the same.
    std::uint32_t page_keys = 1000;
    Duration read_again_every = 5min;  // Servers have lost events around a compaction.
    Duration denied_pause{};           // After "permission denied". Zero: as after any error that people must mend.
  };
  Watcher(const Options& options, Calls& calls, Rng rng, Instant now);
  ~Watcher();

  void start(Instant now);
  /// Makes the next complete read due now.
  void read_again(Instant now);
  void on_deadline(Instant now);
  [[nodiscard]] Instant next_deadline() const;

  struct Change {
    std::string_view key;  // Behind the prefix. Borrowed until the next call of anything here.
    std::string_view value;
    bool removed = false;     // `value` is empty then.
    bool too_long = false;    // And here.
    std::int64_t lease = 0;   // 0: none. With `removed`, the one that it had.
    bool is_missing = false;  // With `removed`: no deletion was seen. The store may have lost it.
  };
  /// What has changed since it was last asked, each key once and as it is now; false when there is nothing more. After
  /// a gap in the history too: only what differs. Nothing before `has_read` or `has_old_copy`.
  [[nodiscard]] bool take_change(Change& change);
  /// The lease that the key has now; 0: none. The same value under another lease is not given as a change.
  [[nodiscard]] std::int64_t lease_of(std::string_view key) const;

  /// Nothing has been read yet, but a member that has lost the others gave what it last knew: that is told meanwhile,
  /// since old backends are better than none. What is not among it may be there all the same.
  [[nodiscard]] bool has_old_copy() const;
  /// The prefix has been read whole at least once.
  [[nodiscard]] bool has_read() const;
  /// It is being followed now; else what is known may be old.
  [[nodiscard]] bool is_current() const;
  /// The last reading ended with "permission denied".
  [[nodiscard]] bool is_denied() const;
  [[nodiscard]] std::size_t keys() const;
  /// So many more stand in the store, for which there was no room.
  [[nodiscard]] std::size_t left_out() const;
  /// What keeps it from being current, for people; empty when nothing is known to be wrong.
  [[nodiscard]] std::string_view trouble() const;

 private:
  void on_message(Instant now, CallId call, Bytes message) override;
  void on_end(Instant now, CallId call, const CallEnd& end) override;
  struct Impl;
  std::unique_ptr<Impl> impl_;
};

}  // namespace shoal::etcd
