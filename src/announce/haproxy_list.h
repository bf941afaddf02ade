// HaproxyList is one member's list of the HAProxies that may be serving, as far as gossip shows. Each HAProxy is known
// by the name of its sidecar (the shoal process beside it). A HAProxy stays listed when its sidecar goes, because it
// then keeps sending requests to the servers that it has. It leaves the list if one of these things happens:
//
//   - Its sidecar says, as it leaves, that HAProxy has stopped too (haproxy_mark.h).
//   - Another sidecar takes over. That one has the same name, gossip address or site.
//   - An operator runs `shoal force-leave`.
//   - Its sidecar has been absent for kListedFor.
//
// gossip tells a new member nothing about those that went earlier, so members exchange their lists as text. That text
// also names the HAProxies that have left the list, or a member that has missed this would bring them back.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "announce/haproxy_mark.h"
#include "base/endpoint.h"
#include "base/member_status.h"
#include "base/time.h"

namespace shoal::announce {

/// Members exchange their lists with this gossip query.
inline constexpr std::string_view kHaproxiesQuery = "haproxies";

class HaproxyList {
 public:
  /// An absent sidecar blocks deployments, so one that is gone for good must not stay listed for much longer.
  static constexpr Duration kListedFor = 10min;
  /// A full list forgets the entry that has been without a sidecar for longest, and first those that are not serving.
  static constexpr std::size_t kEntriesMax = 256;

  /// The values are sent on the wire.
  enum class State : char {
    kPresent = 'p',
    kFailed = 'f',   // gossip has declared the sidecar failed.
    kStopped = 's',  // The sidecar has left, and HAProxy may have kept running.
    kGone = 'g',
    // The HAProxy is gone to judge by gossip alone. Another member may know better, so this state is not passed on.
    kPresumedGone = '?',
  };
  struct Entry {
    std::string name;
    Endpoint address;
    HaproxyMark mark;
    State state = State::kPresent;
    Instant since{};
    // If a present sidecar goes before this time, its HAProxy is gone. News of `shoal force-leave` can arrive before
    // gossip has noticed the crash.
    Instant dismissed_until{};

    [[nodiscard]] bool is_absent() const { return state == State::kFailed || state == State::kStopped; }
    [[nodiscard]] bool may_serve() const {
      return is_absent() || (state == State::kPresent && mark.fate != HaproxyMark::Fate::kNone);
    }
  };

  /// Makes the list ignore serf's own force-leave, which any holder of the gossip key can send.
  void distrust_gossip() { trusts_gossip_ = false; }
  /// `mark` has its default values if the sidecar sends none, or if it is no longer known.
  void on_sidecar(Instant now, std::string_view name, const Endpoint& address, MemberStatus status,
                  const HaproxyMark& mark);
  /// Takes a HAProxy off the list for `shoal force-leave`. Returns false if the list has never heard of the name.
  bool dismiss(Instant now, std::string_view name);

  /// Returns the entries of absent sidecars, and then the newest entries that are gone, as far as they fit.
  [[nodiscard]] std::string text(Instant now, std::size_t bytes_max) const;
  /// Adds what another member's text() says, and skips malformed lines. `written_at` is the time of that call.
  void merge(Instant now, std::string_view text, Instant written_at);

  /// Drops the entries that are older than kListedFor, and returns the rest.
  [[nodiscard]] const std::vector<Entry>& entries(Instant now);
  [[nodiscard]] bool has_absent(Instant now);

 private:
  [[nodiscard]] Entry* find(std::string_view name);
  [[nodiscard]] Entry* add(std::string_view name);
  [[nodiscard]] State state_after(Instant now, const Entry& entry, MemberStatus status) const;
  void merge_entry(Instant now, const Entry& told);
  void retire_replaced(Instant now);
  void expire(Instant now);

  std::vector<Entry> entries_;
  bool trusts_gossip_ = true;
};

}  // namespace shoal::announce
