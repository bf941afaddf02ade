#include "route/route.h"

#include <algorithm>
#include <array>
#include <charconv>
#include <optional>
#include <set>

#include "base/ascii.h"
#include "base/hash.h"
#include "base/words.h"
#include "route/option_values.h"
#include "route/percent.h"

namespace shoal::route {
namespace {

constexpr std::size_t kLabelSizeMax = 63;
constexpr std::size_t kHostSizeMax = 253;
constexpr std::size_t kBackendSizeMax = 64;

bool is_alphanumeric_or(char c, std::string_view others) {
  return is_ascii_letter(c) || is_ascii_digit(c) || others.find(c) != std::string_view::npos;
}

bool has_only(std::string_view text, std::string_view others) {
  return std::all_of(text.begin(), text.end(), [others](char c) { return is_alphanumeric_or(c, others); });
}

bool is_ascii(std::string_view text) {
  return std::all_of(text.begin(), text.end(), [](char c) { return static_cast<unsigned char>(c) < 0x80; });
}

std::string_view without_scheme(std::string_view text) {
  for (const std::string_view scheme : {"http://", "https://"}) {
    if (lowered(text.substr(0, scheme.size())) == scheme) return text.substr(scheme.size());
  }
  return text;
}

std::string_view without_final(std::string_view text, char c) { return text.substr(0, text.find_last_not_of(c) + 1); }

std::string check_path(std::string_view path) {
  if (path.find('*') != std::string_view::npos) return "has * in its path; leave it out: a route covers all below it";
  if (path.find_first_of("?#") != std::string_view::npos) return "has a query or a fragment; write HOST/PATH alone";
  if (!has_only(path, "/-._~@:+=%")) {
    return "has a path with other characters than A-Z a-z 0-9 / - . _ ~ @ : + = %; percent-encode them as clients do";
  }
  for (std::string_view rest = path.substr(path.empty() ? 0 : 1); !rest.empty();) {
    const std::string_view segment = take_until(rest, '/');
    if (segment.empty() || segment == "." || segment == "..") return "has //, /. or /.. in its path; leave that out";
  }
  return {};
}

/// Returns where the route's conditions begin. A bracket at the very start belongs to an IPv6 address.
std::size_t start_of_conditions(std::string_view route) { return std::min(route.find('[', 1), route.size()); }

struct Conditions {
  bool is_exact = false;
  std::set<std::string> headers;  // Each header is in the form in which it appears in a parsed route.
};

std::string parse_conditions(std::string_view text, Conditions& out) {
  constexpr const char* kForm =
      "has a condition that is neither [exact] nor [NAME:VALUE]; percent-encode a [ in a path";
  while (!text.empty()) {
    if (!text.starts_with('[') || text.find(']') == std::string_view::npos) return kForm;
    const std::string_view condition = take_until(text, ']').substr(1);
    if (condition == "exact") {
      out.is_exact = true;
      continue;
    }
    Options header;
    if (!header.set(*find_option(kMatchHeader), percent_decoded(condition).value_or("")).empty()) return kForm;
    const std::string parsed = header.value_of(kMatchHeader);
    std::string_view value = parsed;
    const std::string name(take_until(value, ':'));
    out.headers.insert("[" + name + ":" + percent_encoded(value) + "]");
  }
  return {};
}

/// Is like parse_host(), but also accepts the wildcards that a route can have and a certificate cannot.
std::string parse_route_host(std::string_view text, std::string& out) {
  const std::size_t extra_stars = text.starts_with("**.") ? 1 : 0;
  std::string wrong = text == kAnyHost ? "" : parse_host(text.substr(extra_stars), out);
  if (text == kAnyHost || extra_stars > 0) out.insert(0, kAnyHost);
  return wrong;
}

}  // namespace

std::size_t Declaration::announced_size() const {
  // The options are sent in a protobuf field of their own, whose tag and length take this many bytes.
  constexpr std::size_t kFieldHeaderSize = 4;
  return routes.size() + (options.pairs().empty() ? 0 : kFieldHeaderSize + options.pairs().size());
}

std::string parse_host(std::string_view text, std::string& out) {
  if (text.ends_with('.')) text.remove_suffix(1);
  std::string_view name = text.substr(text.starts_with("*.") ? 2 : 0);
  if (name.empty()) return "has no host; write it as app.example.com";
  if (name.find('*') != std::string_view::npos) return "has a * that is not a whole first label; write *.example.com";
  if (name.find(':') != std::string_view::npos) return "has a port or a scheme; write the host alone";
  if (!is_ascii(name)) return "has a host that is not ASCII; write its Punycode form (xn--...)";
  bool is_valid = text.size() <= kHostSizeMax && !name.ends_with('.');
  while (is_valid && !name.empty()) {
    const std::string_view label = take_until(name, '.');
    is_valid =
        !label.empty() && label.size() <= kLabelSizeMax && is_alphanumeric_or(label[0], "") && has_only(label, "-_");
  }
  if (!is_valid) return "has no valid host name; write labels of letters, digits and -, as in app.example.com";
  out = lowered(text);
  return {};
}

std::string parse_route(std::string_view text, std::string& out) {
  const auto too_long = [] { return "is longer than " + std::to_string(kRouteSizeMax) + " characters"; };
  text = without_scheme(text);
  if (without_final(text, '/').size() > kRouteSizeMax) return too_long();
  if (text.starts_with('/') && text.size() > 1)
    return "has no host; write app.example.com/PATH, or */PATH for any host";
  Conditions conditions;
  std::string route;
  std::string wrong = parse_route_host(host_of(text), route);
  if (wrong.empty()) wrong = parse_conditions(text.substr(start_of_conditions(text)), conditions);
  const std::string_view path = without_final(path_of(text), '/');
  if (wrong.empty()) wrong = check_path(path);
  if (!wrong.empty()) return wrong;
  route += path;
  if (conditions.is_exact) route.append(path.empty() || path != path_of(text) ? "/" : "").append(kExactMark);
  for (const std::string& header : conditions.headers) route += header;
  if (route.size() > kRouteSizeMax) return too_long();
  out = std::move(route);
  return {};
}

bool is_route(std::string_view text) {
  std::string parsed;
  return parse_route(text, parsed).empty() && parsed == text;
}

bool is_backend_name(std::string_view text) {
  return !text.empty() && text.size() <= kBackendSizeMax && has_only(text, "_.:-");
}

std::string_view host_of(std::string_view route) {
  return route.substr(0, std::min(route.find('/'), start_of_conditions(route)));
}

std::string_view path_of(std::string_view route) {
  return route.substr(0, start_of_conditions(route)).substr(host_of(route).size());
}

bool is_exact(std::string_view route) { return route.substr(start_of_conditions(route)).starts_with(kExactMark); }

std::string_view without_headers(std::string_view route) {
  return route.substr(0, start_of_conditions(route) + (is_exact(route) ? kExactMark.size() : 0));
}

std::string_view without_conditions(std::string_view route) {
  return without_final(route.substr(0, start_of_conditions(route)), '/');
}

std::string_view header_conditions(std::string_view route) { return route.substr(without_headers(route).size()); }

std::string_view path_with_mark(std::string_view route) { return without_headers(route).substr(host_of(route).size()); }

std::vector<std::string> headers_of(std::string_view route) {
  std::vector<std::string> out;
  for (std::string_view rest = header_conditions(route); !rest.empty();) {
    out.push_back(leniently_decoded(take_until(rest, ']').substr(1)));
  }
  return out;
}

bool needs_only(const std::vector<std::string>& headers, std::string_view route) {
  const std::vector<std::string> needed = headers_of(route);
  return std::all_of(needed.begin(), needed.end(), [&headers](const std::string& header) {
    return std::find(headers.begin(), headers.end(), header) != headers.end();
  });
}

bool needs_proxy(std::string_view route) {
  return start_of_conditions(route) < route.size() || route.starts_with("*/") || route.starts_with("**");
}

bool has_parameter(std::string_view route) { return path_of(route).find("/:") != std::string_view::npos; }

std::string_view certificate_host_of(std::string_view route) {
  const std::string_view host = host_of(route);
  return host.substr(host == kAnyHost || host.starts_with("**") ? 1 : 0);
}

std::vector<std::string> hosts_covering(std::string_view host) {
  std::vector<std::string> out;
  if (!host.starts_with('*')) out.emplace_back(host);
  const std::size_t first_dot = host.find('.');
  if (first_dot != std::string_view::npos && !host.starts_with("**")) out.push_back(wildcard_of(host));
  for (std::size_t dot = first_dot; dot != std::string_view::npos; dot = host.find('.', dot + 1)) {
    out.push_back("**" + std::string(host.substr(dot)));
  }
  out.emplace_back(kAnyHost);
  return out;
}

std::string wildcard_of(std::string_view host) {
  return std::string(kAnyHost).append(host.substr(std::min(host.find('.'), host.size())));
}

bool is_under(std::string_view host, std::span<const std::string> domains) {
  return std::any_of(domains.begin(), domains.end(), [host](const std::string& domain) {
    return host.ends_with(domain) && (host.size() == domain.size() || host[host.size() - domain.size() - 1] == '.');
  });
}

std::string backend_name_of(std::string_view route) {
  constexpr std::size_t kHashDigits = 12;
  std::string name(route);
  if (name.starts_with('*')) name[0] = '_';
  const bool is_lossless = name.size() <= kBackendSizeMax && has_only(name, "_.-/");
  for (char& c : name) c = c == '/' ? ':' : is_alphanumeric_or(c, "_.-") ? c : '_';
  if (is_lossless) return name;
  name.resize(std::min(name.size(), kBackendSizeMax - kHashDigits - 2));
  return name.append("::").append(hex_text(hash64(as_bytes(route)), kHashDigits));
}

Target target_for(std::string_view route, std::string_view backend, const Options& options) {
  const bool has_prefix = path_of(route).size() > 1;
  return {std::string(backend), has_prefix || !options.strips_prefix() ? options : Options(false, options.pairs())};
}

std::string joined_routes(std::span<const std::string> routes) {
  std::string out;
  for (const std::string& route : routes) out.append(out.empty() ? "" : " ").append(route);
  return out;
}

std::vector<std::string> routes_matching(std::string_view url) {
  url = without_scheme(url);
  url = url.substr(0, url.find_first_of("?#"));
  const std::string_view authority = url.substr(0, url.find('/'));
  const std::string host = lowered(without_final(authority.substr(0, authority.find(':')), '.'));
  const std::string_view whole_path = url.substr(authority.size(), kRouteSizeMax + 1);
  std::vector<std::string> out;
  for (const std::string& name : hosts_covering(host)) {
    out.push_back(name + std::string(whole_path.empty() ? "/" : whole_path).append(kExactMark));
    // A bracket in a request's path must not be taken for the start of a condition.
    const std::size_t bracket = whole_path.find('[');
    std::string_view path =
        bracket == std::string_view::npos ? whole_path : whole_path.substr(0, whole_path.rfind('/', bracket));
    for (; !path.empty(); path = path.substr(0, path.rfind('/'))) out.push_back(name + std::string(path));
    out.push_back(name);
  }
  return out;
}

std::vector<std::string> routes_covering(std::string_view route) {
  std::vector<std::string> out;
  for (const std::string& host : hosts_covering(host_of(route))) {
    if (is_exact(route)) out.push_back(host + std::string(path_with_mark(route)));
    for (std::string_view path = path_of(route); !path.empty(); path = path.substr(0, path.rfind('/'))) {
      out.push_back(host + std::string(path));
    }
    out.push_back(host);
  }
  return out;
}

}  // namespace shoal::route
