#include "proxy/auth_rules.h"

#include <algorithm>
#include <cstdint>
#include <map>
#include <set>

#include "base/ascii.h"
#include "base/hash.h"
#include "config/auth.h"
#include "haproxy/advice/retry_guard.h"
#include "haproxy/words.h"
#include "proxy/route_rules.h"
#include "route/percent.h"
#include "route/route.h"

namespace shoal::proxy {
namespace {

// HAProxy hashes each user of a `userlist` when it loads haproxy.cfg. All such lists together may take this long.
constexpr std::int64_t kLoadingMicrosecondsMax = 500'000;

std::string needs_scheme(const std::string& name) { return "{ var(txn.shoal_auth) -m sub :" + name + ": }"; }

/// Returns the names of the lists whose passwords HAProxy can check by itself, for the time when shoal does not answer.
/// HAProxy computes a hash for each user of a `userlist` whenever it loads its configuration, so long lists stay out.
std::set<std::string> lists_in_haproxy(const ConfigOptions& options) {
  std::multimap<std::int64_t, std::string> by_cost;
  for (const auto& [name, scheme] : options.inputs.auth) {
    std::int64_t cost = 0;
    for (const config::AuthUser& user : scheme.users) cost += config::hashing_microseconds(user.hash);
    if (!scheme.server) by_cost.emplace(cost, name);
  }
  std::set<std::string> out;
  std::int64_t total = 0;
  for (const auto& [cost, name] : by_cost) {
    total += cost;
    if (total <= kLoadingMicrosecondsMax || options.is_for_editing) out.insert(name);
  }
  return out;
}

/// HAProxy remembers a successful login until its next reload. routes.lua asks shoal to check any other password.
void write_basic_check(const std::string& name, const config::AuthScheme& scheme, bool is_in_haproxy,
                       const ConfigOptions& options, ConfigLines& out) {
  const std::string needs = " if " + needs_scheme(name);
  const std::string& logins = options.files.logins_map;
  const std::string challenge = "http-request auth realm " + name + needs;
  const std::string pass = "http-request set-var(txn.shoal_auth) var(txn.shoal_auth),regsub(:" + name + ":,:)" + needs;
  const std::string hash = "http_auth_user,concat(:" + name + "),map_str(" + logins + ")";
  const auto verdict = [](const char* word) { return std::string(" { var(txn.shoal_verdict) -m str ") + word + " }"; };
  std::int64_t slowest = 0;
  for (const config::AuthUser& user : scheme.users)
    slowest = std::max(slowest, config::hashing_microseconds(user.hash));

  // The converter sha2 is missing from a HAProxy without TLS.
  if (options.has_tls) {
    out.line({"http-request set-var(txn.shoal_user) http_auth_user", needs});
    out.line({"http-request set-var(txn.shoal_login) http_auth_pass,concat(:", name, ":,txn.shoal_user),sha2(256),hex",
              needs});
    out.line({pass, " { var(txn.shoal_login),map_str(", logins, ") -m found }"});
  }
  out.line({challenge, " !{ ", hash, " -m found }"});
  out.line({challenge, " { http_auth_pass,length gt 256 }"});
  out.line({"http-request set-var(txn.shoal_hash) ", hash, needs});
  out.line({"http-request unset-var(txn.shoal_verdict)", needs});
  out.line({"http-request lua.shoal_check_password unix@", options.files.password_socket, " ", name, " ",
            std::to_string(is_in_haproxy ? slowest : 0), needs});
  out.line({"http-request deny deny_status 429", needs, verdict("busy")});
  out.line({challenge, verdict("wrong")});
  if (is_in_haproxy) out.line({challenge, verdict("turn"), " !{ http_auth(shoal_users_", name, ") }"});
  const std::string is_right = verdict(is_in_haproxy ? "right turn" : "right");
  if (options.has_tls) out.line({"http-request set-map(", logins, ") %[var(txn.shoal_login)] 1", needs, is_right});
  out.line({pass, is_right});
}

void write_forward_check(const std::string& name, const config::AuthServer& server, const ConfigOptions& options,
                         ConfigLines& out) {
  const auto encoded = [](std::string_view text) { return "," + route::percent_encoded(text, "-._~:/?="); };
  std::string headers;
  for (const std::string& header : server.headers) headers.append(headers.empty() ? "" : " ").append(header);
  out.line({"http-request lua.shoal_forward_auth unix@", options.files.auth_socket, " ", name,
            encoded(authority_of(server)), encoded(server.target), encoded(headers), encoded(server.sign_in), " if ",
            needs_scheme(name)});
}

/// Returns true for a header that names the user only if the authentication server has set it. A client sends its
/// credentials in two others, and the proxy itself has already replaced the rest.
bool is_identity_header(const std::string& name) {
  return !haproxy::is_one_of(name,
                             "authorization cookie x-forwarded-for x-forwarded-host x-forwarded-port "
                             "x-forwarded-proto x-real-ip");
}

/// Returns a pattern for every spelling of these headers. CGI, WSGI and PHP read X-User, X_User and X.User as one.
std::string identity_pattern(const config::AuthServer& server) {
  std::string out;
  for (const std::string& header : server.headers) {
    const std::string name = lowered(header);
    if (!is_identity_header(name)) continue;
    out.append(out.empty() ? "" : "|");
    for (const char c : name) out.append(c == '-' || c == '_' || c == '.' ? "[^a-z0-9]" : std::string(1, c));
  }
  return out;
}

/// Removes the headers that the server sets from the client's request, on every route of a backend that uses the
/// server.
void write_identity_removal(const std::string& name, const config::AuthServer& server, const ConfigOptions& options,
                            ConfigLines& out) {
  const std::string pattern = identity_pattern(server);
  if (pattern.empty()) return;
  out.line({"http-request del-header ^(", pattern, ")$ -m reg if ", needs_scheme(name), " || ",
            has_option("other_auth"), " { var(txn.shoal_route),field(1,/),concat(:auth/", name, "/),map_beg(",
            options.files.route_map, ") -m found }"});
}

void write_user_lists(const ConfigOptions& options, ConfigLines& out) {
  for (const std::string& name : lists_in_haproxy(options)) {
    out.section({"userlist shoal_users_", name});
    for (const config::AuthUser& user : options.inputs.auth.at(name).users) {
      out.line({"user ", user.name, " password '", user.hash, "'"});
    }
  }
  // This comment makes the template change with every list, so that a reload that was missed is noticed.
  const std::string users = logins_map_text(options.inputs.auth);
  if (!users.empty())
    out.section({"# The users in logins.map have the checksum ", std::to_string(hash64(as_bytes(users)))});
}

void write_server_backend(const std::string& name, const config::AuthServer& server, bool keeps_sockets,
                          ConfigLines& out) {
  out.section({"backend shoal_auth_", name});
  out.lines({"timeout server 10s", keeps_sockets ? "http-reuse safe" : "http-reuse always",
             "retry-on conn-failure empty-response", haproxy::kRetryGuard});
  out.block(kSmallRetryCopies);
  const bool is_name = !IpAddress::parse(server.host);
  std::string words = " " + std::string(kQuickPurge) + (is_name ? " init-addr last,libc,none" : "");
  if (is_name && server.needs_dns) words += " resolvers shoal_dns resolve-prefer ipv4";
  if (server.uses_tls) {
    words += " ssl verify required ca-file " + (server.ca_file.empty() ? "@system-ca" : server.ca_file);
    words += is_name ? " sni str(" + server.host + ")" : "";
  }
  words.insert(0, server.uses_tls ? " no-check" : " no-check no-ssl");
  if (!server.listed_v4 || !server.listed_v6) {
    out.line({"server auth ", server.host, ":", std::to_string(server.port), words});
    return;
  }
  // HAProxy would take only one of the name's addresses, such as ::1 for localhost, and the server may listen on the
  // other. A refused connection is retried there. The weights spare most requests that retry on a host without IPv6.
  out.line({"server auth ", to_text(Endpoint{*server.listed_v4, server.port}).view(), words, " weight 256"});
  out.line({"server auth6 ", to_text(Endpoint{*server.listed_v6, server.port}).view(), words, " weight 1"});
}

}  // namespace

std::string authority_of(const config::AuthServer& server) {
  if (!server.backend.empty()) return server.backend.substr(0, server.backend.find(':'));
  const bool is_usual_port = server.port == (server.uses_tls ? 443 : 80);
  return is_usual_port ? server.host : server.host + ":" + std::to_string(server.port);
}

void write_auth_checks(const ConfigOptions& options, std::string_view count_failure, ConfigLines& out) {
  for (const auto& [name, scheme] : options.inputs.auth) {
    if (scheme.server) write_identity_removal(name, *scheme.server, options, out);
  }
  const std::set<std::string> in_haproxy = lists_in_haproxy(options);
  for (const auto& [name, scheme] : options.inputs.auth) {
    scheme.server ? write_forward_check(name, *scheme.server, options, out)
                  : write_basic_check(name, scheme, in_haproxy.contains(name), options, out);
  }
  constexpr std::string_view kIsUnchecked = " if { var(txn.shoal_auth) -m len 2: }";
  if (asks_auth_servers(options.inputs.auth)) {
    out.line({"http-request set-var-fmt(proc.shoal_auth_failure) %[uuid]%[var(txn.shoal_auth)]", kIsUnchecked});
  }
  if (!count_failure.empty()) out.line({count_failure, kIsUnchecked});
  out.line({"http-request deny deny_status 503", kIsUnchecked});
}

void write_auth_sections(const ConfigOptions& options, bool keeps_sockets, ConfigLines& out) {
  std::vector<std::string> switches;
  bool needs_dns = false;
  write_user_lists(options, out);
  for (const auto& [name, scheme] : options.inputs.auth) {
    if (!scheme.server) continue;
    const config::AuthServer& server = *scheme.server;
    const std::string backend = server.backend.empty() ? "shoal_auth_" + name : server.backend;
    switches.push_back(std::string("use_backend ")
                           .append(backend)
                           .append(" if { var(txn.shoal_scheme) -m str ")
                           .append(name)
                           .append(" }"));
    if (server.backend.empty()) write_server_backend(name, server, keeps_sockets, out);
    needs_dns = needs_dns || server.needs_dns;
  }
  if (needs_dns) {
    out.section({"resolvers shoal_dns"});
    out.lines({"parse-resolv-conf", "accepted_payload_size 8192"});
  }
  if (switches.empty()) return;
  out.section({"# Gets the questions that routes.lua has for authentication servers.\n", "frontend shoal_auth"});
  out.line({"bind unix@", options.files.auth_socket, " mode 600"});
  out.lines({"http-request set-var(txn.shoal_scheme) req.hdr(Shoal-Auth)", "http-request del-header Shoal-Auth"});
  out.lines({"# If a question fails on a connection that was kept, the script asks once more on a new one.",
             "http-request disable-l7-retry if !{ http_first_req } || { req.hdr(Shoal-Auth-Again) -m found }",
             "http-request del-header Shoal-Auth-Again"});
  for (const std::string& rule : switches) out.line({rule});
  out.line({"default_backend shoal_closed"});
}

std::string logins_map_text(const config::AuthSchemes& schemes) {
  std::string out;
  for (const auto& [name, scheme] : schemes) {
    for (const config::AuthUser& user : scheme.users) {
      out.append(user.name).append(":").append(name).append(" ").append(user.hash).append("\n");
    }
  }
  return out;
}

bool asks_auth_servers(const config::AuthSchemes& schemes) {
  return std::any_of(schemes.begin(), schemes.end(), [](const auto& one) { return one.second.server.has_value(); });
}

}  // namespace shoal::proxy
