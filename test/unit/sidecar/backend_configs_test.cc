#include "sidecar/table/backend_configs.h"

#include <doctest/doctest.h>

#include <string>
#include <vector>

namespace shoal::sidecar::backend_configs_test {
namespace {

BackendConfigs configs_in(const std::string& text, bool is_certain = true, bool inherits = false) {
  const std::vector<haproxy::ConfigFile> files = {{"haproxy.cfg", text}};
  return backend_configs_in(haproxy::Configuration::read(files, {}), is_certain, inherits);
}

}  // namespace

TEST_CASE("Only backends whose lines matter to added servers get a BackendConfig") {
  const BackendConfigs all = configs_in(
      "backend plain\nbackend http\n option httpchk\nbackend external\n option external-check\n"
      "backend sticky\n stick on src\nlisten backups\n option allbackups\n");
  CHECK_FALSE(all.contains("plain"));
  CHECK((all.at("http").has_application_check && !all.at("http").has_external_check));
  CHECK(all.at("external").has_external_check);
  CHECK(all.at("sticky").has_stick_rule);
  CHECK(all.at("backups").uses_all_backups);
}

TEST_CASE("A cookie key counts as missing only in a configuration that HAProxy certainly runs") {
  CHECK(configs_in("backend web\n cookie S insert\n").at("web").lacks_cookie_key);
  CHECK(configs_in("backend web\n cookie S insert\n", false).empty());
  CHECK(configs_in("backend web\n cookie S insert dynamic\n dynamic-cookie-key k\n").empty());
}

TEST_CASE("A backend's default-server is read only if the settings inherit it") {
  CHECK(configs_in("backend web\n default-server maxconn 9\n").empty());
  CHECK(configs_in("backend web\n default-server maxconn 9\n", true, true).at("web").default_server.has("maxconn"));
}

}  // namespace shoal::sidecar::backend_configs_test
