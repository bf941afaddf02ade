#include "route/claims.h"

#include <algorithm>
#include <cstddef>
#include <set>
#include <utility>

#include "base/safe_text.h"
#include "base/words.h"
#include "route/percent.h"

namespace shoal::route {
namespace {

/// Returns `text` with the conditions that `options` add, in the spelling that parse_route() accepts.
std::string with_conditions(std::string_view text, const Options& options) {
  std::string out(text);
  if (options.is_on(kMatch)) out += kExactMark;
  for (const std::string& header : options.values_of(kMatchHeader)) {
    std::string_view value = header;
    const std::string_view name = take_until(value, ':');
    out.append("[").append(name).append(":").append(percent_encoded(value)).append("]");
  }
  return out;
}

Options redirect_options(std::string_view host, const Options& options) {
  Options out;
  out.put(kRedirectTo, {std::string(host)});
  for (const std::string_view kept : {kRedirectStatus, kPlainHttp}) out.put(kept, options.values_of(kept));
  return out;
}

/// Returns a message if the declaration has a pair that no proxy may act on.
std::string fault_of_pairs(const Declaration& declaration) {
  const Options& options = declaration.options;
  if (options.is_on(kUnreadable)) return "the route options cannot be read; write each as NAME=VALUE";
  if (options.has_unknown_protection()) return "a route option needs a newer proxy; update shoal there";
  if (options.pairs().size() > kAnnouncedSizeMax) {
    return "the route options have more than " + std::to_string(kAnnouncedSizeMax) + " characters; shorten them";
  }
  std::string wrong;
  static_cast<void>(options.checked(option_table(), &wrong));
  return wrong.empty() ? wrong : "the route option " + plain_text(wrong);
}

Options without_internal_options(Options options) {
  for (const OptionSpec& option : option_table()) {
    if (option.is_internal && !options.values_of(option.name).empty()) options.put(option.name, {});
  }
  return options;
}

}  // namespace

std::string about_route(std::string_view route, std::string_view what) {
  // The route is cut to this length, so that the suggested fix still fits into the response to a task.
  constexpr std::size_t kShownSizeMax = 100;
  if (route == kAnyHost) return "the default route " + std::string(what);
  const std::string_view more = route.size() > kShownSizeMax ? "... " : " ";
  return "the route " + plain_text(route.substr(0, kShownSizeMax)).append(more).append(what);
}

std::string add_claims(std::string_view text, const Options& options, std::vector<ClaimedRoute>& out) {
  std::string route = with_conditions(text, options);
  if (std::string wrong = route == kAnyHost ? "" : parse_route(std::string(route), route); !wrong.empty()) return wrong;
  const std::string_view host = host_of(route);
  const Values sources = options.values_of(kRedirectFrom);
  if (!sources.empty() && host.starts_with('*')) return "has no single host to redirect to; leave out redirect_from";
  std::vector<ClaimedRoute> claimed = {{route, options}};
  if (!options.pairs().empty()) {
    for (const std::string_view name : {kMatch, kMatchHeader, kRedirectFrom, kRedirectStatus}) {
      claimed.front().options.put(name, {});
    }
  }
  for (const std::string& source : sources) {
    if (source == host) return "would redirect to itself; give redirect_from another host";
    claimed.push_back({source + route.substr(host.size()), redirect_options(host, options)});
    if (claimed.back().route.size() > kRouteSizeMax) return "is too long with the host of redirect_from";
  }
  out.insert(out.end(), claimed.begin(), claimed.end());
  return {};
}

Claims claims_of(const Declaration& declaration) {
  Claims out;
  Options valid = declaration.options;
  if (!valid.pairs().empty()) {
    out.option_fault = fault_of_pairs(declaration);
    if (!out.option_fault.empty()) return out;
    valid = valid.checked(option_table());
  }
  out.shared = without_internal_options(valid.for_route(0));
  if (declaration.routes.empty()) {
    for (const std::string_view name : {kMatch, kMatchHeader, kRedirectFrom}) {
      if (out.shared.is_on(name)) out.option_fault = "the route option " + std::string(name) + " needs a route";
    }
    return out;
  }
  std::vector<ClaimedRoute> all;
  std::size_t number = 0;
  std::string first_host;
  for (std::string_view rest = declaration.routes, word; !(word = take_word(rest)).empty();) {
    Options options = without_internal_options(valid.for_route(++number));
    // A redirect that is given for all routes leads to the host of the first one.
    std::string parsed;
    if (!out.shared.values_of(kRedirectFrom).empty() && parse_route(word, parsed).empty()) {
      if (first_host.empty()) first_host = host_of(parsed);
      const bool is_shared = options.values_of(kRedirectFrom) == out.shared.values_of(kRedirectFrom);
      if (is_shared && host_of(parsed) != first_host) options.put(kRedirectFrom, {});
    }
    const std::size_t first_added = all.size();
    std::string wrong = add_claims(word, options, all);
    if (wrong.empty() && all[first_added].route == kAnyHost) wrong = "cannot be claimed; leave out the route";
    // An entry of the route table must fit into one message to another proxy.
    if (wrong.empty() && !options.pairs().empty() &&
        all[first_added].route.size() + all[first_added].options.pairs().size() > kAnnouncedSizeMax) {
      wrong = "is too long with its options; shorten them";
    }
    if (wrong.empty()) continue;
    all.resize(first_added);
    if (out.route_fault.empty()) out.route_fault = about_route(word, wrong);
  }
  // A route that the service serves itself wins over a redirect from the same route.
  std::stable_partition(all.begin(), all.end(),
                        [](const ClaimedRoute& one) { return !one.options.is_on(kRedirectTo); });
  std::set<std::string> seen;
  for (ClaimedRoute& one : all) {
    if (seen.insert(one.route).second) out.routes.push_back(std::move(one));
  }
  return out;
}

}  // namespace shoal::route
