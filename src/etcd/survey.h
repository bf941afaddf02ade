// One command's round through etcd (share_keys.h), for any process that has a connection:
//
//   read the rules -> store one -> list the sidecars -> put a request -> read answers until all are there
//
// An answer counts if it was written after the request, so several may ask at once.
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
#include "etcd/messages.h"
#include "etcd/share_keys.h"
#include "share/rule_book.h"

namespace shoal::etcd {

class Survey final : private CallHandler {
 public:
  static constexpr Duration kTimeout = 2500ms;
  static constexpr Duration kAnswerTimeout = 1500ms;  // Within that.

  struct Options {
    std::string question;
    std::optional<share::VersionedRule> rule;  // Stored, unless etcd has a newer one.
    std::vector<std::string> skipped{};        // Sidecars that are not waited for, and not in the result.
  };
  struct Sidecar {
    std::string name;
    std::optional<std::string> answer;
  };
  enum class Outcome : std::uint8_t {
    kAsked,        // Whoever has no answer has given none in time.
    kUnchanged,    // The rules could not be read, or the new one not stored.
    kMaybeStored,  // etcd did not say what became of the new rule.
    kNotAsked,     // The rules were read and stored; then something failed.
  };
  struct Result {
    Outcome outcome = Outcome::kUnchanged;
    CallEnd failure;  // Unless kAsked.
    std::vector<Sidecar> sidecars;
  };
  /// Gets each stored rule, and the new one once it is stored.
  using Merge = std::function<void(const share::VersionedRule&)>;

  /// Starts at once. `calls` and `book` outlive this.
  Survey(const ShareKeys& keys, Options options, Calls& calls, const share::RuleBook& book, Merge merge, Rng rng,
         Instant now);
  ~Survey() { calls_.cancel(call_); }

  void on_deadline(Instant now);
  [[nodiscard]] Instant next_deadline() const { return is_done() ? kNever : earlier(start_at_, deadline_); }
  [[nodiscard]] bool is_done() const { return step_ == Step::kDone; }
  [[nodiscard]] const Result& result() const { return result_; }

 private:
  enum class Step : std::uint8_t { kReadRules, kStore, kListSidecars, kGrant, kRequest, kReadAnswers, kDone };

  void start_call(Instant now);
  /// The next step; none if the message is damaged.
  [[nodiscard]] std::optional<Step> take(Instant now, Bytes message);
  [[nodiscard]] Step take_rules(RangeResponse& range);
  [[nodiscard]] Step take_answers(RangeResponse& range);
  void pause(Instant now);
  void finish();
  void on_message(Instant now, CallId call, Bytes message) override;
  void on_end(Instant now, CallId call, const CallEnd& end) override;

  ShareKeys keys_;
  Options options_;
  Calls& calls_;
  const share::RuleBook& book_;
  Merge merge_;
  Rng rng_;
  Step step_ = Step::kReadRules;
  std::optional<Step> next_step_;  // By the open call's answer.
  CallId call_ = 0;
  Instant start_at_ = kNever;
  Instant deadline_;
  std::uint32_t pauses_ = 0;
  std::optional<std::string> old_value_;  // Of the rule's key.
  std::int64_t lease_ = 0;
  std::int64_t request_revision_ = 0;
  Result result_;
};

}  // namespace shoal::etcd
