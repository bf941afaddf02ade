// Predicts what `shoal proxy` does with a request for a URL, and explains why. The logic mirrors the HAProxy rules that
// proxy/proxy_config generates.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "admin/api.h"
#include "admin/route_list.h"
#include "admin/servers.h"
#include "admin/services.h"
#include "route/url.h"

namespace shoal::cli {

/// The results are ordered from best to worst. to_text() has their JSON names in the same order, and those names must
/// not change.
enum class UrlResult : std::uint8_t {
  kServed,
  kOwnLines,
  kChallenge,
  kRedirected,
  kAnswered,
  kHeld,
  kAdding,
  kStarting,
  kMaintenance,
  kUnavailable,
  kEmpty,
  kClosed,
  kAmbiguous,
  kRefused,
  kNoRoute,
  kNoCertificate,
  kNotListening,
};

[[nodiscard]] std::string_view to_text(UrlResult result);

/// The strings in a UrlVerdict come from the network, so sanitize them with plain_text() before printing.
struct UrlVerdict {
  std::string url;
  // If this is not empty, the proxy redirects the client to this URL with 308, and the fields below describe the
  // redirected request.
  std::string redirect{};
  UrlResult result = UrlResult::kServed;
  int status = 0;  // This is the status with which the proxy itself responds, or 0 if it does not.
  std::string reason{};
  std::string fix{};
  std::optional<admin::RouteRow> route{};
  std::vector<std::string> nearest{};
  std::vector<admin::Server> servers{};  // These are the servers of the route's backend.
  std::vector<std::string> notes{};
  std::string location{};  // For kRedirected, this is the URL to which an option of the route sends the client.
  std::optional<admin::Service> service{};  // This is the verdict about the route's backend.
};

/// `lookup` and `servers` must come from the same proxy. `members` is needed because a task that has never been ready
/// is a gossip member, but has no entry in `servers`.
[[nodiscard]] UrlVerdict judge_url(const route::Url& url, const admin::RouteLookup& lookup,
                                   const std::vector<admin::Server>& servers,
                                   const std::vector<admin::Member>& members);

/// Returns the worst of several proxies' verdicts on one URL. Letting in a client that another proxy turns away is
/// worse than any failure. REQUIRES: `verdicts` is not empty.
[[nodiscard]] const UrlVerdict& worst_of(const std::vector<UrlVerdict>& verdicts);

}  // namespace shoal::cli
