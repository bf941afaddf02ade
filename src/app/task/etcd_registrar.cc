#include "app/task/etcd_registrar.h"

#include <utility>

namespace shoal::app {
namespace {

constexpr Duration kLookEvery = 100ms;

}  // namespace

EtcdRegistrar::EtcdRegistrar(reactor::Loop& loop, const config::Config& config, Log& log, EtcdLink& link,
                             std::string key, Rng rng)
    : loop_(loop),
      config_(config),
      log_(log),
      link_(link),
      registration_({.key = std::move(key), .ttl = config.etcd.ttl}, link.calls(), rng, loop.now()),
      registration_timer_(loop,
                          [this] {
                            registration_.on_deadline(loop_.now());
                            settle();
                          }),
      look_timer_(loop, [this] { look(); }) {
  loop_.at_end_of_turn([this] { settle(); });
}

void EtcdRegistrar::say_ready(const etcd::BackendValue& what) {
  said_ = Said::kReady;
  what_ = what;
  apply();
}

void EtcdRegistrar::move_to(const IpAddress& addr) {
  if (said_ != Said::kReady) return;
  what_.place.addr = addr;
  apply();
}

void EtcdRegistrar::step_aside() {
  said_ = Said::kAside;
  apply();
  look_timer_.at(loop_.now());
}

void EtcdRegistrar::depart(std::uint16_t port, Depart how) {
  const bool is_marked = said_ == Said::kReady && how != Depart::kAtOnce;
  marked_until_ = !is_marked ? loop_.now() : how == Depart::kForGood ? loop_.now() + kMarkedFor : kNever;
  said_ = Said::kDeparting;
  port_ = port;
  is_drained_ = false;
  apply();
  look_timer_.at(loop_.now());
}

void EtcdRegistrar::leave() {
  if (marked_until_ <= loop_.now()) return;
  marked_until_ = loop_.now();
  apply();
}

void EtcdRegistrar::set_wish(bool is_out) {
  if (std::exchange(is_out_by_wish_, is_out) == is_out) return;
  apply();
}

bool EtcdRegistrar::is_over() const {
  return registration_.is_gone() || (asked_at_ != kNever && loop_.now() - asked_at_ >= kRemovalMost);
}

void EtcdRegistrar::apply() {
  const Instant now = loop_.now();
  const bool is_json = config_.etcd.value == config::EtcdValue::kJson;
  const bool is_marked = said_ == Said::kReady ? is_out_by_wish_ : said_ == Said::kDeparting && now < marked_until_;
  const bool is_there = (said_ == Said::kReady && !is_out_by_wish_) || (is_json && is_marked);
  value_.clear();
  if (is_there) {
    etcd::BackendValue value = what_;
    value.draining = is_marked;
    value_ = is_json ? etcd::json_text(value) : etcd::address_text(value);
    registration_.put(now, value_);
  } else {
    registration_.remove(now);
  }
  if (is_there && !is_marked) {
    asked_at_ = kNever;
  } else if (asked_at_ == kNever) {
    asked_at_ = now;
  }
  settle();
}

/// At the end of each turn: what the registration has found out.
void EtcdRegistrar::settle() {
  registration_timer_.at(registration_.next_deadline());
  const bool is_gone = registration_.is_gone();
  const bool is_marked = asked_at_ != kNever && !value_.empty() && registration_.is_there();
  if (!is_gone && !is_marked) {
    out_at_ = kNever;
  } else if (out_at_ == kNever) {
    out_at_ = loop_.now();
  }
  if (is_gone && std::exchange(was_there_, false)) log_.info("no longer in etcd", {{"key", registration_.key()}});
  const admin::Registered now_is = registered();
  if (now_is != told_ || trouble() != trouble_told_) tell(now_is);
}

void EtcdRegistrar::tell(admin::Registered now_is) {
  const bool is_news = std::exchange(told_, now_is) != now_is;
  const std::string why(trouble());
  const bool is_new_trouble = std::exchange(trouble_told_, why) != why && !why.empty();
  switch (now_is) {
    case admin::Registered::kYes:
      was_there_ = true;
      if (is_news) log_.info("registered in etcd", {{"key", registration_.key()}, {"value", value_}});
      if (is_new_trouble) log_.warn("the key in etcd", {{"reason", why}});
      return;
    case admin::Registered::kUnasked:
    case admin::Registered::kUnwanted: return;
    case admin::Registered::kOutOfReach:
      if (!is_news) return;
      return log_.warn("etcd does not answer: whether it still has this task nobody can say; it serves on",
                       {{"key", registration_.key()}, {"reason", why}});
    case admin::Registered::kNo:
      // The link has said already why there is no connection.
      if (is_new_trouble && link_.is_up()) log_.warn("not in etcd; tried again for ever", {{"reason", why}});
      return;
  }
}

bool EtcdRegistrar::is_aside() const {
  const Instant now = loop_.now();
  if (out_at_ != kNever) return now - out_at_ >= kControllersAct;
  return asked_at_ != kNever && now - asked_at_ >= kRemovalMost;
}

void EtcdRegistrar::look() {
  if (said_ == Said::kAside && !is_aside()) return look_timer_.at(loop_.now() + kLookEvery);
  if (said_ != Said::kDeparting || is_drained_) return;  // The end of this turn tells.
  if (!value_.empty() && loop_.now() >= marked_until_) apply();
  is_drained_ = !requests_.any(loop_.now(), port_) && is_aside();
  if (!is_drained_) look_timer_.at(loop_.now() + kLookEvery);
}

admin::Registered EtcdRegistrar::registered() const {
  if (said_ != Said::kReady || is_out_by_wish_) return admin::Registered::kUnwanted;
  if (registration_.is_there()) return admin::Registered::kYes;
  return registration_.is_out_of_reach() ? admin::Registered::kOutOfReach : admin::Registered::kNo;
}

std::string_view EtcdRegistrar::trouble() const {
  const std::string_view of_link = link_.is_up() ? std::string_view() : link_.trouble();
  return of_link.empty() ? registration_.trouble() : of_link;
}

admin::EtcdKey EtcdRegistrar::status() const {
  return {std::string(registration_.key()), value_, registration_.is_there(), std::string(trouble())};
}

}  // namespace shoal::app
