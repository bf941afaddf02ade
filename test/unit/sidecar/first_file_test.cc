#include "sidecar/file/first_file.h"

#include <doctest/doctest.h>

#include <string>

namespace shoal::sidecar::first_file_test {
namespace {

/// Builds the saved state of a sidecar. The backend `web` has a v1 server, a v2 server and a v2 backup server. The
/// backend `api` has a v2 server and no traffic-splitting rule.
struct SavedPool {
  SavedPool() {
    pool.rules.emplace_back().version = 1;
    add("web", "v1");
    add("web", "v2");
    add("web", "v2").word.role.is_backup = true;
    add("api", "v2");
    add("no backend's name", "v1");
  }

  LastServer& add(std::string_view backend, const std::string& version) {
    const std::string node = "task" + std::to_string(pool.servers.size());
    pool.tags.push_back({node, {{"version", version}}});
    LastServer& server = pool.servers.emplace_back();
    server.node.assign_cut(node);
    server.addr = IpAddress::v4(10, 0, 0, static_cast<std::uint8_t>(pool.servers.size()));
    server.word.pool.assign_cut(backend);
    server.word.port = 8080;
    return server;
  }

  std::vector<haproxy::FileServer> lines(std::string_view saved, std::string_view configured = {}) {
    pool.rules[0].backend.assign_cut("web");
    pool.rules[0].text.assign_cut(saved);
    const auto configured_rule = [&](std::string_view backend) { return backend == "web" ? configured : ""; };
    return first_file_servers(pool, {"shoal-", accepts_saved_rules, configured_rule});
  }

  std::string states(std::string_view saved, std::string_view configured = {}) {
    std::string text;
    for (const haproxy::FileServer& line : lines(saved, configured))
      text += line.is_disabled ? " closed" : line.weight == 0 ? " standby" : " open";
    return text.substr(1);
  }

  LastPool pool;
  bool accepts_saved_rules = true;
};

}  // namespace

TEST_CASE_FIXTURE(SavedPool, "The first file follows the saved rule, which spares backups and other backends") {
  CHECK(states("") == "open open open open");
  CHECK(states("damaged") == "open open open open");
  CHECK(states("version=v2 0%") == "open standby open open");
  CHECK(states("version=v2 0% move-clients") == "open closed open open");
  CHECK(states("version=v3 100%") == "standby standby open open");
  const auto canary = lines("version=v2 20%");
  CHECK(canary[0].weight == doctest::Approx(4 * canary[1].weight).epsilon(0.03));
}

TEST_CASE_FIXTURE(SavedPool, "In the first file a command's rule overrides the settings, if they accept it") {
  CHECK(states("", "version=v2 100%") == "standby open open open");
  CHECK(states("version=v2 0%", "version=v2 100%") == "open standby open open");
  accepts_saved_rules = false;
  CHECK(states("version=v2 0%", "version=v2 100%") == "standby open open open");
}

TEST_CASE_FIXTURE(SavedPool, "The first file closes a rolled-back backup, and ignores what the settings said before") {
  pool.rules[0].memory = share::RuleMemory{.rolled_back = 1};
  CHECK(states("version=v2 0% move-clients") == "open closed closed open");
  pool.rules[0].version = 0;
  CHECK(states("version=v2 0%", "version=v2 100%") == "standby open open open");
}

TEST_CASE_FIXTURE(SavedPool, "The first file keeps a server's TLS, and leaves out a protected server") {
  pool.servers[0].word.role.is_protected = true;
  pool.servers[1].word.role.speaks_tls = true;
  const auto written = lines("");
  REQUIRE(written.size() == 3);
  CHECK((written[0].address.addr == pool.servers[1].addr && written[0].speaks_tls));
}

TEST_CASE_FIXTURE(SavedPool, "A line that the state file lacks stays only if it is disabled") {
  const auto saved = lines("");
  auto written = saved;
  written[0].weight = 7;
  const auto kept = written;
  for (const bool has_weight : {false, true}) {
    written.push_back(saved[0]);
    written.back().name = *haproxy::ServerName::parse("shoal-revoked");
    written.back().weight = has_weight ? 100 : 0;
  }
  written.push_back(saved[0]);
  written.back().pool = *haproxy::BackendName::parse("other");
  remove_unsaved_servers(written, saved);
  CHECK(written == kept);

  written[1].is_disabled = true;
  const auto disabled = written[1];
  remove_unsaved_servers(written, {});
  CHECK(written == std::vector{disabled});
}

}  // namespace shoal::sidecar::first_file_test
