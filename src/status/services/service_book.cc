#include "status/services/service_book.h"

#include <algorithm>
#include <cstddef>
#include <utility>
#include <vector>

#include "status/sidecar/backend_labels.h"

namespace shoal::status {

admin::Services ServiceBook::update(Instant now, const ServiceSources& sources) {
  const sidecar::Registry& registry = sources.core.registry();
  const std::string_view default_backend = sources.core.options().registry.default_pool.view();
  for (std::uint32_t i = 0; i < registry.size(); ++i) crashes_.observe(now, registry[i], sources.tags, default_backend);
  // The last crash explains an outage for as long as that lasts.
  crashes_.prune(now, [this](const std::string& backend) {
    const auto found = entries_.find(backend);
    return found != entries_.end() && found->second.verdict == admin::Verdict::kDown;
  });
  std::vector<admin::Service> services;
  decltype(entries_) entries;
  for (auto& [backend, facts] : gather_facts(now, sources, crashes_)) {
    Entry entry = entries_[backend];
    if (const auto log = crashes_.backends().find(backend); log != crashes_.backends().end()) {
      // A crash that the service has long got over is not why it has no task now, as after a planned stop.
      constexpr Duration kCrashShowsWithin = 10s;
      const Instant ill_since = entry.verdict == admin::Verdict::kServing ? now : entry.since;
      const bool is_related = log->second.last_at + kCrashShowsWithin >= ill_since;
      if (is_related || facts.recent_crashes >= kCrashesOfDegraded) facts.last_crash = log->second.last;
    }
    admin::Service& service = services.emplace_back(judge(facts));
    if (service.verdict != entry.verdict) entry = {service.verdict.value(), now};
    service.since_ms = to_ms(now - entry.since);
    entries.emplace(backend, entry);
  }
  entries_ = std::move(entries);
  return admin::summarized(services);
}

void ServiceBook::observe(Instant now, const sidecar::Core& core, const sidecar::TagSource& tags,
                          std::string_view node) {
  const sidecar::Registry& registry = core.registry();
  const std::uint32_t first = registry.find(node);
  if (first == sidecar::Registry::kNone) return;
  registry.each_of_node(first, [&](std::uint32_t index) {
    crashes_.observe(now, registry[index], tags, core.options().registry.default_pool.view());
  });
}

std::uint64_t ServiceBook::fingerprint(Instant now, const sidecar::Core& core, const HungServers& hung) const {
  std::uint64_t out = hung.count();
  const auto add = [&out](std::uint64_t value) { out = out * 31 + value; };
  for (std::size_t proxy = 0; proxy < core.proxies(); ++proxy) {
    const sidecar::HaproxyInstance& haproxy = core.instance(proxy);
    add(static_cast<std::uint64_t>(haproxy.status().visibility()));
    add(is_silent(now, haproxy) ? 1 : 0);
    haproxy.meter().each_clients(
        [&](const sidecar::ClientTraffic& clients) { add(static_cast<std::uint64_t>(clients.errors().level(now))); });
  }
  for (const auto& [backend, log] : crashes_.backends()) add(log.recent(now));
  // A service that is degraded may recover by time alone, so it is judged again every few seconds.
  const auto is_degraded = [](const auto& one) { return one.second.verdict == admin::Verdict::kDegraded; };
  if (std::any_of(entries_.begin(), entries_.end(), is_degraded)) add(sidecar::ServerTraffic::bucket_number(now));
  return out;
}

void measure_services(const admin::Services& all, admin::Exposition& out) {
  out.gauge("shoal_service_verdict", "Has the value 1 for the present verdict of each service.");
  // The worst services come first, so a large fleet loses only the series of those that are well.
  for (std::size_t i = 0; i < std::min(all.services.size(), 2 * BackendLabels::kOwnMax); ++i) {
    out.value({{"backend", all.services[i].backend}, {"verdict", all.services[i].verdict.text()}}, 1);
  }
}

}  // namespace shoal::status
