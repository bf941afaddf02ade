// Watcher keeps a local copy of the etcd keys under a prefix, and reports their changes. It reads all keys in pages at
// a single revision, and then watches from the next revision. If it may have missed events, it reads all keys again.
//
// The caller only ever sees values that etcd really had. While etcd cannot be read, the Watcher keeps the last known
// state and `is_current` returns false.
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
    std::size_t keys_max = 20'000;       // Further keys are ignored, and counted in `left_out()`.
    std::size_t value_bytes_max = 4096;  // A longer value is dropped, and reported as `too_long`.
    // This limits the total size of keys and values. Keys that do not fit are counted in `left_out()`.
    std::size_t bytes_max = 16u << 20;
    std::uint32_t page_keys = 1000;
    // All keys are reread periodically, because etcd is known to lose watch events around a compaction. Rereading is
    // cheap: 20,000 keys took 20 ms on etcd 3.4.23.
    Duration read_again_every = 5min;
    Duration denied_pause{};  // This is the retry delay after "permission denied". Zero selects the default backoff.
    // If true, the prefix "/shop" means the folder "/shop/" and keys such as "/shopweb-1", which older tasks and other
    // programs write. The keys of siblings, such as "/shop2/web-1" and "/shop-adminweb-1", are ignored.
    bool ignores_siblings = false;
  };
  Watcher(const Options& options, Calls& calls, Rng rng, Instant now);
  ~Watcher();

  void start(Instant now);
  /// Schedules a full read for `now`.
  void read_again(Instant now);
  void on_deadline(Instant now);
  [[nodiscard]] Instant next_deadline() const;

  struct Change {
    // The key excludes the prefix. `key` and `value` are valid until the next call of any Watcher method.
    std::string_view key;
    std::string_view value;
    bool removed = false;       // If this is true, `value` is empty.
    bool too_long = false;      // If this is true, `value` is empty.
    std::int64_t lease = 0;     // This is 0 if the key has no lease. A removed key reports its last lease.
    bool is_missing = false;    // True if a removed key vanished without a delete event, so etcd may have lost it.
    std::int64_t modified = 0;  // The key was last written at this revision.
  };
  /// Pops the next changed key with its latest value, or returns false if there is none. Several changes of one key are
  /// merged, and a reread reports only the keys that differ. Nothing is reported until `has_read` or `has_stale_copy`
  /// is true.
  [[nodiscard]] bool take_change(Change& change);
  /// Returns the key's current lease, or 0 if it has none. `take_change` does not report a change of the lease alone.
  [[nodiscard]] std::int64_t lease_of(std::string_view key) const;

  /// Returns true if the only data so far is one etcd member's local copy, read without a quorum. Its keys are reported
  /// because a stale server list is better than none. A key that is absent from this copy may still exist.
  [[nodiscard]] bool has_stale_copy() const;
  /// Returns true if all keys have been read with a quorum at least once.
  [[nodiscard]] bool has_read() const;
  /// Returns true while the watch is running, or is only paused for a scheduled reread. Otherwise the local copy may be
  /// stale.
  [[nodiscard]] bool is_current() const;
  /// Returns true if a read failed with "permission denied" and no read has succeeded since.
  [[nodiscard]] bool is_denied() const;
  /// Returns the revision of etcd that the local copy reflects. A restore can lower it. REQUIRES: `has_read()`.
  [[nodiscard]] std::int64_t revision() const;
  [[nodiscard]] std::size_t keys() const;
  /// Returns the number of keys in etcd that did not fit within the limits.
  [[nodiscard]] std::size_t left_out() const;
  /// Returns the number of siblings' keys that the last full read has ignored.
  [[nodiscard]] std::size_t siblings() const;
  /// Returns a human-readable reason why the copy may be stale, or an empty string if no problem is known.
  [[nodiscard]] std::string_view trouble() const;

 private:
  void on_message(Instant now, CallId call, Bytes message) override;
  void on_end(Instant now, CallId call, const CallEnd& end) override;
  struct Impl;
  std::unique_ptr<Impl> impl_;
};

}  // namespace shoal::etcd
