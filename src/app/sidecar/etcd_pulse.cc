#include "app/sidecar/etcd_pulse.h"

#include "etcd/messages.h"

namespace shoal::app {

void EtcdPulse::start(etcd::Calls& calls) {
  calls_ = &calls;
  beat();
}

void EtcdPulse::close() {
  timer_.stop();
  if (calls_ != nullptr) calls_->cancel(call_);
  calls_ = nullptr;
}

Instant EtcdPulse::silent_until() const {
  return asked_at_ != kNever && loop_.now() >= asked_at_ + kLate ? loop_.now() : silent_until_;
}

void EtcdPulse::beat() {
  timer_.at(loop_.now() + kEvery);
  if (asked_at_ != kNever) return;
  const std::string request = etcd::encode(etcd::RangeRequest{.key = key_});
  call_ = calls_->start(loop_.now(), etcd::Method::kRange, as_bytes(request), *this);
  if (call_ != 0) asked_at_ = loop_.now();
}

void EtcdPulse::on_message(Instant, etcd::CallId, Bytes) {}

void EtcdPulse::on_end(Instant now, etcd::CallId, const etcd::CallEnd& end) {
  if (end.code != etcd::Code::kOk || now >= asked_at_ + kLate) silent_until_ = now;
  asked_at_ = kNever;
}

}  // namespace shoal::app
