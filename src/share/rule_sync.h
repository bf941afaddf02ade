// Anti-entropy for rule books. Each sidecar publishes its book's digest as a tag, and a member that sees another digest
// than its own exchanges books with that sidecar, until they are equal. Tasks publish nothing, so a command costs the
// cluster one tag change for each sidecar. While no sidecar lives, tasks exchange with a few other tasks.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/backoff.h"
#include "base/rng.h"
#include "base/time.h"
#include "share/rule_page.h"

namespace shoal::share {

/// No tag of an operator has "=" in its name. With its value it takes the 14 bytes that a sidecar's tags always leave.
inline constexpr std::string_view kDigestTag = "rules=";
/// The value of a sidecar that takes no rules.
inline constexpr std::string_view kTakesNoRules = "off";

using DigestText = FixedString<6>;
/// The tag's value. Empty for an empty book: then there is no tag.
[[nodiscard]] DigestText digest_text(std::uint64_t digest);

/// The version of a command's rule. `after` is the highest that the caller has seen. May exceed kVersionMax.
[[nodiscard]] std::uint64_t next_version(const RuleBook& book, std::string_view backend, std::int64_t unix_ms,
                                         std::uint64_t after);

class RuleSync {
 public:
  static constexpr std::size_t kExchangesMax = 4;
  /// For so long after it has met the cluster a sidecar may wait for rules.
  static constexpr Duration kAwaitMost = 2s;
  /// All tasks together begin about one exchange in this time, however many they are.
  static constexpr Duration kPacePerMember = 2ms;
  static constexpr Duration kRetryFirst = 1s;  // About what a tag needs to reach everybody.
  static constexpr Duration kRetryMost = 30s;

  /// Calls nothing of RuleSync.
  class Host {
   public:
    /// Into the book.
    virtual void merge(const VersionedRule& rule, std::string_view from) = 0;
    [[nodiscard]] virtual std::size_t members() const = 0;
    /// Any other living task that knows rules; empty: there is none.
    [[nodiscard]] virtual std::string pick_task(Rng& rng) const = 0;

   protected:
    ~Host() = default;
  };

  /// To be ended by `on_answer`.
  struct Request {
    std::string node;
    RulePage page;
  };

  /// `book` and `host` outlive this.
  RuleSync(const RuleBook& book, Host& host, bool is_sidecar, Rng rng)
      : book_(book), host_(host), is_sidecar_(is_sidecar), rng_(rng) {}

  /// Another sidecar that lives and takes rules, with the value of its kDigestTag.
  void on_sidecar(Instant now, std::string_view node, std::string_view digest);
  /// Any other member, and any that has gone.
  void on_other(Instant now, std::string_view node);
  /// What a task's announcement has carried.
  void on_announced(Instant now, std::string_view node, const RulePage& page);
  [[nodiscard]] RulePage answer(std::string_view node, const RulePage& request);
  /// `page` is null if no answer has come.
  void on_answer(Instant now, std::string_view node, const RulePage* page);

  /// After each input, each change of the book and at the deadline, until it gives nothing.
  [[nodiscard]] std::optional<Request> poll(Instant now);
  [[nodiscard]] Instant next_deadline() const;
  /// This sidecar has just met others whose rules it does not know yet.
  [[nodiscard]] bool awaits_rules() const;

 private:
  struct Peer {
    std::string node;
    DigestText digest;
    bool is_task = false;  // Asked once, for its announcement.
    Instant due = kNever;
    DoublingWait retry{kRetryFirst, kRetryMost};
  };
  struct Exchange {
    std::string node;
    bool is_with_any_task = false;
    bool is_waiting = false;
    bool has_sent_all = false;
    std::uint32_t own_position = 0;
    std::uint32_t its_position = 0;
    std::uint32_t requests = 0;
  };
  /// An exchange with a task costs two, a failed one costs one.
  static constexpr int kTaskBudget = 6;

  void meet(Instant now);
  void follow_book(Instant now);
  void begin_exchange(Instant now);
  void end_exchange(Instant now, std::size_t index, bool is_equal);
  [[nodiscard]] std::size_t find_peer(std::string_view node) const;
  [[nodiscard]] std::size_t find_exchange(std::string_view node) const;
  [[nodiscard]] std::size_t next_peer() const;
  [[nodiscard]] Instant next_begin() const;
  [[nodiscard]] Duration pace() const;

  const RuleBook& book_;
  Host& host_;
  const bool is_sidecar_;
  Rng rng_;
  DigestText digest_;  // Of the book, when it was last looked at.
  std::vector<Peer> peers_;
  std::vector<Exchange> exchanges_;
  Instant paced_until_{};
  int task_budget_ = kTaskBudget;
  Instant tasks_due_ = kNever;
  bool has_met_ = false;
  Instant awaits_until_ = kNever;  // Never: it does not wait, or not any more.
};

}  // namespace shoal::share
