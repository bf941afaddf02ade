// Keeps a sidecar's book of rules and the rules in etcd equal, the newest winning, and passes on the requests that come
// with the same watch (share_keys.h).
//
//   etcd has                              the book             and then etcd, if this user may write
//   a newer rule                          takes it
//   an older one, none, or a bad value    stays                gets the book's: after a restore, or from gossip
//   a rule without a version              takes it as next     gets it with the time as its version
//   a key deleted while it is watched     takes a clearing     likewise
//
// Each write is conditional on the value that was seen, so it never undoes a newer one. Once etcd has the book's
// rule, the two merge their memories of it.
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
  /// Between attempts without the permission, which is no fault: most users never have a rule.
  static constexpr Duration kDeniedPause = 30s;

  struct Handlers {
    std::function<void(const share::VersionedRule&)> merge;  // Into the book.
    std::function<void(std::string_view key, std::string_view value, std::string_view why)> on_bad_value;
    std::function<void(std::string_view question, std::int64_t lease)> on_request;
  };
  /// Starts to read. `calls` and `book` outlive this.
  RuleMirror(const ShareKeys& keys, Calls& calls, const share::RuleBook& book, Handlers handlers, Rng rng, Instant now);
  ~RuleMirror() { calls_.cancel(call_); }

  /// haproxy.accept_shares. While false, nothing is written.
  void set_relays(bool relays);
  /// After `calls` may have delivered something, or the book may have changed. Calls the handlers.
  void update(Instant now, std::uint64_t unix_ms);
  void on_deadline(Instant now);
  [[nodiscard]] Instant next_deadline() const { return earlier(watcher_.next_deadline(), write_at_); }

  /// The rules have been read once, or this user may not read them.
  [[nodiscard]] bool is_settled() const { return watcher_.has_read() || watcher_.has_old_copy() || is_denied(); }
  [[nodiscard]] bool is_current() const { return watcher_.is_current(); }
  [[nodiscard]] bool is_denied() const { return watcher_.is_denied(); }

 private:
  struct Entry {
    std::string backend;
    std::optional<std::string> value;   // None: deleted by hand.
    bool is_too_long = false;           // So the value is not known.
    share::VersionedRule stored;        // Version 0: none, or a bad value.
    share::VersionedRule hand_written;  // With the version that it is to get; 0: it is not.
  };

  struct StoredMemory {
    std::string backend;
    std::optional<std::string> value;  // This is empty if the value was too long to read.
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
  void on_message(Instant /*now*/, CallId /*call*/, Bytes /*message*/) override {}  // The watch shows the outcome.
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

  // A pass writes each rule that etcd lacks, one after the other. Passes follow until one finds nothing to write.
  std::uint64_t changes_ = 0;  // The book's, when last seen.
  bool has_news_ = false;      // Since the last pass was planned.
  Instant write_at_ = kNever;
  Instant denied_until_{};
  std::string last_written_;  // The backend; empty at the start of a pass.
  CallId call_ = 0;
  Retry retry_;
};

}  // namespace shoal::etcd
