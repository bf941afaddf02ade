// Survey asks all sidecars (the shoal processes beside HAProxy) a question through etcd, and can first store a rule for
// splitting a backend's traffic. Any process with an etcd connection can run a survey. share_keys.h describes the keys.
// The steps are:
//
//   read the rules -> store the new rule -> list the sidecars -> write the question -> poll until all have answered
//
// Any answer written after our question counts, so several processes can ask the same question at once.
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
  /// This limits the whole survey. It must stay below the 3 s that commands such as `shoal wait` allow for a result.
  static constexpr Duration kTimeout = 2500ms;
  // This limits the wait for answers, so that a frozen sidecar does not delay the result for all of kTimeout.
  static constexpr Duration kAnswerTimeout = 1500ms;

  struct Options {
    std::string question;
    std::optional<share::VersionedRule> rule;  // This rule is stored, unless etcd has a newer rule for the backend.
    std::vector<std::string> skipped{};        // These sidecars are neither waited for nor included in the result.
  };
  struct Sidecar {
    std::string name;
    std::optional<std::string> answer;
  };
  enum class Outcome : std::uint8_t {
    kAsked,        // The survey finished. A sidecar without an answer did not respond in time.
    kUnchanged,    // Reading the rules or storing the new rule failed.
    kMaybeStored,  // It is unknown whether etcd stored the new rule.
    kNotAsked,     // Reading and storing succeeded, but a later step failed.
  };
  struct Result {
    Outcome outcome = Outcome::kUnchanged;
    CallEnd failure;  // This is meaningful only if the outcome is not kAsked.
    std::vector<Sidecar> sidecars;
  };
  /// This callback receives each valid rule read from etcd, except a rule that `Options::rule` replaces. It also
  /// receives the new rule once that is stored.
  using Merge = std::function<void(const share::VersionedRule&)>;

  /// Starts the survey. `calls` and `book` must outlive this object.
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
  /// Handles a response and returns the next step, or nullopt if the message is malformed.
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
  std::optional<Step> next_step_;  // The current call's response sets this, and it takes effect when the call ends.
  CallId call_ = 0;
  Instant start_at_ = kNever;
  Instant deadline_;
  std::uint32_t pauses_ = 0;
  std::optional<std::string> old_value_;  // The compare-and-swap expects this value in the rule's key.
  std::int64_t lease_ = 0;
  std::int64_t request_revision_ = 0;
  Result result_;
};

}  // namespace shoal::etcd
