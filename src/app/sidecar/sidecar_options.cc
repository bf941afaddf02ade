#include "app/sidecar/sidecar_options.h"

#include <string>

#include "app/sidecar/etcd_source.h"
#include "config/server_options.h"
#include "route/answers.h"

namespace shoal::app {
namespace {

sidecar::Method method_of(config::Method method) {
  switch (method) {
    case config::Method::kAuto: return sidecar::Method::kAuto;
    case config::Method::kDynamic: return sidecar::Method::kDynamic;
    case config::Method::kSlots: return sidecar::Method::kSlots;
  }
  SHOAL_UNREACHABLE();
}

/// REQUIRES: the settings that apply to all backends are already in `options`.
void add_backend_settings(const haproxy::BackendName& backend, const config::BackendSettings& own,
                          sidecar::Options& options) {
  if (own.method) options.backend_methods.push_back({backend, method_of(*own.method)});
  if (own.server_options)
    options.pool_options.push_back({backend, *haproxy::ServerOptions::parse(*own.server_options)});
  if (own.members) {
    static_assert(config::kRuleTagsMax <= sidecar::kRuleTagsMax);
    sidecar::MemberRules rules{backend, own.members->ranges, {}, own.members->text};
    for (const config::Tag& tag : own.members->tags) rules.tags.push_back({tag.name, tag.value});
    options.policy.members.add(rules);
  }
  if (own.eject.has_value()) {
    if (!*own.eject) options.eject.exempt.push_back(backend);
    if (*own.eject != options.eject.by_default) options.eject.exceptions.push_back(backend);
  }
}

}  // namespace

sidecar::Options sidecar_options(const config::Config& config, const Endpoint& advertise) {
  sidecar::Options options;
  for (const config::RuntimeSocket& socket : config.haproxy.sockets) {
    options.is_master[options.sockets.size()] = socket.is_master;
    options.sockets.push_back(FixedString<128>(socket.text));
  }
  options.registry.members_max = config.gossip.members_max;
  options.registry.tombstones_max = config.gossip.members_max;
  SHOAL_ASSERT(options.registry.default_pool.assign(config.haproxy.backend));
  SHOAL_ASSERT(options.registry.server_prefix.assign(config.haproxy.server_prefix));
  options.policy.grace = config.haproxy.grace;
  options.policy.forget_after = config.gossip.reap_after;
  options.policy.requires_tokens = config.trust.is_enforced();
  options.policy.removal_floor = config.haproxy.removal_floor;
  options.policy.allow_loopback = advertise.addr.is_loopback();
  // A loopback address in a remote etcd may be another host's. Accept it only if the user has put gossip on loopback.
  options.policy.allow_loopback_keys = (!config.etcd.endpoints.empty() && is_local(config.etcd)) ||
                                       (options.policy.allow_loopback && !config.gossip.is_loopback_by_default);
  // Verify::kCheck normally keeps a new server out of rotation until HAProxy's health check passes. That works only in
  // runtime mode. In the other modes, HAProxy loads servers from its configuration file and treats them as up at once,
  // so the sidecar must test a connection itself before it adds a server.
  options.reads_only = config.haproxy.mode != config::Mode::kRuntime;
  const bool is_checked = config.haproxy.verify == config::Verify::kCheck;
  options.policy.verify = config.haproxy.verify == config::Verify::kConnect || (is_checked && options.reads_only);
  options.writes_file = !config.haproxy.config_file.empty();
  options.publishes_traffic = !config.metrics.cloudwatch_namespace.empty();
  options.meters_backends = true;
  options.is_proxy = config.proxy.is_on;
  if (options.is_proxy) options.answer_backend = route::kAnswerBackend;
  options.dry_run = config.haproxy.dry_run;
  options.method = method_of(config.haproxy.method);
  options.needs_default_pool = config.haproxy.is_backend_given;
  options.check_first = is_checked && !options.reads_only;
  for (const std::string& pool : config.haproxy.backends) {
    const auto name = haproxy::BackendName::parse(pool);
    if (name && !options.policy.pools.full()) options.policy.pools.push_back(*name);
  }
  // Parsing cannot fail, because the server options were validated when the settings were loaded.
  const bool are_built_in = config::are_built_in(config.haproxy.server_options);
  options.server_options = *haproxy::ServerOptions::parse(config.haproxy.server_options, are_built_in);
  options.eject.by_default = config.haproxy.eject;
  options.eject.slow_above = config.haproxy.eject_slow;
  for (const auto& [backend, own] : config.haproxy.by_backend)
    add_backend_settings(*haproxy::BackendName::parse(backend), own, options);
  for (const std::string& pattern : config.haproxy.adopt) options.adopt.emplace_back(pattern);
  options.reconcile_interval = config.haproxy.reconcile_interval;
  options.session.asks_for_files = true;
  return options;
}

}  // namespace shoal::app
