// HaproxyLookup reads etcd's list of the HAProxies that may be serving. Each sidecar (the shoal process beside HAProxy)
// keeps two keys (share_keys.h). The key "sidecar/NAME" expires within seconds of a crash. The key "haproxy/SITE" holds
// the sidecar's name, and outlives the sidecar by ten minutes unless HAProxy has stopped too. A restarted sidecar has
// the same SITE, so it overwrites the key of its predecessor.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "base/time.h"
#include "etcd/calls.h"
#include "etcd/share_keys.h"

namespace shoal::etcd {

class HaproxyLookup final : private CallHandler {
 public:
  /// This equals Survey::kTimeout, because a command waits for both at once.
  static constexpr Duration kTimeout = 2500ms;

  struct Haproxy {
    std::string sidecar;
    bool is_absent = true;
  };
  struct Result {
    CallEnd end;  // The code is kOk if the list was read.
    std::vector<Haproxy> haproxies;
    bool has_dismissed = false;
  };

  /// Starts the lookup. It first removes the HAProxy of the sidecar `dismissed` from the list, unless that name is
  /// empty. `keys` and `calls` must outlive this object.
  HaproxyLookup(const ShareKeys& keys, std::string dismissed, Calls& calls, Instant now);
  ~HaproxyLookup() { calls_.cancel(call_); }

  void on_deadline(Instant now);
  [[nodiscard]] Instant next_deadline() const { return is_done() ? kNever : earlier(retry_at_, deadline_); }
  [[nodiscard]] bool is_done() const { return step_ == Step::kDone; }
  [[nodiscard]] const Result& result() const { return result_; }

 private:
  enum class Step : std::uint8_t { kHaproxies, kRevoke, kSidecars, kDone };

  void start_call(Instant now);
  void on_message(Instant now, CallId call, Bytes message) override;
  void on_end(Instant now, CallId call, const CallEnd& end) override;

  const ShareKeys& keys_;
  std::string dismissed_;
  Calls& calls_;
  Step step_ = Step::kHaproxies;
  CallId call_ = 0;
  bool has_answer_ = false;
  std::int64_t dismissed_lease_ = 0;
  Instant retry_at_ = kNever;
  Instant deadline_;
  Result result_;
};

}  // namespace shoal::etcd
