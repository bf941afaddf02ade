#include "etcd/service_key.h"

#include <utility>

namespace shoal::etcd {

IpAddress Binding::address(const IpAddress& host) const {
  if (route == Route::kForwarded) return host;
  if (!bound.is_unspecified()) return bound;
  return route == Route::kDirect && bound.is_v4() && !host.is_v4() ? IpAddress{} : host;  // [::] takes both families.
}

ServiceKey::ServiceKey(const Options& options, Calls& calls, Rng rng, Instant now)
    : is_json_(options.is_json),
      binding_(options.binding),
      registration_({.key = options.key, .ttl = options.ttl}, calls, rng, now) {
  value_.pool = options.backend;
}

void ServiceKey::set_ready(Instant now, const IpAddress& host, std::uint16_t port, std::uint16_t weight) {
  state_ = State::kReady;
  value_.place.port = port;
  value_.weight = weight;
  set_host(now, host);
}

void ServiceKey::set_host(Instant now, const IpAddress& host) {
  value_.place.addr = binding_.address(host);
  if (state_ == State::kReady || !text_.empty()) write(now);
}

void ServiceKey::set_unready(Instant now) {
  state_ = State::kUnready;
  poll_at_ = now;
  write(now);
}

void ServiceKey::set_held_out(Instant now, bool is_held_out) {
  if (std::exchange(is_held_out_, is_held_out) != is_held_out) write(now);
}

void ServiceKey::depart(Instant now, Depart how) {
  const bool says_draining = state_ == State::kReady && how != Depart::kAtOnce;
  draining_until_ = !says_draining ? now : how == Depart::kForGood ? now + kDrainingFor : kNever;
  state_ = State::kDeparting;
  poll_at_ = now;
  write(now);
}

void ServiceKey::leave(Instant now) {
  if (draining_until_ <= now) return;
  draining_until_ = now;
  write(now);
}

void ServiceKey::write(Instant now) {
  value_.draining = state_ == State::kReady ? is_held_out_ : state_ == State::kDeparting && now < draining_until_;
  if (!value_.place.addr.empty() && (wants_requests() || (is_json_ && value_.draining))) {
    text_ = is_json_ ? json_text(value_) : address_text(value_);
    registration_.put(now, text_);
  } else {
    text_.clear();
    registration_.remove(now);
  }
  withdrawn_at_ = wants_requests() ? kNever : earlier(withdrawn_at_, now);
  on_answers(now);
}

void ServiceKey::on_answers(Instant now) {
  const bool is_confirmed = registration_.is_gone() || (value_.draining && registration_.is_there());
  confirmed_at_ = is_confirmed ? earlier(confirmed_at_, now) : kNever;
}

void ServiceKey::on_deadline(Instant now) {
  if (now >= registration_.next_deadline()) registration_.on_deadline(now);
  on_answers(now);
  if (now < poll_at_) return;
  if (state_ == State::kDeparting && !text_.empty() && now >= draining_until_) write(now);
  // The deadline also wakes whoever waits for `is_out_of_rotation`.
  poll_at_ = state_ != State::kReady && !is_out_of_rotation(now) ? now + kPollInterval : kNever;
}

std::string_view ServiceKey::trouble() const {
  if (!wants_requests() || !text_.empty()) return registration_.trouble();
  return "a service listens on IPv4 only, and the advertised address is IPv6: listen on [::], or set gossip.advertise";
}

bool ServiceKey::is_out_of_rotation(Instant now) const {
  return confirmed_at_ != kNever ? now - confirmed_at_ >= kControllersAct : has_timed_out(now);
}

}  // namespace shoal::etcd
