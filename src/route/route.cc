#include "route/route.h"

#include <algorithm>
#include <array>
#include <charconv>

#include "base/ascii.h"
#include "base/hash.h"
#include "base/words.h"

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

std::string in_lower_case(std::string_view text) {
  std::string out(text);
  std::transform(out.begin(), out.end(), out.begin(), ascii_lower);
  return out;
}

std::string_view without_scheme(std::string_view text) {
  for (const std::string_view scheme : {"http://", "https://"}) {
    if (in_lower_case(text.substr(0, scheme.size())) == scheme) return text.substr(scheme.size());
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
  out = in_lower_case(text);
  return {};
}

std::string parse_route(std::string_view text, std::string& out) {
  text = without_final(without_scheme(text), '/');
  if (text.size() > kRouteSizeMax) return "is longer than " + std::to_string(kRouteSizeMax) + " characters";
  std::string host;
  std::string wrong = parse_host(host_of(text), host);
  if (wrong.empty()) wrong = check_path(path_of(text));
  if (wrong.empty()) out = host.append(path_of(text));
  return wrong;
}

bool is_route(std::string_view text) {
  std::string parsed;
  return text == kAnyHost || (parse_route(text, parsed).empty() && parsed == text);
}

bool is_backend_name(std::string_view text) {
  return !text.empty() && text.size() <= kBackendSizeMax && has_only(text, "_.:-");
}

std::string_view host_of(std::string_view route) { return route.substr(0, route.find('/')); }

std::string_view path_of(std::string_view route) { return route.substr(host_of(route).size()); }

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
  const bool is_exact = name.size() <= kBackendSizeMax && has_only(name, "_.-/");
  for (char& c : name) c = c == '/' ? ':' : is_alphanumeric_or(c, "_.-") ? c : '_';
  if (is_exact) return name;
  std::array<char, 16> digits{};
  std::to_chars(digits.data(), digits.data() + digits.size(), hash64(as_bytes(route)) | std::uint64_t{1} << 63, 16);
  name.resize(std::min(name.size(), kBackendSizeMax - kHashDigits - 2));
  return name.append("::").append(digits.data() + digits.size() - kHashDigits, kHashDigits);
}

Target target_for(std::string_view route, std::string_view backend, const Options& options) {
  return {std::string(backend), path_of(route).empty() ? Options(false, options.pairs()) : options};
}

std::string joined_routes(std::span<const std::string> routes) {
  std::string out;
  for (const std::string& route : routes) out.append(out.empty() ? "" : " ").append(route);
  return out;
}

std::vector<std::string> routes_matching(std::string_view url) {
  url = without_scheme(url);
  url = url.substr(0, url.find_first_of("?#"));
  const std::string_view authority = host_of(url);
  const std::string host = in_lower_case(without_final(authority.substr(0, authority.find(':')), '.'));
  std::vector<std::string> out;
  for (const std::string& name : {host, wildcard_of(host)}) {
    std::string_view path = path_of(url).substr(0, kRouteSizeMax + 1);
    for (; !path.empty(); path = path.substr(0, path.rfind('/'))) out.push_back(name + std::string(path));
    out.push_back(name);
  }
  out.emplace_back(kAnyHost);
  return out;
}

}  // namespace shoal::route
