#include "etcd/service_key.h"

#include <algorithm>
#include <utility>

namespace shoal::etcd {
namespace {

// An exiting task waits at most this long to remove its flag, the etcd lease that tells sidecars why its key is gone. A
// leftover flag is harmless, and expires.
constexpr Duration kLowerWithin = 300ms;

}  // namespace

IpAddress Binding::address(const IpAddress& host) const {
  if (access == Access::kForwarded) return host;
  if (!bound.is_unspecified()) return bound;
  // A socket on 0.0.0.0 cannot be reached over IPv6, whereas a socket on [::] accepts both families.
  return access == Access::kDirect && bound.is_v4() && !host.is_v4() ? IpAddress{} : host;
}

ServiceKey::ServiceKey(const Options& options, Calls& calls, Rng rng, Instant now)
    : is_json_(options.is_json),
      binding_(options.binding),
      registration_({.key = options.key, .ttl = options.ttl}, calls, rng.fork(), now),
      flags_(calls, kFlagCallsMax, rng.fork()) {
  value_.pool = options.backend;
  value_.is_backup = options.is_backup;
  value_.is_alternative = options.is_alternative;
  value_.routes = options.routes;
  value_.speaks_http2 = options.speaks_http2;
  value_.speaks_tls = options.speaks_tls;
}

void ServiceKey::set_ready(Instant now, const IpAddress& host, std::uint16_t port, std::uint16_t weight,
                           WarmUp warm_up) {
  state_ = State::kReady;
  is_leaving_ = false;
  exits_at_ = kNever;
  value_.place.port = port;
  value_.weight = weight;
  value_.warm_up = warm_up;
  set_host(now, host);
}

void ServiceKey::set_host(Instant now, const IpAddress& host) {
  value_.place.addr = binding_.address(host);
  if (state_ == State::kReady || !text_.empty()) write(now);
}

void ServiceKey::set_tags(Instant now, const Tags& tags) {
  value_.tags = tags;
  if (!text_.empty()) write(now);
}

void ServiceKey::set_routes(Instant now, const route::Declaration& routes, bool is_on_trial) {
  value_.routes = routes;
  value_.has_routes_on_trial = is_on_trial;
  if (!text_.empty()) write(now);
}

void ServiceKey::set_unready(Instant now) {
  state_ = State::kUnready;
  is_leaving_ = false;
  poll_at_ = now;
  write(now);
}

void ServiceKey::set_held_out(Instant now, bool is_held_out) {
  if (std::exchange(is_held_out_, is_held_out) != is_held_out) write(now);
}

void ServiceKey::depart(Instant now, Depart how) {
  const bool says_draining = state_ == State::kReady && how != Depart::kAtOnce;
  draining_until_ = !says_draining ? now : how == Depart::kForGood ? now + kDrainingFor : kNever;
  is_leaving_ = is_leaving_ || state_ == State::kReady || how != Depart::kForAWhile;
  state_ = State::kDeparting;
  is_stopping_ = is_stopping_ || how != Depart::kForAWhile;
  if (how == Depart::kAtOnce) exits_at_ = earlier(exits_at_, now);
  poll_at_ = now;
  write(now);
}

void ServiceKey::leave(Instant now) {
  exits_at_ = earlier(exits_at_, now);
  poll_at_ = now;
  if (draining_until_ <= now) return set_flag(now);
  draining_until_ = now;
  write(now);
}

/// Updates the flag in etcd that tells sidecars why the key is deleted or draining. Call this before changing the key,
/// so that a sidecar which sees the change also finds the flag.
void ServiceKey::set_flag(Instant now) {
  std::optional<Flag> flag = is_leaving_ || is_held_out_ ? Flag::kLeaving : Flag::kUnready;
  const std::int64_t lease = last_lease();
  if (wants_requests() || exits_at_ != kNever || lease == 0) flag.reset();
  if (flag == flag_ && lease == lease_) return;
  if (flag) flags_.raise(now, {lease, *flag});
  if (flag_) flags_.drop(now, {lease_, *flag_});
  flags_.drop(now, {lease_, Flag::kServing});
  if (flag) flags_.watch(now, {lease, Flag::kServing});
  // Restart the wait for the sidecars to take the server out. While it was merely unready, they may have kept it in
  // rotation because too few other servers remained.
  if (flag_ == Flag::kUnready && flag == Flag::kLeaving) served_at_ = now;
  flag_ = flag;
  lease_ = lease;
  flagged_at_ = now;
}

void ServiceKey::write(Instant now) {
  set_flag(now);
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
  for (LeaseFlags::Result result; flags_.take_result(result);) {
    if (result.id.flag != Flag::kServing || !flag_) continue;
    if (result.is_raised) served_at_ = now;
    if (now - flagged_at_ >= kSidecarsWaitMax || is_out_of_rotation(now)) flags_.drop(now, result.id);
  }
}

void ServiceKey::on_deadline(Instant now) {
  if (now >= registration_.next_deadline()) registration_.on_deadline(now);
  flags_.on_deadline(now);
  on_answers(now);
  if (now < poll_at_) return;
  if (state_ == State::kDeparting && !text_.empty() && now >= draining_until_) write(now);
  // This timer also wakes the event loop for callers that poll `is_out_of_rotation` or `may_exit`.
  const bool is_awaited = !is_out_of_rotation(now) || (exits_at_ != kNever && !may_exit(now));
  poll_at_ = state_ != State::kReady && is_awaited ? now + kPollInterval : kNever;
}

Instant ServiceKey::next_deadline() const {
  return std::min({registration_.next_deadline(), flags_.next_deadline(), poll_at_});
}

bool ServiceKey::may_exit(Instant now) const {
  const bool lowers_flag = exits_at_ != kNever && !flags_.is_idle() && now - exits_at_ < kLowerWithin;
  return (registration_.is_gone() || has_timed_out(now)) && !lowers_flag;
}

std::string_view ServiceKey::trouble() const {
  if (!wants_requests() || !text_.empty()) return registration_.trouble();
  return "a service listens on IPv4 only, and the advertised address is IPv6: listen on [::], or set gossip.advertise";
}

bool ServiceKey::is_out_of_rotation(Instant now) const {
  return confirmed_at_ != kNever ? now - std::max(confirmed_at_, served_at_) >= kControllersAct : has_timed_out(now);
}

}  // namespace shoal::etcd
