// Responder answers the questions that shoal's CLI commands and `shoal task` processes send to all sidecars (the shoal
// processes beside HAProxy) through etcd (survey.h). It also keeps a presence key in etcd, so that the senders know to
// wait for this sidecar's answer.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <string>
#include <string_view>
#include <vector>

#include "base/rng.h"
#include "base/time.h"
#include "etcd/calls.h"
#include "etcd/registration.h"
#include "etcd/share_keys.h"

namespace shoal::etcd {

class Responder final : private CallHandler {
 public:
  static constexpr std::size_t kCallsMax = Registration::kCallsMax + 1;
  // At most this many questions are queued. Further questions are dropped, and their senders retry.
  static constexpr std::size_t kQuestionsMax = 64;
  // A longer answer is replaced by an empty answer, because etcd limits a request to 1.5 MiB.
  static constexpr std::size_t kAnswerBytesMax = std::size_t{1} << 20U;
  /// This is the TTL of the presence key, and equals the default for a task's key. With a longer TTL, senders would
  /// keep waiting for a dead sidecar for longer. With a shorter TTL, a brief loss of etcd would hide a live sidecar
  /// from them.
  static constexpr Duration kTtl = 10s;
  /// Retries after "permission denied" are rare, because the sidecar works without its presence key, and the operator
  /// may never grant access to that key.
  static constexpr Duration kDeniedPause = 30s;

  using Answer = std::function<std::string(std::string_view question)>;
  /// `calls` must outlive this object.
  Responder(const ShareKeys& keys, std::string_view name, Calls& calls, Answer answer, Rng rng, Instant now);
  ~Responder() { calls_.cancel(call_); }

  /// Call this whenever `calls` may have delivered a response. `is_present` is true if the sidecar can receive
  /// questions and is not about to exit.
  void update(Instant now, bool is_present);
  void on_request(std::string_view question, std::int64_t lease);
  void on_deadline(Instant now) { presence_.on_deadline(now); }
  [[nodiscard]] Instant next_deadline() const { return earlier(presence_.next_deadline(), denied_until_); }

  [[nodiscard]] bool is_listed() const { return presence_.is_there(); }
  [[nodiscard]] bool is_gone() const { return presence_.is_gone(); }

 private:
  struct Request {
    std::string question;
    std::int64_t lease = 0;
  };
  void on_message(Instant /*now*/, CallId /*call*/, Bytes /*message*/) override {}
  /// A failed write of an answer is not retried, because a sender that is still waiting repeats its question.
  void on_end(Instant /*now*/, CallId /*call*/, const CallEnd& /*end*/) override { call_ = 0; }

  ShareKeys keys_;
  // This is the value of the presence key. It is random, so that two sidecars with the same name write different
  // values. Registration then detects the conflict, and moves one sidecar to a different key.
  std::string instance_;
  Calls& calls_;
  Answer answer_;
  Rng rng_;
  Registration presence_;
  // The backoff after "permission denied" ends at this time. It is kNever if there is no backoff.
  Instant denied_until_ = kNever;
  std::vector<Request> requests_;  // The oldest request is first.
  CallId call_ = 0;
};

}  // namespace shoal::etcd
