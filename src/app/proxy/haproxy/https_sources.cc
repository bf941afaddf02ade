#include "app/proxy/haproxy/https_sources.h"

#include <array>
#include <string>

#include "app/proxy/haproxy/proxy_files.h"
#include "config/exit_codes.h"
#include "reactor/fs/directory.h"
#include "reactor/fs/file.h"

namespace shoal::app {
namespace {

struct HttpsSource {
  std::string_view setting;
  std::string_view flag;
  bool is_used = false;
};

std::array<HttpsSource, 3> https_sources_of(const config::Config& config) {
  return {
      {{"proxy.certificates", "--proxy-certificates", config.proxy.certificates != config.proxy.dir + "/certificates"},
       {"acme.email", "--acme-email", !config.acme.email.empty()},
       {"proxy.ca", "--proxy-ca", config.proxy.ca == config::Ca::kLocal}}};
}

}  // namespace

Result<void> save_https_sources(const config::Config& config) {
  const std::string path = proxy::Files(config.proxy.dir).https_sources;
  std::string text;
  for (const HttpsSource& source : https_sources_of(config)) {
    if (config.proxy.https && source.is_used) text.append(source.setting) += '\n';
  }
  if (!text.empty()) return update_file(path, text, kPublicFile);
  reactor::remove_file(path);
  return {};
}

Result<void> check_https_stays(const config::Loaded& loaded, bool has_settings_file) {
  const config::Config& config = loaded.config;
  const proxy::Files files(config.proxy.dir);
  // A proxy.dir may lack the record of the sources, but its template shows HTTPS and ACME too.
  const std::string last_template = text_or_nothing(files.config_template);
  if (last_template.find("crt-list " + files.crt_list) == std::string::npos) return {};
  if (!config.proxy.https && loaded.is_given("proxy.https")) return {};
  std::string last_sources = text_or_nothing(files.https_sources);
  if (last_template.find("acl shoal_challenge ") != std::string::npos) last_sources += "acme.email\n";
  std::string missing;
  for (const HttpsSource& source : https_sources_of(config)) {
    const bool is_lost =
        !source.is_used && !loaded.is_given(source.setting) && last_sources.find(source.setting) != std::string::npos;
    if (is_lost) missing.append(missing.empty() ? "" : " and ").append(source.flag);
  }
  if (!config.proxy.https) {
    return Error{config::kExitBadSettings, "--replace would close the HTTPS port; give the last proxy's " +
                                               (missing.empty() ? "flags for HTTPS and its certificates" : missing) +
                                               ", or end HTTPS with --proxy-https off"};
  }
  if (missing.empty() || has_settings_file) return {};
  return Error{config::kExitBadSettings, "--replace would drop certificates; give the last proxy's " + missing +
                                             ", or stop that proxy and start this one without --replace"};
}

}  // namespace shoal::app
