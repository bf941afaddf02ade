#include "app/etcd/etcd_tls.h"

#include <algorithm>
#include <utility>

#include "app/etcd/etcd_files.h"
#include "reactor/system.h"

namespace shoal::app {

std::vector<std::string> etcd_certificate_warnings(const config::Etcd& etcd) {
  if (std::none_of(etcd.endpoints.begin(), etcd.endpoints.end(), [](const auto& e) { return e.tls; })) return {};
  const auto files = read_etcd_certificates(etcd);
  if (!files.ok()) return {};
  std::vector<std::string> warnings = tls::warnings(files.value(), &reactor::fill_with_entropy);
  // Drop warnings about the system's CA bundle, because the user is not responsible for its contents.
  if (etcd.ca_file.empty()) {
    std::erase_if(warnings, [&](const std::string& text) { return text.starts_with(files.value().ca.name); });
  }
  return warnings;
}

Result<std::unique_ptr<tls::Client>> EtcdTls::begin_with(const tls::Files& files, const std::string& host) {
  auto client = std::make_unique<tls::Client>();
  const auto opened = client->open(files, {.host = host,
                                           .wall_seconds = reactor::wall_clock_ms() / 1000,
                                           .fill_random = &reactor::fill_with_entropy,
                                           .memory = &memories_[host]});
  if (!opened.ok()) return opened.error();
  return client;
}

Result<std::unique_ptr<tls::Client>> EtcdTls::begin(const std::string& host) {
  auto files = read_etcd_certificates(config_);
  auto client = files.ok() ? begin_with(files.value(), host) : files.error();
  if (client.ok()) {
    told_.clear();
    has_good_ = true;
    good_ = std::move(files.value());
    if (config_.ca_file.empty()) std::string().swap(good_.ca.content);
    return client;
  }
  if (!has_good_) return client;
  tls::Files last = good_;
  if (config_.ca_file.empty()) {
    auto authorities = read_etcd_authorities(config_);
    if (!authorities.ok()) return authorities.error();
    last.ca = std::move(authorities.value());
  }
  if (told_ != client.error().message) {
    told_ = client.error().message;
    log_.warn("etcd's certificates were changed and cannot be used; the last good ones are", {{"reason", told_}});
  }
  return begin_with(last, host);
}

}  // namespace shoal::app
