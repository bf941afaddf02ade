#include "route/sample_request.h"

#include <utility>
#include <vector>

#include "base/ascii.h"
#include "base/words.h"
#include "route/claims.h"
#include "route/route_map.h"

namespace shoal::route {
namespace {

bool leads_to_worker(const Options& options) {
  return !options.is_on(kRedirectTo) && !options.is_on(kRedirect) && !options.is_on(kRespond);
}

SampleRequest sample_request(const std::string& route, const Options& options) {
  std::string host(host_of(route));
  if (host.starts_with('*')) host = host == kAnyHost ? "localhost" : "www" + host.substr(host.find('.'));
  const std::string prefix = destination_of(route, {"", options});
  std::string path(path_of(route).substr(prefix.size()));
  if (path.empty() || (options.is_on(kAddSlash) && !is_exact(route) && !path.ends_with('/'))) path += "/";
  std::vector<std::pair<std::string, std::string>> headers = {
      {"host", host},
      {"x-real-ip", "127.0.0.1"},
      {"x-forwarded-for", "127.0.0.1"},
      // Many applications only redirect a request in plain HTTP.
      {"x-forwarded-proto", "https"},
      {"x-forwarded-port", "443"},
      {"x-forwarded-host", host},
      {"x-request-id", "00000000-0000-4000-8000-000000000000"}};
  if (!prefix.empty()) headers.emplace_back("x-forwarded-prefix", prefix);
  for (const std::string& written : options.values_of(kRequestHeader)) {
    std::string_view change = written;
    const bool adds = change.starts_with('+');
    change.remove_prefix(adds ? 1 : 0);
    const std::string name = lowered(take_until(change, ':'));
    if (!adds) std::erase_if(headers, [&name](const auto& header) { return header.first == name; });
    if (!change.empty()) headers.emplace_back(name, change);
  }
  SampleRequest out{host, path, {}};
  for (const auto& [name, value] : headers) {
    if (name == "host") {
      out.host = value;
    } else {
      out.headers.append(name).append(": ").append(value).append("\r\n");
    }
  }
  return out;
}

}  // namespace

std::optional<SampleRequests> sample_requests(const Declaration& of_old, const Declaration& of_new) {
  const Claims old_claims = claims_of(of_old);
  for (const auto& [route, options] : claims_of(of_new).routes) {
    const Options* const old_options = options_of(old_claims, route);
    if (old_options == nullptr || !leads_to_worker(options) || !leads_to_worker(*old_options)) continue;
    return SampleRequests{sample_request(route, *old_options), sample_request(route, options)};
  }
  return std::nullopt;
}

}  // namespace shoal::route
