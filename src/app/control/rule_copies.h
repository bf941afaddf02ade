// RuleCopies makes sure that a new share rule, which splits a backend's traffic between groups of tasks, outlives the
// sidecar. It follows the writes of the state file, and hands the rule to a few tasks, which would otherwise fetch it
// only a second or so later. The rule acts at once, but the sidecar reports it as pending until a copy exists.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "admin/shares.h"
#include "app/control/query_client.h"
#include "app/gossip/gossip_driver.h"
#include "reactor/loop.h"
#include "share/rule_book.h"

namespace shoal::app {

class RuleCopies {
 public:
  /// This many tasks get each rule. It is also the limit of this object's pending queries.
  static constexpr std::size_t kTasksMost = 3;
  /// A rule is pending for at most this long, so that a disk that hangs cannot hold up a rollback.
  static constexpr Duration kWaitMost = 1s;

  RuleCopies(reactor::Loop& loop, GossipDriver& gossip, QueryClient& client, const share::RuleBook& book);

  /// Call this after a backend's rule has changed in the book. `is_new` is false if only its memory has changed.
  void on_rule(std::string_view backend, bool is_new);

  /// Call this once if the sidecar has a state file.
  void expect_file() { has_file_ = true; }
  /// Call this when a write of the state file begins. That write contains the book as it is now.
  void on_write_begun();
  /// `error` is empty if the write has succeeded.
  void on_write_ended(std::string_view error);

  /// Marks the backend's rule as pending while a copy is being made, and adds a warning if that has failed.
  void amend(admin::BackendShares& shares) const;

 private:
  struct Entry {
    std::string backend;
    std::uint64_t change = 0;  // A copy must include this value of RuleBook::changes().
    Instant until{};
    bool is_offered = false;     // This is true once the rule has been sent to the tasks.
    std::size_t unanswered = 0;  // These two count the tasks that were sent the rule.
    std::size_t holders = 0;
  };
  [[nodiscard]] std::size_t index_of(std::string_view backend) const;
  [[nodiscard]] bool is_pending(const Entry& entry) const;
  void offer_next();
  void on_answer(const std::string& backend, std::uint64_t change, bool has_rule);

  reactor::Loop& loop_;
  GossipDriver& gossip_;
  QueryClient& client_;
  const share::RuleBook& book_;
  std::vector<Entry> entries_;  // There is at most one entry for each rule of the book.
  std::size_t queries_ = 0;
  bool has_file_ = false;
  // These are the values of RuleBook::changes() in the last write that has begun, has ended, and has succeeded.
  std::uint64_t begun_change_ = 0;
  std::uint64_t ended_change_ = 0;
  std::uint64_t saved_change_ = 0;
  Instant write_overdue_at_ = kNever;
  std::string write_error_;
  reactor::Timer timer_;
};

}  // namespace shoal::app
