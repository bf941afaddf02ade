// A sidecar's side of a survey (survey.h): a key that says that it lives, and an answer to each request.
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
  static constexpr std::size_t kQuestionsMax = 64;  // That wait. One more is not answered, and asked again.
  static constexpr std::size_t kAnswerBytesMax = std::size_t{1} << 20U;  // etcd takes 1.5 MiB. A longer one is empty.
  static constexpr Duration kTtl = 10s;
  static constexpr Duration kDeniedPause = 30s;

  /// The text of the answer, as of now.
  using Answer = std::function<std::string(std::string_view question)>;
  /// `calls` outlives this.
  Responder(const ShareKeys& keys, std::string_view name, Calls& calls, Answer answer, Rng rng, Instant now);
  ~Responder() { calls_.cancel(call_); }

  /// After `calls` may have delivered something. `is_present`: it hears requests, and is not about to exit.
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
  /// An answer that failed is not sent again: whoever still waits asks again.
  void on_end(Instant /*now*/, CallId /*call*/, const CallEnd& /*end*/) override { call_ = 0; }

  ShareKeys keys_;
  std::string instance_;  // The key's value. Random, so that of two sidecars with one name one takes another key.
  Calls& calls_;
  Answer answer_;
  Rng rng_;
  Registration presence_;
  Instant denied_until_ = kNever;  // kNever: it is not denied.
  std::vector<Request> requests_;  // The oldest first.
  CallId call_ = 0;
};

}  // namespace shoal::etcd
