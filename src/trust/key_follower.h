// KeyFollower keeps the gossip keys of a process with tokens in step with those of the proxies, and answers for a
// proxy.
//
// Each proxy states in its profile which keys it has, and how many changes have led to them. That number is their
// epoch. A process fetches keys (key_fetch.h) in three cases:
//
//   1. A proxy's profile shows newer keys.
//   2. A join has failed because of the key.
//   3. A proxy that it remembers is out of reach. A task or a command looks for such a proxy only while it has none.
//
// A task that has no proxy takes any keys that a proxy gives it. Among proxies, the higher epoch wins, and then the
// proxy that has run for longer. This class does no I/O.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "trust/guard.h"
#include "trust/key_fetch.h"

namespace shoal::trust {

class KeyFollower {
 public:
  struct Fetch {
    Endpoint from;
    std::uint64_t nonce = 0;
    std::string request{};
    std::uint32_t keys_digest = 0;  // This process had these keys when it made the request.
  };
  struct Outcome {
    bool has_new_keys = false;
    bool should_join = false;  // True if this process can now gossip with the proxy, and has no session with it.
  };

  struct Answer {
    std::string message{};
    bool has_keys = false;
  };

  /// `guard` and `ledger` must outlive this object. `keys` are raw bytes, and the first is the primary key.
  KeyFollower(Instant now, const Guard& guard, const Ledger& ledger, std::string label, std::vector<std::string> keys,
              std::uint32_t epoch);

  /// Call this when the keys may have changed by other means than a fetch. An operator's command is a change even if
  /// the keys are the same, so that repeating it settles a tie between two proxies.
  void set_keys(std::vector<std::string> keys, bool is_commanded);
  /// Gives a task or a command the proxies of its earlier run.
  void recall(const std::vector<std::string>& proxies);
  /// Call this at the first successful join. The seeds may now lead to another cluster than those proxies belong to.
  void forget_recalled() { remembered_.clear(); }
  /// Returns true if this is the first fetch from that address for some time.
  bool on_wrong_key(Instant now, const Endpoint& address);

  /// Returns a number that changes whenever the proxies' sessions call for another poll().
  [[nodiscard]] std::uint64_t state_of_proxies() const;
  [[nodiscard]] std::optional<Fetch> poll(Instant now);
  /// REQUIRES: poll() has just returned nullopt.
  [[nodiscard]] Instant next_deadline() const { return deadline_; }
  Outcome on_answer(Instant now, const Fetch& fetch, std::string_view answer);

  /// Returns a proxy's answer to a request. REQUIRES: this is a proxy.
  [[nodiscard]] Answer answer(Instant now, std::string_view request);

  [[nodiscard]] const std::vector<std::string>& keys() const { return keys_; }
  [[nodiscard]] const KeysMark& mark() const { return mark_; }
  /// Returns what a task or a command should remember for its next run.
  [[nodiscard]] ClusterKeys memory() const;
  /// Returns why a proxy has refused to give its keys, or an empty string.
  [[nodiscard]] const std::string& refusal() const { return refusal_; }
  [[nodiscard]] std::uint32_t revocations() const;
  [[nodiscard]] bool has_ledger_of_live_proxy() const;

 private:
  struct Source {
    Endpoint address;
    Instant not_before{};
    std::uint32_t fetches = 0;
    bool is_wanted = false;  // True if one more fetch is due, whatever the sessions say.
  };

  [[nodiscard]] bool is_proxy() const { return guard_.options().is_proxy(); }
  [[nodiscard]] wire::Digest draw_entropy();
  [[nodiscard]] std::vector<const Peer*> live_proxies() const;
  [[nodiscard]] bool has_session_with(const Endpoint& address) const;
  [[nodiscard]] std::uint32_t highest_epoch() const;
  [[nodiscard]] bool may_lack_revocations(Instant now);
  Source& source_at(Instant now, const Endpoint& address);
  void remember(const Endpoint& proxy);
  /// Returns the proxy whose profile shows keys that this process should have, or null.
  [[nodiscard]] const Peer* proxy_with_newer_keys();
  [[nodiscard]] std::vector<Endpoint> missing_proxies(Instant now);
  [[nodiscard]] bool should_take(Instant now, const Endpoint& from, const ClusterKeys& theirs) const;

  const Guard& guard_;
  const Ledger& ledger_;
  const std::string label_;
  const Instant started_at_;
  std::vector<std::string> keys_;
  KeysMark mark_;
  KeysMark followed_;                 // A task has last had the same keys as the proxy with this mark.
  std::vector<Endpoint> remembered_;  // The newest comes last. A proxy has its list in the ledger instead.
  std::vector<Source> sources_;
  Instant search_from_;
  bool had_proxy_ = false;
  Instant deadline_ = kNever;
  std::uint32_t awaited_revocations_ = 0;
  Instant awaits_revocations_until_{};
  std::uint64_t draws_ = 0;
  std::string refusal_;
};

}  // namespace shoal::trust
