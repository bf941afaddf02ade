#include "etcd/responder.h"

#include <utility>

#include "etcd/messages.h"
#include "etcd/roll_call.h"

namespace shoal::etcd {

Responder::Responder(const ShareKeys& keys, std::string_view name, Calls& calls, Answer answer, Rng rng, Instant now)
    : keys_(keys),
      instance_(std::to_string(rng.next())),
      calls_(calls),
      answer_(std::move(answer)),
      rng_(rng.fork()),
      presence_({.key = keys.sidecar(name), .ttl = kTtl}, calls, rng.fork(), now) {}

void Responder::on_request(std::string_view question, std::int64_t lease) {
  for (Request& waiting : requests_) {
    if (waiting.question != question) continue;
    waiting.lease = lease;
    return;
  }
  if (requests_.size() < kQuestionsMax) requests_.push_back({std::string(question), lease});
}

void Responder::update(Instant now, bool is_present) {
  if (now >= denied_until_) denied_until_ = kNever;
  if (presence_.is_denied()) denied_until_ = now + rng_.jittered(kDeniedPause);
  if (!is_present || denied_until_ != kNever) {
    requests_.clear();
    return presence_.remove(now);
  }
  presence_.put(now, instance_);
  if (call_ != 0 || requests_.empty()) return;
  const Request request = std::move(requests_.front());
  requests_.erase(requests_.begin());
  std::string text = request.question == kMovesQuestion ? request.question : answer_(request.question);
  if (text.size() > kAnswerBytesMax) text.clear();
  const std::string key = keys_.answer(request.question, presence_.key().substr(keys_.sidecar().size()));
  call_ = calls_.start(now, Method::kPut, as_bytes(encode(PutRequest{key, text, request.lease})), *this);
}

}  // namespace shoal::etcd
