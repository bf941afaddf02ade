// Works out what a proxy does with a request for a URL, and why. It follows the rules in proxy/proxy_config.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "admin/api.h"
#include "admin/route_list.h"
#include "admin/servers.h"
#include "route/url.h"

namespace shoal::cli {

/// The order is that of the words in JSON, which stay. A later result is a worse one.
enum class UrlResult : std::uint8_t {
  kServed,
  kOwnLines,
  kChallenge,
  kHeld,
  kAdding,
  kStarting,
  kUnavailable,
  kEmpty,
  kRefused,
  kNoRoute,
  kNoCertificate,
  kNotListening,
};

[[nodiscard]] std::string_view to_text(UrlResult result);

/// The texts come from the network, so they must go through `plain_text` before they are printed.
struct UrlVerdict {
  std::string url;
  std::string redirect{};  // The proxy first sends the client here with 308. All that follows is about this target.
  UrlResult result = UrlResult::kServed;
  int status = 0;  // This is 404 or 503 if the proxy gives that answer itself.
  std::string reason{};
  std::string fix{};
  std::optional<admin::RouteRow> route{};
  std::vector<std::string> nearest{};
  std::vector<admin::Server> servers{};  // They belong to the route's backend.
  std::vector<std::string> notes{};
};

/// `lookup` and `servers` are from the same proxy. Only `members` knows the tasks that have never been ready.
[[nodiscard]] UrlVerdict judge_url(const route::Url& url, const admin::RouteLookup& lookup,
                                   const std::vector<admin::Server>& servers,
                                   const std::vector<admin::Member>& members);

}  // namespace shoal::cli
