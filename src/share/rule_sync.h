// RuleSync keeps the members' rule books (their copies of the traffic-splitting rules) in sync. Each sidecar publishes
// a digest of its book as a gossip tag. A member whose own digest differs exchanges rules with that sidecar until the
// books match. Tasks publish no digest, so a new rule causes only one tag change per sidecar. While no sidecar is
// alive, each task exchanges rules with a few other tasks.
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

/// The "=" in this name prevents a clash with user-defined tags, whose names cannot contain it. The encoded tag takes
/// 14 bytes, which a sidecar's other tags always leave free.
inline constexpr std::string_view kDigestTag = "rules=";
/// A sidecar that does not accept rules (haproxy.accept_shares is off) publishes this value instead of a digest.
inline constexpr std::string_view kTakesNoRules = "off";

using DigestText = FixedString<6>;
/// Encodes a digest as the value of kDigestTag. The result is empty for an empty book, and the tag is then omitted.
[[nodiscard]] DigestText digest_text(std::uint64_t digest);

/// Returns the version number for a new rule, which is `unix_ms`, raised if necessary to exceed both `after` and the
/// backend's version in `book`. The caller must check the result against kVersionMax.
[[nodiscard]] std::uint64_t next_version(const RuleBook& book, std::string_view backend, std::int64_t unix_ms,
                                         std::uint64_t after);

class RuleSync {
 public:
  static constexpr std::size_t kExchangesMax = 4;
  /// After it first sees another member, a sidecar waits at most this long for the cluster's rules. The wait is short
  /// because the sidecar enables no server meanwhile.
  static constexpr Duration kAwaitMost = 2s;
  /// A task pauses between exchanges for this time multiplied by the number of members. All tasks together therefore
  /// start about 500 exchanges a second at most, whatever the cluster's size.
  static constexpr Duration kPacePerMember = 2ms;
  // The first retry waits about as long as a sidecar's new digest takes to reach all members. In simulation, a tag
  // change reaches 99% of 512 members in 0.64 s.
  static constexpr Duration kRetryFirst = 1s;
  static constexpr Duration kRetryMost = 30s;

  /// Host's methods must not call back into RuleSync.
  class Host {
   public:
    /// Merges a rule received from the member `from` into the local book.
    virtual void merge(const VersionedRule& rule, std::string_view from) = 0;
    [[nodiscard]] virtual std::size_t members() const = 0;
    /// Returns the name of a random other live task whose shoal release supports rules, or an empty string if there is
    /// none.
    [[nodiscard]] virtual std::string pick_task(Rng& rng) const = 0;

   protected:
    ~Host() = default;
  };

  /// The caller sends each Request to `node`, and must then call on_answer(), even if no response arrives.
  struct Request {
    std::string node;
    RulePage page;
  };

  /// `book` and `host` must outlive this object.
  RuleSync(const RuleBook& book, Host& host, bool is_sidecar, Rng rng)
      : book_(book), host_(host), is_sidecar_(is_sidecar), rng_(rng) {}

  /// Reports another live sidecar that accepts rules. `digest` is the value of its kDigestTag.
  void on_sidecar(Instant now, std::string_view node, std::string_view digest);
  /// Reports a member that has left or failed, or that is not a sidecar that accepts rules.
  void on_other(Instant now, std::string_view node);
  /// Processes the rules that a task sent when it announced itself to this sidecar.
  void on_announced(Instant now, std::string_view node, const RulePage& page);
  [[nodiscard]] RulePage answer(std::string_view node, const RulePage& request);
  /// Completes a request. `page` is null if the member did not respond.
  void on_answer(Instant now, std::string_view node, const RulePage* page);

  /// Returns the next request to send. Call this until it returns nullopt, after every input, after every change to the
  /// book, and at next_deadline().
  [[nodiscard]] std::optional<Request> poll(Instant now);
  [[nodiscard]] Instant next_deadline() const;
  /// Returns true if this sidecar has just joined the cluster and is still fetching the other members' rules.
  [[nodiscard]] bool awaits_rules() const;

 private:
  struct Peer {
    std::string node;
    DigestText digest;
    // True if the peer is a task that announced a different digest. Such a peer is dropped after one exchange.
    bool is_task = false;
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
  /// Limits the task-to-task exchanges after each change to the book. A successful exchange uses up 2 of this budget,
  /// and a failed exchange uses up 1.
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
  DigestText digest_;  // This was the local book's digest at the last call to follow_book().
  std::vector<Peer> peers_;
  std::vector<Exchange> exchanges_;
  Instant paced_until_{};
  int task_budget_ = kTaskBudget;
  Instant tasks_due_ = kNever;
  bool has_met_ = false;
  Instant awaits_until_ = kNever;  // This is kNever unless the sidecar is in its initial wait for rules.
};

}  // namespace shoal::share
