// Provides grants and a trust::Host for the tests and the fuzz target of src/trust/.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "trust/member_table.h"
#include "trust/options.h"

namespace shoal::trust::fixtures {

inline constexpr std::string_view kRoot = "the root secret of the unit tests";
inline constexpr std::int64_t kToday = 1'800'000'000;
inline constexpr std::int64_t kDay = std::int64_t{24} * 3600;

/// Returns the grant with its field `encoded` filled in.
inline Grant complete(Grant grant) {
  grant.encoded = announce::encoded(grant);
  return grant;
}
inline Grant task_grant(TokenId id, const std::string& routes, const std::string& backends = "") {
  return complete({id, Grant::Kind::kTask, routes, backends, kToday});
}
inline Grant operator_grant(TokenId id, const std::string& backends = "") {
  return complete({id, Grant::Kind::kOperator, "", backends, kToday});
}
inline Grant expiring(Grant grant, std::int64_t unix_seconds) {
  grant.expires_seconds = unix_seconds;
  return complete(grant);
}
inline Credential credential_of(const Grant& grant, std::string_view root = kRoot) {
  return credential_for(root, grant);
}
inline Endpoint place(std::uint8_t host) { return {IpAddress::v4(10, 0, 0, host), 7946}; }

/// Returns the options of a proxy that requires tokens, and whose default backend is "main".
inline Options proxy_options() {
  return {.role = Options::Role::kProxy,
          .credential = credential_for(kRoot, proxy_grant()),
          .roots = {std::string(kRoot)},
          .default_backend = "main"};
}

/// RecordingHost records what a Guard or a MessageFilter does, and sends nothing.
struct RecordingHost final : Host {
  serf::QueryToken send(const Endpoint&, std::string_view, serf::Route, const serf::QueryParams& query) override {
    queries.emplace_back(query.name, as_text(query.payload));
    return static_cast<serf::QueryToken>(queries.size());
  }
  void close(serf::QueryToken) override {}
  bool respond(const serf::QueryRef&, Bytes payload) override {
    responses.emplace_back(as_text(payload));
    return true;
  }
  [[nodiscard]] const serf::Members& gossip() const override { return rumours.members(); }
  [[nodiscard]] bool has_joined() const override { return true; }
  [[nodiscard]] std::int64_t unix_seconds() const override { return today; }
  [[nodiscard]] bool is_allowed(const IpAddress&) const override { return true; }
  [[nodiscard]] std::optional<TokenId> token_of_server(std::string_view node) const override {
    const auto found = servers.find(std::string(node));
    return found == servers.end() ? std::nullopt : std::optional(found->second);
  }
  void on_key_permit(Bytes) override { ++key_permits; }
  void on_refusal(const Refusal& refusal) override { refusals.push_back(refusal); }
  void on_trouble(const Endpoint&, std::string_view) override {}

  MemberTable rumours{8, 1};
  std::map<std::string, TokenId> servers;  // This has the token of each task that has a server.
  // These are names and payloads. A query's token is its position, counted from 1.
  std::vector<std::pair<std::string, std::string>> queries;
  std::vector<std::string> responses;
  std::vector<Refusal> refusals;
  int key_permits = 0;
  std::int64_t today = kToday;
};

}  // namespace shoal::trust::fixtures
