// RuleMirror synchronizes a sidecar's RuleBook with etcd in both directions. A rule splits a backend's traffic among
// its tasks by their tags. Its version is normally the time at which it was set, and the highest version wins. The
// watch on the rules also delivers questions from shoal's commands (share_keys.h), which go to `on_request`. A sidecar
// runs beside HAProxy, and a task runs one of the user's servers.
//
//   - If etcd has a newer rule, the book adopts it.
//   - If etcd's rule is older, missing or invalid, the book's rule is written to etcd. This happens after etcd is
//     restored from a backup, or when a rule arrives by gossip.
//   - If etcd has a rule without a version, an operator wrote it by hand. The book adopts it under a provisional
//     version, just above that of the book's rule. We then write it back with the current time as its final version.
//   - If the watch delivers a delete event for a rule's key, an operator deleted it, so the rule is cleared.
//
// Writes happen only if the etcd user has the permission. Each is a compare-and-swap against the last value seen, so it
// never overwrites a newer value.
//
// A rule also has a "memory", which records the application releases that were running when the rule was set. Once etcd
// and the book have the same rule, their copies of the memory are merged.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/rng.h"
#include "base/time.h"
#include "etcd/calls.h"
#include "etcd/retry.h"
#include "etcd/share_keys.h"
#include "etcd/watcher.h"
#include "share/rule_book.h"

namespace shoal::etcd {

class RuleMirror final : private CallHandler {
 public:
  static constexpr std::size_t kCallsMax = 2;
  /// This is the retry delay after "permission denied". It is long because most installations never use rules, and may
  /// never grant the permission.
  static constexpr Duration kDeniedPause = 30s;

  struct Handlers {
    std::function<void(const share::VersionedRule&)> merge;  // Merges a rule into the book.
    std::function<void(std::string_view key, std::string_view value, std::string_view why)> on_bad_value;
    std::function<void(std::string_view question, std::int64_t lease)> on_request;
  };
  /// Starts to read the rules from etcd. `calls` and `book` must outlive this object.
  RuleMirror(const ShareKeys& keys, Calls& calls, const share::RuleBook& book, Handlers handlers, Rng rng, Instant now);
  ~RuleMirror() { calls_.cancel(call_); }

  /// `relays` is the setting haproxy.accept_shares. While it is false, this object writes nothing to etcd.
  void set_relays(bool relays);
  /// Processes changes and calls the handlers. Call this whenever `calls` may have delivered a response or the book may
  /// have changed.
  void update(Instant now, std::uint64_t unix_ms);
  void on_deadline(Instant now);
  [[nodiscard]] Instant next_deadline() const { return earlier(watcher_.next_deadline(), write_at_); }

  /// Returns true once the rules have been read, or if etcd denies access to them.
  [[nodiscard]] bool is_settled() const { return watcher_.has_read() || watcher_.has_stale_copy() || is_denied(); }
  [[nodiscard]] bool is_current() const { return watcher_.is_current(); }
  [[nodiscard]] bool is_denied() const { return watcher_.is_denied(); }

 private:
  struct Entry {
    std::string backend;
    std::optional<std::string> value;  // nullopt means that an operator deleted the key.
    bool is_too_long = false;          // True if the value was too long to read.
    share::VersionedRule stored;       // The version is 0 if the value has no version or is invalid.
    // Holds a hand-written rule with the version to write back. The version is 0 if the rule is not hand-written.
    share::VersionedRule hand_written;
  };

  struct StoredMemory {
    std::string backend;
    std::optional<std::string> value;  // nullopt means that the value was too long to read.
  };
  struct Write {
    std::string key;
    std::optional<std::string_view> expected;
    std::string value;
  };

  void on_memory(std::string_view backend, const Watcher::Change& change);
  [[nodiscard]] const StoredMemory* find_memory(std::string_view backend) const;
  [[nodiscard]] share::VersionedRule with_stored_memory(share::VersionedRule rule) const;
  [[nodiscard]] std::optional<Write> missing_rule(const share::VersionedRule& known);
  [[nodiscard]] std::optional<Write> missing_memory(const share::VersionedRule& known);
  void on_rule(std::string_view backend, const Watcher::Change& change, std::uint64_t unix_ms);
  [[nodiscard]] Entry* find(std::string_view backend);
  void write_next(Instant now);
  void end_pass(Instant next_at);
  // The response to a write is ignored, because the watch delivers the resulting value.
  void on_message(Instant /*now*/, CallId /*call*/, Bytes /*message*/) override {}
  void on_end(Instant now, CallId call, const CallEnd& end) override;

  ShareKeys keys_;
  Calls& calls_;
  const share::RuleBook& book_;
  Handlers handlers_;
  Rng rng_;
  Watcher watcher_;
  std::vector<Entry> entries_;
  std::vector<StoredMemory> memories_;
  bool relays_ = true;

  // Rules are written in passes. A pass writes each rule that etcd lacks, one at a time, and passes repeat until
  // nothing is left to write.
  std::uint64_t changes_ = 0;  // This is the last seen value of `book_.changes()`.
  bool has_news_ = false;      // True if anything has changed since the last pass was scheduled.
  Instant write_at_ = kNever;
  Instant denied_until_{};
  std::string last_written_;  // Names the backend that this pass wrote last. It is empty at the start of a pass.
  CallId call_ = 0;
  Retry retry_;
};

}  // namespace shoal::etcd
