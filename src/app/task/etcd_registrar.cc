#include "app/task/etcd_registrar.h"

#include <algorithm>
#include <utility>

namespace shoal::app {

EtcdRegistrar::EtcdRegistrar(reactor::Loop& loop, Log& log, EtcdLink& link, const etcd::ServiceKey::Options& options,
                             Rng rng)
    : loop_(loop),
      log_(log),
      link_(link),
      key_(options, link.calls(), rng.fork(), loop.now()),
      notices_(link.calls(), rng.fork()),
      renewal_(link.calls(), rng.fork()),
      timer_(loop, [this] {
        key_.on_deadline(loop_.now());
        notices_.on_deadline(loop_.now());
        renewal_.on_deadline(loop_.now());
      }) {}

void EtcdRegistrar::settle() {
  key_.on_answers(loop_.now());
  notices_.follow(loop_.now(), key_.last_lease(), key_.is_failing());
  renewal_.follow(loop_.now(), {.lease = key_.last_lease(),
                                .port = key_.port(),
                                .is_stored = key_.registration().is_there() || key_.registration().is_gone(),
                                .departs = key_.departs(),
                                .returns = holds_requests_ && key_.is_failing(),
                                .wants_requests = key_.wants_requests(),
                                .needs_confirmation = needs_confirmation_});
  timer_.at(std::min({key_.next_deadline(), notices_.next_deadline(), renewal_.next_deadline()}));
  if (key_.registration().is_gone() && std::exchange(was_there_, false)) {
    log_.info("no longer in etcd", {{"key", key_.registration().key()}});
  }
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
      if (is_news) log_.info("registered in etcd", {{"key", key_.registration().key()}, {"value", key_.value()}});
      if (is_new_trouble) log_.warn("the key in etcd", {{"reason", why}});
      return;
    case admin::Registered::kUnasked:
    case admin::Registered::kUnwanted: return;
    case admin::Registered::kOutOfReach:
      if (!is_news) return;
      return log_.warn(
          "etcd does not answer: whether it still has this task nobody can say; it serves on",
          {{"key", key_.registration().key()},
           {"reason", "registration unknown; still serving" + (why.empty() ? "" : ": " + std::string(why))}});
    case admin::Registered::kNo:
      // Connection failures are already logged by EtcdLink.
      if (is_new_trouble && link_.is_up()) log_.warn("not in etcd; tried again for ever", {{"reason", why}});
      return;
  }
}

announce::MoveProgress EtcdRegistrar::move_progress() const {
  using announce::MoveStage;
  switch (renewal_.move()) {
    case etcd::PortMove::kUnreachable:
      return {MoveStage::kBlocked,
              "the new port cannot be reached from the proxy; open it in the task's firewall or security group"};
    case etcd::PortMove::kOldPortOpen:
      if (!key_.registration().is_there()) return {MoveStage::kMoving, "etcd has not stored the new port"};
      return {MoveStage::kMoving, renewal_.is_unanswered()
                                      ? "no sidecar has confirmed the new port through etcd; start the sidecar, or "
                                        "set worker.renewal = \"stop-first\""
                                      : "a HAProxy still uses the old port; `shoal servers` at its sidecar says why"};
    case etcd::PortMove::kOldPortBusy: return {MoveStage::kDraining};
    case etcd::PortMove::kDone: break;
  }
  return {};
}

admin::Registered EtcdRegistrar::registered() const {
  if (!key_.wants_requests()) return admin::Registered::kUnwanted;
  if (key_.registration().is_there()) return admin::Registered::kYes;
  return key_.registration().is_out_of_reach() ? admin::Registered::kOutOfReach : admin::Registered::kNo;
}

std::string_view EtcdRegistrar::trouble() const {
  const std::string_view of_link = link_.is_up() ? std::string_view() : link_.trouble();
  return of_link.empty() ? key_.trouble() : of_link;
}

admin::EtcdKey EtcdRegistrar::status() const {
  return {std::string(key_.registration().key()), std::string(key_.value()), key_.registration().is_there(),
          std::string(trouble())};
}

}  // namespace shoal::app
