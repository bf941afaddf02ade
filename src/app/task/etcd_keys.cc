#include "app/task/etcd_keys.h"

#include <algorithm>

namespace shoal::app {

EtcdKeys::EtcdKeys(reactor::Loop& loop, const config::Config& config, Log& log, Rng rng)
    : loop_(loop),
      config_(config),
      log_(log),
      rng_(rng.fork()),
      backends_(backends_of(config.task)),
      link_(config.etcd.endpoints.empty() ? nullptr : std::make_unique<EtcdLink>(loop, config, log, rng.fork())) {}

Result<void> EtcdKeys::open() {
  if (!is_on()) return {};
  auto opened = link_->open();
  if (!opened.ok()) return opened;
  for (const TaskBackend& backend : backends_) {
    std::string key = config_.etcd.prefix + config_.node.name;
    if (!keys_.empty()) key += "." + (backend.pool.empty() ? std::string("default") : backend.pool);
    keys_.push_back(std::make_unique<EtcdRegistrar>(loop_, config_, log_, *link_, std::move(key), rng_.fork()));
  }
  return {};
}

void EtcdKeys::start() {
  if (is_on()) link_->start();
}

void EtcdKeys::close() {
  if (is_on()) link_->close();
}

template <typename F>
void EtcdKeys::each_of(std::size_t service, F&& f) {
  for (std::size_t i = 0; i < keys_.size(); ++i) {
    if (backends_[i].service == service) f(*keys_[i], backends_[i]);
  }
}

void EtcdKeys::say_ready(std::size_t service, const Endpoint& place, std::uint16_t weight) {
  each_of(service, [&](EtcdRegistrar& key, const TaskBackend& backend) {
    key.say_ready({.place = place, .pool = FixedString<64>(backend.pool), .weight = weight});
  });
}

void EtcdKeys::step_aside(std::size_t service) {
  each_of(service, [](EtcdRegistrar& key, const TaskBackend&) { key.step_aside(); });
}

void EtcdKeys::step_aside() {
  for (const auto& key : keys_) key->step_aside();
}

void EtcdKeys::move_to(const IpAddress& addr) {
  for (const auto& key : keys_) key->move_to(addr);
}

void EtcdKeys::depart(const std::function<std::uint16_t(std::size_t)>& port_of, EtcdRegistrar::Depart how) {
  for (std::size_t i = 0; i < keys_.size(); ++i) keys_[i]->depart(port_of(backends_[i].service), how);
}

void EtcdKeys::set_wish(bool is_out) {
  for (const auto& key : keys_) key->set_wish(is_out);
}

void EtcdKeys::leave() {
  for (const auto& key : keys_) key->leave();
}

bool EtcdKeys::is_aside() const {
  return std::all_of(keys_.begin(), keys_.end(), [](const auto& key) { return key->is_aside(); });
}

bool EtcdKeys::is_drained() const {
  return std::all_of(keys_.begin(), keys_.end(), [](const auto& key) { return key->is_drained(); });
}

bool EtcdKeys::is_over() const {
  return std::all_of(keys_.begin(), keys_.end(), [](const auto& key) { return key->is_over(); });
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
