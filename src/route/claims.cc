#include "route/claims.h"

#include <algorithm>
#include <charconv>
#include <cstddef>
#include <set>
#include <utility>

#include "base/ascii.h"
#include "base/safe_text.h"
#include "base/words.h"
#include "route/percent.h"

namespace shoal::route {
namespace {

/// Returns `text` with the conditions that `options` add, in the spelling that parse_route() accepts.
std::string with_conditions(std::string_view text, const Options& options) {
  std::string out(text);
  if (options.is_on(kMatch)) out += kExactMark;
  for (const std::string& header : options.without_off().values_of(kMatchHeader)) {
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
std::string fault_of_pairs(const Declaration& declaration, std::size_t routes) {
  const Options& options = declaration.options;
  if (options.value_of(kUnreadable) == "guarded") {
    return "its key in etcd has the state guarded, but neither the protocol https nor the route option auth or allow; "
           "check their spelling";
  }
  if (options.is_on(kUnreadable)) return "the route options cannot be read; write each as NAME=VALUE";
  if (options.has_unknown_protection()) return "a route option needs a newer proxy; update shoal there";
  if (options.pairs().size() > kAnnouncedSizeMax) {
    return "the route options have more than " + std::to_string(kAnnouncedSizeMax) + " characters; shorten them";
  }
  for (std::string_view rest = options.pairs(), pair; !(pair = take_word(rest)).empty();) {
    std::size_t number = 0;
    const auto [end, error] = std::from_chars(pair.data(), pair.data() + pair.size(), number);
    const bool has_number = error != std::errc::invalid_argument && *end == '.';
    if (has_number && (number == 0 || number > routes))
      return "a route option names a route that the task does not have";
  }
  for (const std::string_view name : {kMatch, kMatchHeader, kRedirectFrom}) {
    if (routes == 0 && options.is_on(name)) return "the route option " + std::string(name) + " needs a route";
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

bool lies_below(std::string_view route, std::string_view other) {
  return !other.empty() && other.find('[') == std::string_view::npos && route.starts_with(other) &&
         route.substr(other.size()).starts_with('/');
}

/// Returns the shortest of `routes` that gets all requests of `route` in its absence, or an empty string.
std::string_view outermost_route(std::string_view route, const std::vector<std::string>& routes) {
  std::string_view out;
  for (const std::string& other : routes) {
    if (lies_below(route, other) && (out.empty() || other.size() < out.size())) out = other;
  }
  return out;
}

/// Adjusts the options that a route has from its service to the service's other `routes`.
void adapt_to_other_routes(std::string_view route, const std::vector<std::string>& routes, const Options& shared,
                           Options& options) {
  const std::string_view outer = outermost_route(route, routes);
  // A route such as /wiki/admin that exists to have options of its own is part of the application under /wiki.
  const bool is_part = !outer.empty() && options != shared;
  if (is_part && options.strips_prefix()) options.put(kStripOnly, {std::string(path_of(outer)) + "/"});
  if (is_part && options.values_of(kAddSlash) == shared.values_of(kAddSlash)) options.put(kAddSlash, {});
  // A redirect that is given for all routes leads to the host of the first one, and covers the paths below its route.
  const bool is_needed = outer.empty() && host_of(route) == host_of(routes.front());
  if (!is_needed && options.values_of(kRedirectFrom) == shared.values_of(kRedirectFrom)) options.put(kRedirectFrom, {});
}

/// Applies the value of strip_prefix that the route has for itself, or else that of the nearest route above it. `all`
/// are the options of the whole service.
void adapt_to_own_strip(std::size_t index, const std::vector<std::string>& routes, const Options& all,
                        Options& options) {
  std::string_view decider;
  bool strips = false;
  for (std::size_t i = 0; i < routes.size(); ++i) {
    const bool covers =
        i == index || routes[i] == without_headers(routes[index]) || lies_below(routes[index], routes[i]);
    if (!covers || routes[i].size() <= decider.size()) continue;
    const std::string value = all.value_of(stored_name(kStripPrefix, i + 1));
    if (value.empty()) continue;
    decider = routes[i];
    strips = value != kOff;
  }
  if (decider.empty()) return;
  options = Options(strips, options.pairs());
  const bool is_part = strips && path_of(decider) != path_of(routes[index]);
  options.put(kStripOnly, is_part ? Values{std::string(path_of(decider)) + "/"} : Values());
}

/// Writes redirect_status into the value of `redirect`, unless that has a status of its own.
void add_redirect_status(Options& options) {
  const std::string redirect = options.value_of(kRedirect);
  if (!options.is_on(kRedirect) || !options.is_on(kRedirectStatus) || is_ascii_digit(redirect[0])) return;
  options.put(kRedirect, {options.value_of(kRedirectStatus) + " " + redirect});
}

/// Is like add_claims(), with the further limits for the routes of a task.
std::string add_task_claims(std::string_view text, const Options& options, std::vector<ClaimedRoute>& out) {
  std::vector<ClaimedRoute> claimed;
  if (std::string wrong = add_claims(text, options, claimed); !wrong.empty()) return wrong;
  for (const ClaimedRoute& one : claimed) {
    // An entry of the route table must fit into one message to another proxy.
    if (one.route.size() + one.options.pairs().size() > kAnnouncedSizeMax)
      return "is too long with its options; shorten them";
  }
  out.insert(out.end(), claimed.begin(), claimed.end());
  return {};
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
  if (std::string wrong = parse_route(std::string(route), route); !wrong.empty()) return wrong;
  const std::string_view host = host_of(route);
  const Values sources = options.without_off().values_of(kRedirectFrom);
  if (!sources.empty() && host.starts_with('*')) return "has no single host to redirect to; leave out redirect_from";
  if (options.is_on(kRedirect) && options.is_on(kRespond)) return "has both redirect and respond; remove one";
  std::vector<ClaimedRoute> claimed = {{route, options}};
  if (!options.pairs().empty()) {
    add_redirect_status(claimed.front().options);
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

const Options* options_of(const Claims& claims, std::string_view route) {
  for (const ClaimedRoute& claimed : claims.routes) {
    if (claimed.route == route) return &claimed.options;
  }
  return nullptr;
}

const Options& options_for(const Claims& claims, std::string_view route) {
  const Options* const options = options_of(claims, route);
  return options != nullptr ? *options : claims.shared;
}

bool has_own_protection(std::string_view route, const Claims& claims) {
  return has_own_protection(ClaimedRoute{{}, options_for(claims, route)}, claims);
}

bool has_own_protection(const ClaimedRoute& claimed, const Claims& claims) {
  return claimed.options.is_protected() && claimed.options.protection() != claims.shared.protection();
}

Options stated_protection(const Options& options) {
  Options out = options.protection();
  for (const OptionSpec& option : option_table()) {
    if (option.protects && options.value_of(option.name) == kOff) out.put(option.name, {std::string(kOff)});
  }
  return out;
}

std::string protection_signature(const Claims& claims) {
  const Options shared = stated_protection(claims.shared);
  bool is_protected = shared.is_protected();
  bool is_uniform = true;
  std::set<std::string> lines;
  for (const ClaimedRoute& claimed : claims.routes) {
    if (claimed.options.is_on(kRedirectTo)) continue;
    const Options own = stated_protection(claimed.options);
    is_protected = is_protected || own.is_protected();
    is_uniform = is_uniform && own == shared;
    lines.insert("\n" + claimed.route + " " + own.text());
  }
  if (!is_protected) return {};
  // A protection that all routes share covers the whole backend, so it does not matter which routes those are.
  std::string out = shared.text();
  for (const std::string& line : lines) out += is_uniform ? "" : line;
  return out;
}

Claims claims_of(const Declaration& declaration) {
  std::vector<std::string_view> words;
  for (std::string_view rest = declaration.routes, word; !(word = take_word(rest)).empty();) words.push_back(word);
  Claims out;
  out.option_fault = declaration.options.pairs().empty() ? "" : fault_of_pairs(declaration, words.size());
  if (!out.option_fault.empty()) return out;
  const Options valid = declaration.options.checked(option_table());
  out.shared = without_internal_options(valid.for_route(0));
  // Without options, no route depends on another, and a key in etcd may have many.
  std::vector<std::string> routes(valid.pairs().empty() ? 0 : words.size());
  for (std::size_t i = 0; i < routes.size(); ++i) static_cast<void>(parse_route(words[i], routes[i]));

  std::vector<ClaimedRoute> all;
  for (std::size_t i = 0; i < words.size(); ++i) {
    Options options = without_internal_options(valid.for_route(i + 1));
    if (!routes.empty()) {
      adapt_to_other_routes(routes[i], routes, out.shared, options);
      adapt_to_own_strip(i, routes, valid, options);
    }
    const std::string wrong = add_task_claims(words[i], options, all);
    if (wrong.empty()) continue;
    if (has_own_protection(ClaimedRoute{{}, options}, out)) {
      out.option_fault = about_route(words[i], wrong);
      return out;
    }
    if (out.route_fault.empty()) out.route_fault = about_route(words[i], wrong);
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
