#include "app/task/etcd_keys.h"

#include <algorithm>

#include "app/task/task_services.h"
#include "config/etcd_folder.h"

namespace shoal::app {

EtcdKeys::EtcdKeys(reactor::Loop& loop, const config::Config& config, Log& log, Rng rng)
    : loop_(loop),
      config_(config),
      log_(log),
      rng_(rng.fork()),
      backends_(backends_of(config.task)),
      link_(config.etcd.endpoints.empty() ? nullptr : std::make_unique<EtcdLink>(loop, config, log, rng.fork())) {}

Result<void> EtcdKeys::open(ShareService& share_service) {
  if (!is_on()) return {};
  constexpr std::size_t kCallsPerKey =
      etcd::ServiceKey::kCallsMax + etcd::KeyNotices::kCallsMax + etcd::KeyRenewal::kCallsMax;
  auto opened = link_->open(backends_.size() * kCallsPerKey + EtcdRuleStore::kCallsMax);
  if (!opened.ok()) return opened;
  rules_ = std::make_unique<EtcdRuleStore>(loop_, config_, *link_, share_service);
  for (const config::TaskBackend& backend : backends_) {
    etcd::ServiceKey::Options options{.key = config::etcd_folder(config_.etcd.prefix) + config_.node.name,
                                      .ttl = config_.etcd.ttl,
                                      .is_json = is_json(),
                                      .backend = FixedString<64>(backend.pool),
                                      .binding = binding_of(config_, backend.service),
                                      .is_backup = backend.is_backup,
                                      .is_alternative = config::is_alternative(config_.health, backend.pool),
                                      .routes = backend.routes,
                                      .speaks_http2 = config_.task.services[backend.service].speaks_http2(),
                                      .speaks_tls = config_.task.services[backend.service].speaks_tls()};
    if (!keys_.empty()) options.key += "." + (backend.pool.empty() ? std::string("default") : backend.pool);
    keys_.push_back(std::make_unique<EtcdRegistrar>(loop_, log_, *link_, options, rng_.fork()));
  }
  loop_.at_end_of_turn([this] {
    for (const auto& key : keys_) key->settle();
  });
  return {};
}

void EtcdKeys::start(std::span<const config::Tag> tags) {
  if (!is_on()) return;
  link_->start();
  set_tags(tags);
  if (is_json() || config_.gossip.enabled || tags.empty()) return;
  log_.warn("no sidecar sees this task's tags",
            {{"reason", "with etcd.value = \"address\" a key has no tags"}, {"fix", "set etcd.value = \"json\""}});
}

void EtcdKeys::close() {
  if (is_on()) link_->close();
}

template <typename F>
void EtcdKeys::drive(std::size_t service, F&& f) {
  for (std::size_t i = 0; i < keys_.size(); ++i) {
    if (service != kAllServices && backends_[i].service != service) continue;
    f(keys_[i]->key(), loop_.now());
    keys_[i]->settle();
  }
}

void EtcdKeys::say_ready(std::size_t service, const Endpoint& place, std::uint16_t weight, WarmUp warm_up) {
  drive(service,
        [&](etcd::ServiceKey& key, Instant now) { key.set_ready(now, place.addr, place.port, weight, warm_up); });
}

void EtcdKeys::step_aside(std::size_t service) {
  drive(service, [](etcd::ServiceKey& key, Instant now) { key.set_unready(now); });
}

void EtcdKeys::move_to(const IpAddress& addr) {
  drive(kAllServices, [&](etcd::ServiceKey& key, Instant now) { key.set_host(now, addr); });
}

void EtcdKeys::set_tags(std::span<const config::Tag> tags) {
  etcd::Tags pairs;
  for (const config::Tag& tag : tags) pairs.emplace_back(tag.name, tag.value);
  drive(kAllServices, [&](etcd::ServiceKey& key, Instant now) { key.set_tags(now, pairs); });
}

void EtcdKeys::set_routes(std::size_t backend, const route::Declaration& routes, bool is_on_trial) {
  if (backend >= keys_.size()) return;
  keys_[backend]->key().set_routes(loop_.now(), routes, is_on_trial);
  keys_[backend]->settle();
}

void EtcdKeys::depart(EtcdRegistrar::Depart how) {
  drive(kAllServices, [&](etcd::ServiceKey& key, Instant now) { key.depart(now, how); });
}

void EtcdKeys::hold_requests(bool holds) {
  for (const auto& key : keys_) {
    key->hold_requests(holds);
    key->settle();
  }
}

void EtcdKeys::set_wish(bool is_out) {
  drive(kAllServices, [&](etcd::ServiceKey& key, Instant now) { key.set_held_out(now, is_out); });
}

void EtcdKeys::leave() {
  drive(kAllServices, [](etcd::ServiceKey& key, Instant now) { key.leave(now); });
}

void EtcdKeys::readmit() {
  for (const auto& key : keys_) {
    if (key->key().wants_requests()) key->notices().readmit(loop_.now());
    key->settle();
  }
}

void EtcdKeys::take_news(const std::function<void(std::size_t, const etcd::KeyNotices::News&)>& take) {
  for (std::size_t i = 0; i < keys_.size(); ++i) take(backends_[i].service, keys_[i]->notices().take_news(loop_.now()));
}

void EtcdKeys::call_roll(etcd::RollCall& roll_call) {
  if (!is_on() || !roll_call.begin_survey(loop_.now())) return;
  rules_->ask_each(std::string(etcd::kMovesQuestion), {}, [this, &roll_call](const EtcdRuleStore::Answers& answers) {
    roll_call.on_answers(loop_.now(), answers.sidecars);
  });
}

void EtcdKeys::require_confirmation(bool is_required) {
  for (const auto& key : keys_) key->require_confirmation(is_required);
}

announce::MoveProgress EtcdKeys::move_progress() const {
  announce::MoveProgress progress;
  for (const auto& key : keys_) progress.add(key->move_progress());
  return progress;
}

bool EtcdKeys::is_needed() const {
  return std::any_of(keys_.begin(), keys_.end(), [](const auto& key) { return key->is_needed(); });
}

bool EtcdKeys::is_aside() const {
  return std::all_of(keys_.begin(), keys_.end(),
                     [&](const auto& one) { return one->key().is_out_of_rotation(loop_.now()); });
}

bool EtcdKeys::is_over() const {
  return std::all_of(keys_.begin(), keys_.end(), [&](const auto& one) { return one->key().may_exit(loop_.now()); });
}

admin::Registered EtcdKeys::registered() const {
  using Registered = admin::Registered;
  if (!is_on()) return Registered::kUnasked;
  for (const Registered worst : {Registered::kNo, Registered::kOutOfReach, Registered::kUnwanted}) {
    const auto is_it = [worst](const auto& key) { return key->registered() == worst; };
    if (std::any_of(keys_.begin(), keys_.end(), is_it)) return worst;
  }
  return Registered::kYes;
}

bool EtcdKeys::has_all_keys() const {
  return std::all_of(keys_.begin(), keys_.end(),
                     [](const auto& one) { return one->key().registration().has_any_value(); });
}

std::string_view EtcdKeys::trouble() const {
  for (const auto& key : keys_) {
    if (const std::string_view trouble = key->trouble(); !trouble.empty()) return trouble;
  }
  return {};
}

std::vector<admin::EtcdKey> EtcdKeys::status() const {
  std::vector<admin::EtcdKey> out;
  for (const auto& key : keys_) out.push_back(key->status());
  return out;
}

}  // namespace shoal::app
