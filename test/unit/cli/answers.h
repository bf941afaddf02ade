// Builds sample API responses of a running shoal, as input for the tests of the CLI commands.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "admin/api.h"
#include "admin/servers.h"
#include "admin/shares.h"
#include "base/check.h"

namespace shoal::cli {

using Lines = std::vector<std::string>;

inline bool has(const std::string& text, std::string_view part) { return text.find(part) != std::string::npos; }

/// Returns the HAProxy server entry of the task named `node`. There is one HAProxy, and it has the server in rotation.
inline admin::Server serving(const std::string& node, const std::string& backend, const std::string& version = "v1") {
  std::vector<admin::Server> read;
  const bool is_read = from_json(R"({"servers":[{"state":"serving","told_by":"gossip"}]})", read);
  SHOAL_ASSERT(is_read);
  admin::Server& server = read[0];
  server.node = node;
  server.server = "shoal-" + node;
  server.address = node + ":80";
  server.pool = backend;
  server.tags = admin::TagPairs{{"version", version}};
  server.proxies = server.proxies_in_rotation = 1;
  return server;
}

inline admin::Member living(const std::string& name, const admin::TagPairs& tags) {
  return {name, "10.0.0.1", 7946, shoal::admin::MemberState::kAlive, tags, {}, {}, {}};
}

/// Returns a response in which sidecars "a" and "b" have both applied the rule "version=v2 25%", which sends 25% of the
/// backend "web"'s requests to tasks with that tag. The `version` fields hold the rule's revision number, 7.
inline admin::ShareAnswer applied_share() {
  admin::ShareAnswer answer;
  admin::BackendShares web;
  web.backend = "web";
  web.exists = web.is_counted = true;
  web.rule = answer.rule = "version=v2 25%";
  web.version = answer.version = 7;
  web.serving = {"version=v2", ""};
  web.sides = {
      {.tag = "version=v2",
       .wanted = 2500,
       .possible = 2500,
       .tasks = 1,
       .healthy = 1,
       .requests = 20,
       .recent_requests = 20,
       .recent_failures = 1},
      {.tag = "", .wanted = 7500, .possible = 7500, .tasks = 3, .healthy = 3, .requests = 80, .recent_requests = 80},
  };
  for (const char* name : {"a", "b"}) answer.sidecars.push_back({name, "", true, {web}, {}});
  return answer;
}

}  // namespace shoal::cli
