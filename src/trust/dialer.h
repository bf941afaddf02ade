// Dialer decides when to say hello to an address that may be a proxy's. It acts on hints that anybody can forge,
// because a false hint only wastes a few datagrams.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "base/endpoint.h"
#include "base/time.h"

namespace shoal::trust {

/// Returns how long to wait for an answer after this many earlier attempts have gone unanswered. The first three
/// attempts take 2 s together, and the waits then double up to 30 s.
[[nodiscard]] Duration wait_for_answer(std::uint32_t misses);
/// Every third attempt goes by TCP, in case UDP is blocked.
[[nodiscard]] inline bool goes_by_stream(std::uint32_t misses) { return misses % 3 == 2; }

class Dialer {
 public:
  struct Hint {
    bool is_proxy = false;  // True if the address is said to be a proxy's. Its silence is then a trouble.
    // True if the hint comes from the settings or from a real proxy. Forged hints cannot push such a hint out.
    bool is_reliable = false;
    bool is_news = false;  // True if something has changed there, so that the back-off starts again.
  };
  struct Attempt {
    Endpoint to;
    bool by_stream = false;
    bool has_new_trouble = false;
  };
  struct Target {
    Endpoint address;
    Hint hint;
    std::uint32_t misses = 0;
    Instant tried_at{};
    Instant next_try{};
    Instant until{};
    std::string trouble{};  // This says why there is no session, and how to mend that.
  };

  void hint(Instant now, const Endpoint& address, Hint hint);
  /// Drops an unreliable hint.
  void withdraw(const Endpoint& address);
  void on_welcome(const Endpoint& address);
  /// The proxy has asked us to try again in a moment.
  /// The proxy has no room for this node now. Returns true if the reason is new.
  [[nodiscard]] bool on_refused(Instant now, const Endpoint& address, const std::string& reason);
  void on_deferred(Instant now, const Endpoint& address);
  /// Returns true if the trouble is new.
  [[nodiscard]] bool on_trouble(const Endpoint& address, const std::string& trouble);

  [[nodiscard]] std::optional<Attempt> poll(Instant now);
  [[nodiscard]] Instant next_deadline() const;
  /// Returns true if an address has neither answered nor used up its first attempts.
  [[nodiscard]] bool is_busy() const;
  [[nodiscard]] const std::vector<Target>& targets() const { return targets_; }
  [[nodiscard]] const Target* find(const Endpoint& address) const;

 private:
  [[nodiscard]] Target* find_target(const Endpoint& address);

  std::vector<Target> targets_;
};

}  // namespace shoal::trust
