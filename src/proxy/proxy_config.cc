#include "proxy/proxy_config.h"

#include <algorithm>
#include <array>
#include <initializer_list>
#include <utility>

#include "base/json.h"
#include "base/words.h"
#include "haproxy/advice/request_rules.h"
#include "haproxy/advice/retry_guard.h"
#include "haproxy/advice/shipped_rules.h"
#include "haproxy/config/grace_line.h"
#include "haproxy/words.h"
#include "proxy/auth_rules.h"
#include "proxy/config_lines.h"
#include "proxy/detours.h"
#include "proxy/error_pages.h"
#include "proxy/forwarded_headers.h"
#include "proxy/memory/admission.h"
#include "proxy/own_lines.h"
#include "proxy/route_rules.h"
#include "route/option_values.h"

namespace shoal::proxy {
namespace {

using haproxy::kCameFromOld;
using haproxy::kGoesToNext;
using haproxy::kHasRoom;

constexpr std::string_view kIsRouted = "{ var(txn.shoal_route) -m found }";
// Reading a header means searching all of them, so the other rules use these two variables.
constexpr std::string_view kReadHost =
    "http-request set-var(txn.shoal_host) req.fhdr(host),set-var(txn.shoal_authority),lower,field(1,:),rtrim(.)";
constexpr std::string_view kToWildcard = "var(txn.shoal_host),regsub(^[^.]+,*)";

// Asking from Lua lets a request that is not the proxy's own continue in the same frontend. If it went to the sidecar
// and came back through a second connection, the user's rules would no longer see the client's TLS session.
constexpr std::string_view kChallengeScript = R"lua(-- Written by `shoal proxy`, which overwrites it.

-- Returns the sidecar's HTTP response, or nil. The sidecar gives up on a directory that hangs after 5 seconds too.
local function ask(address, path)
  local socket = core.tcp()
  socket:settimeout(5)
  local response = socket:connect(address) and socket:send("GET " .. path .. " HTTP/1.0\r\n\r\n")
    and socket:receive("*a")
  socket:close()
  return response ~= "" and response or nil
end

-- Sets txn.shoal_token if the path ends in a valid token, and txn.shoal_answer if the proxy has ordered that challenge.
core.register_action("shoal_challenge", {"http-req"}, function(txn, address)
  local path = txn.sf:path()
  local token = path:match("^/[^/]+/[^/]+/([A-Za-z0-9_-]+)$")
  if not token then return end
  txn:set_var("txn.shoal_token", true)
  if txn.sf:method() ~= "GET" or #token > 255 then return end
  -- A connection fails at once while the sidecar restarts, so try again for a second or two.
  local last_try, pause = core.now().sec + 2, 10
  local response = ask(address, path)
  while not response and core.now().sec < last_try do
    core.msleep(pause)
    pause = math.min(pause * 2, 200)
    response = ask(address, path)
  end
  local answer = response and response:match("^HTTP/1.1 200 .-\r\n\r\n(.+)$")
  if answer then txn:set_var("txn.shoal_answer", answer) end
end, 1)
)lua";

std::string_view lines_for(const Lines& lines, std::string_view place) {
  const auto found = lines.find(place);
  return found == lines.end() ? std::string_view() : found->second;
}

bool mentions(std::string_view lines, std::string_view word) { return lines.find(word) != std::string_view::npos; }

/// Returns true if the user's lines conflict with haproxy::kLastTryRule, the rule that limits a request to two workers.
/// Combined with a filter such as compression, the rule makes requests hang. Its `inspect-delay` would also affect the
/// user's own `tcp-response` rules.
bool excludes_last_try(std::string_view lines) {
  while (!lines.empty()) {
    std::string_view line = take_until(lines, '\n');
    const std::string_view first = take_word(line, " \t");
    if (first == "tcp-response" || !haproxy::filter_keyword(first, take_word(line, " \t")).empty()) return true;
  }
  return false;
}

/// Returns the offset of the first `use_backend` line, or of the `.if` block that contains it. We insert our
/// `http-request` rules there, because HAProxy expects them before any `use_backend`.
std::size_t start_of_switching_rules(std::string_view lines) {
  std::size_t start = 0;
  int depth = 0;
  for (std::string_view rest = lines; !rest.empty();) {
    if (depth == 0) start = lines.size() - rest.size();
    std::string_view line = take_until(rest, '\n');
    const std::string_view keyword = take_word(line);
    if (keyword == "use_backend") return start;
    depth += keyword == ".if" ? 1 : keyword == ".endif" ? -1 : 0;
  }
  return lines.size();
}

/// Returns true if one of the lines begins with one of the space-separated `keywords`.
bool has_keyword(std::string_view lines, std::string_view keywords) {
  while (!lines.empty()) {
    std::string_view line = take_until(lines, '\n');
    if (haproxy::is_one_of(take_word(line), keywords)) return true;
  }
  return false;
}

/// The proxy adds no `peers` section beside one of the user's. With two, HAProxy 3.4 lost the tables of either one at a
/// reload.
bool has_own_peers(const Lines& lines) {
  return !own_sections(lines, "peers").empty() || has_keyword(lines_for(lines, "global"), "localpeer");
}

/// Returns the user's lines for all backends, followed by those for this one.
std::string lines_of_backend(const Lines& lines, std::string_view name) {
  const std::string_view shared = lines_for(lines, "backend");
  const std::string_view own = lines_for(lines, std::string(kOneBackend).append(name));
  return std::string(shared).append(shared.empty() ? "" : "\n").append(own);
}

/// Returns the argument of the user's last global line with this keyword, or an empty string.
std::string_view global_value(const Lines& lines, std::string_view keyword) {
  std::string_view value;
  for (std::string_view rest = lines_for(lines, "global"); !rest.empty();) {
    std::string_view line = take_until(rest, '\n');
    if (take_word(line) == keyword) value = take_word(line, " \t\r\"'#");
  }
  return value;
}

/// Turns each `grace` line into a comment. This happens here, because the saved last good lines may have one too.
std::string without_grace(std::string_view lines) {
  std::string out;
  while (!lines.empty()) {
    const std::string_view line = take_until(lines, '\n');
    if (haproxy::has_grace_line(line)) out += "# Left out, because it breaks the hand-over: ";
    out.append(line).append(lines.empty() ? "" : "\n");
  }
  return out;
}

std::uint64_t own_buffer_bytes(const ConfigOptions& options) {
  return asks_auth_servers(options.inputs.auth) ? 77824 : 69632;
}

class ConfigText : private ConfigLines {
 public:
  ConfigText(const ConfigOptions& options, const Lines& lines) : options_(options), lines_(lines) {}

  std::string write(const Backends& backends) && {
    unindented({"# Written by `shoal proxy`, which overwrites it. To add lines, see proxy.lines in docs/proxy.md."});
    write_global();
    write_defaults();
    write_public_frontend();
    write_hand_over();
    write_own_backends();
    if (budget_.bytes > 0) write_admission_table(*this);
    write_local_peers();
    rules_.write_sections(budget_, !has_own_peers(lines_));
    const bool has_own_log = has_keyword(lines_for(lines_, "frontend"), "log log-format no capture");
    if (options_.has_lua) write_detours(options_, {has_own_log, shares_lua_}, *this);
    if (const std::string_view sections = lines_for(lines_, "sections"); !sections.empty()) {
      section({"# proxy.lines.sections\n", without_grace(sections)});
    }
    Backends written = own_sections(lines_, "backend");
    written.merge(own_sections(lines_, "listen"));
    for (const std::string& backend : backends) {
      if (!written.contains(backend)) write_backend(backend);
    }
    return take_text();
  }

 private:
  void user_lines(std::string_view text) {
    if (!text.empty()) line({"# Yours:"});
    block(text);
  }

  [[nodiscard]] bool user_mentions(std::string_view word) const {
    return std::any_of(lines_.begin(), lines_.end(),
                       [word](const auto& placed) { return mentions(placed.second, word); });
  }

  /// Returns the first or the last stick counter that is free, or an empty string. A request can use each counter for
  /// only one table, so ours must not be one of the user's.
  [[nodiscard]] std::string_view free_sticky_counter(bool takes_first) const {
    constexpr std::array<std::string_view, 3> kCounters = {"sc0", "sc1", "sc2"};
    std::size_t count = kCounters.size();
    if (std::size_t set = 0; haproxy::parse_number(global_value(lines_, "tune.stick-counters"), set)) {
      count = std::min(count, set);
    }
    for (std::size_t tried = 0; tried < count; ++tried) {
      const std::string_view counter = kCounters.at(takes_first ? tried : count - 1 - tried);
      if (!user_mentions(std::string("track-").append(counter))) return counter;
    }
    return {};
  }

  [[nodiscard]] bool limits_clients() const {
    return connections_.clients > 0 && !has_keyword(lines_for(lines_, "defaults"), "maxconn");
  }

  void write_local_peers() {
    if (has_own_peers(lines_)) return;
    section({"# At a reload, the old process sends its stick tables to the new one.\n", "peers ", kLocalPeers});
    line({"bind unix@", files_.tables_socket, " mode 600"});
    line({"server shoal"});
  }

  void write_global() {
    section({"global"});
    line({"stats socket ", files_.admin_socket, " mode 600 level admin expose-fd listeners"});
    lines({"stats timeout 1h", "stats maxconn 20",
           "fd-hard-limit " + std::to_string(kOpenFilesMax) + "   # maxconn follows from it, or from `ulimit -Hn`.",
           "noreuseport           # A port that is taken is an error.",
           "hard-stop-after 24h   # Websockets outlive the reload for another service.", "tune.http.maxhdr 500",
           "tune.h2.max-concurrent-streams 250"});
    write_buffer_sizes();
    if (budget_.bytes > 0) write_memory_limits(budget_, *this);
    if (budget_.bytes > 0 && options_.has_limited_sockets) write_socket_limits(*this);
    // HAProxy can loop until its watchdog kills it if it pauses a request's rules after a script has slept.
    lines({".if version_atleast(3.2)", "tune.max-rules-at-once 100000", ".endif"});
    lines({".if version_atleast(3.4)", "tune.bufsize.small 4096   # The copy of a usual request fits.", ".endif"});
    if (options_.has_lua) {
      lines({".if version_atleast(3.1)", "tune.lua.bool-sample-conversion normal", ".endif"});
      line({"setenv SHOAL_502_PAGE ", has_page("502") ? files_.pages.at("502") : "/dev/null"});
      line({"setenv SHOAL_ROUTE_MAP ", files_.route_map});
      if (asks_auth_servers(options_.inputs.auth)) line({"setenv SHOAL_ASKS_AUTH_SERVERS 1"});
      if (awaits_catch_up()) {
        line({"setenv SHOAL_START_MARK ", files_.start_mark});
        line({"set-var proc.shoal_may_be_behind int(1)"});
      }
      const std::string_view load = shares_lua_ ? "lua-load " : "lua-load-per-thread ";
      line({load, files_.hold_script});
      line({load, files_.routes_script});
      if (options_.answers_challenges) line({load, files_.challenge_script});
    }
    // By default HAProxy loads all system CAs for its built-in HTTP client, which takes most of the time of a reload.
    // The generated configuration does not use that client.
    if (options_.has_tls && lines_.empty() && !options_.is_for_editing) {
      line({"httpclient.ssl.verify none   # Unused. Remove this line in a copy."});
    }
    if (!has_keyword(lines_for(lines_, "global"), "chroot") && !has_keyword(lines_for(lines_, "sections"), "chroot")) {
      block(haproxy::kNoChrootLines);
    }
    const auto sets_maxconn = [this](const char* place) { return has_keyword(lines_for(lines_, place), "maxconn"); };
    if (limits_clients() && !sets_maxconn("frontend") && !sets_maxconn("sections")) {
      line({"set-var proc.shoal_maxconn int(0)   # The hold ends before the limit of shoal_www is reached."});
    }
    if (!has_own_peers(lines_)) line({"localpeer shoal"});
    line({haproxy::kSteeringLine, " int(0)"});
    if (!options_.mark.empty()) line({"set-var ", kMarkVariable, " str(", options_.mark, ")"});
    user_lines(without_grace(lines_for(lines_, "global")));
  }

  /// A request's body may fill the buffer up to the reserve tune.maxrewrite, so the headers that the proxy adds must
  /// fit into that reserve. HAProxy's default is 1 kB.
  void write_buffer_sizes() {
    const bool adds_tokens = asks_auth_servers(options_.inputs.auth);
    line({"tune.bufsize ", std::to_string(own_buffer_bytes(options_)),
          "    # A request's or a response's headers have to fit."});
    if (!mentions(lines_for(lines_, "global"), "tune.bufsize"))
      line({"tune.maxrewrite ", adds_tokens ? "16384" : "8192"});
    std::uint64_t threads = options_.processors;
    if (std::uint64_t set = 0; haproxy::parse_number(global_value(lines_, "nbthread"), set)) threads = set;
    lines(
        {".if version_atleast(2.8)", "tune.memory.hot-size " + std::to_string(budget_.cache_bytes(threads)), ".endif"});
  }

  [[nodiscard]] bool has_page(std::string_view name) const { return options_.inputs.pages.contains(name); }

  void write_defaults() {
    section({"defaults shoal_common"});
    // A burst can overflow a worker's listen queue, and the kernel resends a dropped SYN only after 1 s. A connect
    // timeout of 1 s would therefore mark a healthy server as down.
    lines({"mode http", "timeout connect 4s   # The kernel repeats a SYN that a full listen queue has dropped."});
    lines({"timeout client 1h", "timeout server 1h", "timeout tunnel 1h", "timeout queue 5s",
           "timeout http-request 75s", "timeout check 1s"});
    // Our idle timeout must be longer than that of a load balancer in front of us, or we could close a connection just
    // as the balancer reuses it. 75 s outlasts an AWS ALB's 60 s. If the user has configured trusted balancers, we also
    // allow for Cloudflare's 15 minutes.
    line({"timeout http-keep-alive ", options_.trusted.empty() ? "75s" : "16m"});
    lines({".if version_atleast(2.9)", "timeout client-hs 75s", ".endif"});
    line({"# These end an exchange when one side is gone, so the timeouts can be long."});
    // Keep-alive probes detect a vanished client after 60 s, and a vanished worker host after 10 s. With fewer probes,
    // packet loss could abort healthy requests.
    lines({"option abortonclose", "option clitcpka", "clitcpka-idle 30s", "clitcpka-intvl 10s", "clitcpka-cnt 3",
           "option srvtcpka", "srvtcpka-idle 2s", "srvtcpka-intvl 1s", "srvtcpka-cnt 8"});
    lines({"retries 3", "option redispatch 1", "option idle-close-on-response"});
    for (const std::string_view status : kErrorPageNames) {
      if (!has_page(status)) continue;
      line({"http-error status ", status, R"( content-type "text/html; charset=utf-8" file )",
            files_.pages.at(std::string(status)), " hdr Cache-Control no-cache"});
    }
    user_lines(lines_for(lines_, "defaults"));

    if (!options_.is_for_editing) write_service_defaults(false);
    const auto has_own_lines = [](const auto& placed) { return placed.first.starts_with("backend"); };
    if (options_.is_for_editing || std::any_of(lines_.begin(), lines_.end(), has_own_lines) ||
        user_mentions(service_defaults(true))) {
      write_service_defaults(true);
    }
    section({"defaults from shoal_common"});
  }

  static std::string_view service_defaults(bool has_own_lines) {
    return has_own_lines ? "shoal_service" : "shoal_plain_service";
  }

  /// Writes the section from which the services' backends inherit, for those with or without lines of the user's.
  void write_service_defaults(bool has_own_lines) {
    section({"# The retries, the hold and the hand-over are explained in docs/haproxy.md.\n", "defaults ",
             service_defaults(has_own_lines), " from shoal_common"});
    lines({"balance roundrobin", "http-reuse safe"});
    write_retries();
    lines({".if !version_atleast(3.4)", haproxy::kUploadGuard, ".endif"});
    if (user_mentions("timeout")) line({"http-request set-timeout server 1h if ", kIsGrpc});
    // Only a `use-server` of the user's can send a request to `server next` with the client's own Shoal-Backend header.
    const bool may_choose_server = has_own_lines ? options_.is_for_editing || user_mentions("use-server")
                                                 : mentions(lines_for(lines_, "sections"), "use-server");
    if (may_choose_server) line({haproxy::kBackendHeaderGuard});
    if (!has_own_lines) write_shortcut();
    if (budget_.bytes > 0) write_admission_rules(budget_, free_sticky_counter(false), *this);
    if (options_.has_lua) {
      constexpr std::string_view kNoteWait = " { bool(true),set-var(txn.shoal_is_late) -m found }";
      line({"http-request lua.shoal_hold if ", haproxy::kIsEmpty, " ", kHasRoom, kNoteWait, " || ", haproxy::kIsFilling,
            " ", kHasRoom, kNoteWait});
    }
    rules_.write_connection_rules();
    line({"http-request set-var(txn.shoal_next) be_name if ", haproxy::kIsStale});
    line({"http-request set-header Shoal-Backend %[be_name]%[", kShortOptions, "] if ", kGoesToNext});
    line({"http-request del-header Shoal-Cookie if ", kGoesToNext});
    line({"http-request disable-l7-retry if ", kGoesToNext});
    for (const std::string_view stage : {"http-request", "http-response", "http-after-response"}) {
      line({stage, " allow if ", kCameFromOld});
    }
    rules_.write_backend_rules();
  }

  /// Ends the backend's rules early if none of the rest can apply. `allow` also skips the rules of the backend's own
  /// section, so this is only for backends without the user's lines. A new rule below it needs a condition here.
  void write_shortcut() {
    const std::string is_calm = budget_.bytes > 0 ? "!" + is_busy(budget_) + " " : "";
    line({"# The remaining rules do not apply to a request without options that a server can take at once."});
    line({"http-request allow if !{ var(txn.shoal_options) -m found } !{ var(txn.shoal_route) -m sub / } ", is_calm,
          "!{ stopping } !{ var(txn.shoal_is_late) -m found } ", haproxy::kNeedsNoHold});
    if (budget_.bytes > 0) line({"http-response allow if ", is_calm});
  }

  void write_retries() {
    lines({"retry-on conn-failure empty-response", haproxy::kRetryGuard});
    block(kSmallRetryCopies);
    line({"# HAProxy cannot repeat what does not fit into its buffer, so the first try is the last."});
    line({"http-request set-var(txn.shoal_tries) int(1) if METH_PUT { req.hdr(content-length),add(0) gt 65536 }"});
  }

  void write_delivery_limit(std::string_view own_lines) {
    if (allows_last_try_ && !excludes_last_try(own_lines)) {
      lines({haproxy::kLastTryDelay, haproxy::kLastTryException});
      block(haproxy::kLastTryWait);
      line({haproxy::kLastTryRule});
    } else if (!mentions(lines_for(lines_, "defaults"), "retries")) {
      line({"retries 1"});
    }
  }

  void write_binds(const std::optional<Endpoint>& where, std::string_view options) {
    if (!where) return;
    const std::string port = std::to_string(where->port);
    if (!where->addr.empty()) return line({"bind ", to_text(*where).view(), options});
    line({"bind :", port, options});
    if (options_.has_ipv6) line({"bind ipv6@:", port, " v6only", options});
  }

  void write_https_binds() {
    std::string lists = files_.crt_list + " strict-sni";
    if (options_.https && !options_.default_certificate.empty()) {
      // This comment makes the template change with the certificate, so that a reload that was missed is noticed.
      line({"# Clients that send no SNI get ", options_.default_certificate});
      lists = files_.default_list + " crt-list " + files_.crt_list;
    }
    // Nothing would rotate the keys for a copy of the configuration.
    if (!options_.is_for_editing) lists += " tls-ticket-keys " + files_.ticket_keys;
    write_binds(options_.https, " ssl crt-list " + lists + " alpn h2,http/1.1");
  }

  /// Without Lua, HAProxy cannot ask whose challenge a request is, so the sidecar gets them all.
  [[nodiscard]] bool takes_all_challenges() const { return options_.answers_challenges && !options_.has_lua; }

  void write_challenge_rules() {
    line({"acl shoal_challenge path_beg ", kChallengePath});
    if (takes_all_challenges()) return line({"http-request allow if shoal_challenge"});
    line({"# The proxy answers the challenges of its own orders. Any other is an ordinary request."});
    line({"http-request lua.shoal_challenge unix@", files_.challenge_socket, " if shoal_challenge"});
    line({"http-request return status 200 content-type text/plain lf-string %[var(txn.shoal_answer)]",
          " if { var(txn.shoal_answer) -m found }"});
  }

  /// A copy of the configuration runs with a plain sidecar, which releases no requests.
  [[nodiscard]] bool awaits_catch_up() const { return options_.has_lua && !options_.is_for_editing; }

  /// These rules must precede every use of the route map.
  void write_catch_up_rules() {
    if (!awaits_catch_up()) return;
    line({"# After a cold start, requests wait until shoal has learnt what other proxies have changed meanwhile."});
    line({"http-request lua.shoal_await_catch_up if { var(proc.shoal_may_be_behind) -m int gt 0 }"});
    line({"http-request deny deny_status 503 if { var(txn.shoal_is_early) -m found }"});
  }

  void write_public_frontend() {
    section({"frontend shoal_www"});
    write_binds(options_.http, "");
    write_https_binds();
    if (limits_clients()) {
      line({"maxconn ", std::to_string(connections_.clients), "   # The rest is for the proxy's own sockets."});
    }
    if (options_.has_access_log) block(kAccessLogLines);
    for (const Cidr& range : options_.trusted) {
      line({"acl shoal_trusted src ", acl_pattern(range)});
    }
    if (options_.expects_proxy_protocol) line({"tcp-request connection expect-proxy layer4 if shoal_trusted"});
    const ForwardedHeaders forwarded(options_, !options_.is_for_editing && !user_mentions("set-src"));
    forwarded.write_session_rules(*this);
    line({"# A worker must not find another path or host in the request than HAProxy does."});
    line({kReadHost});
    line({R"(http-request deny status 400 if { var(txn.shoal_authority) -m sub / ? '#' '\' @ , ' ' })"});
    line({"http-request deny status 400 if { var(txn.shoal_authority) -m sub : }",
          R"( !{ var(txn.shoal_authority) -m reg '^([^:]*|[[][0-9a-fA-F:.]+[]])(:[0-9]*)?$' })"});
    line({"http-request set-uri %[pathq] if !{ url_beg / } { fc_http_major 1 } { path_beg / }"});
    write_tunnel_rules();
    if (options_.answers_challenges) write_challenge_rules();
    write_catch_up_rules();
    forwarded.write_request_rules(*this);
    if (options_.http && options_.https) write_redirect();
    const std::string rewritten = with_local_allow(lines_for(lines_, "frontend"));
    const std::string_view own = rewritten;
    const std::size_t switching = start_of_switching_rules(own);
    const std::string_view last_lines = own.substr(switching);
    rules_.write_response_rules();
    user_lines(own.substr(0, switching));
    // The user's lines may have changed the Host header.
    if (switching > 0 || options_.is_for_editing) lines({"http-request unset-var(txn.shoal_host)", kReadHost});
    write_lookup();
    // The rules for options end a request's rules early, so all of the user's must come before them.
    const bool has_late_rules = has_keyword(last_lines, "http-request");
    if (!has_late_rules) rules_.write_request_rules(!last_lines.empty());
    if (takes_all_challenges()) line({"use_backend shoal_challenges if shoal_challenge"});
    user_lines(last_lines);
    if (has_late_rules) rules_.write_request_rules(true);
    write_switch();
  }

  void write_tunnel_rules() {
    line({"# HAProxy would check none of the requests that a client sends through a tunnel."});
    if (!mentions(lines_for(lines_, "frontend"), "CONNECT")) line({haproxy::kConnectGuard});
    line({haproxy::kUpgradeGuard});
    line({"http-response deny if { status 101 } !{ res.hdr(upgrade) -m found }"});
  }

  void write_redirect() {
    line({"acl shoal_is_secure ssl_fc"});
    line({"acl shoal_is_secure req.hdr(x-forwarded-proto) -i https"});
    line({"acl shoal_has_certificate var(txn.shoal_host),map_str(", files_.https_map, ") -m found"});
    line({"acl shoal_has_certificate ", kToWildcard, ",map_str(", files_.https_map, ") -m found"});
    constexpr std::string_view kNeedsTls = "http-request set-var(txn.shoal_lacks_tls) bool(true) if !shoal_is_secure ";
    line({kNeedsTls, "shoal_has_certificate"});
    // Nothing orders certificates for a copy of the configuration.
    if (!options_.is_for_editing) write_ordered_hosts(kNeedsTls);
    constexpr std::string_view kLacksTls = "{ var(txn.shoal_lacks_tls) -m found }";
    if (options_.has_lua) {
      line({"http-request lua.shoal_find_plain_route if ", kLacksTls, " { str(:plain/),map_beg(", files_.route_map,
            ") -m found }"});
    }
    const auto redirect = [&](std::string_view port, std::string_view condition) {
      line({"http-request redirect code 308 location https://%[var(txn.shoal_host)]", port, "%[pathq] if ", kLacksTls,
            condition, " !{ var(txn.shoal_stays_plain) -m found }",
            options_.answers_challenges ? " !{ var(txn.shoal_token) -m found }" : ""});
    };
    // Redirect to our non-standard HTTPS port only if the Host header has a port. Otherwise the client connected to
    // port 80, presumably through a port mapping, and we assume that 443 is mapped too.
    if (const std::uint16_t port = options_.https.value_or(Endpoint{}).port; port != 443) {
      redirect(":" + std::to_string(port), " { var(txn.shoal_authority) -m sub : }");
    }
    redirect("", "");
  }

  /// Applies `rule` to the requests for which OrderedHosts::covers() is true. This reads the route map itself, so that
  /// a new route is never served in plain HTTP, not even for a moment.
  void write_ordered_hosts(std::string_view rule) {
    const OrderedHosts& ordered = options_.ordered;
    if (ordered.domains.empty()) return;
    line({"# A host is also redirected while the order of its certificate is pending or fails."});
    for (const std::string& wildcard : ordered.wildcards) line({rule, "{ ", kToWildcard, " -m str ", wildcard, " }"});
    for (const std::string& domain : ordered.domains) {
      line({"acl shoal_is_in_domains str(.),concat(,txn.shoal_host) -m end .", domain});
    }
    const auto add_routes_of = [this](std::string_view host) {
      line({"acl shoal_is_ordered ", host, ",concat(,txn.shoal_path,/?),map_beg(", files_.route_map, ") -m found"});
    };
    add_routes_of("var(txn.shoal_host)");
    if (ordered.has_wildcard_routes) {
      add_routes_of(kToWildcard);
      add_routes_of("var(txn.shoal_host),regsub(^[^.]+,**)");
    }
    line({"http-request set-var(txn.shoal_path) path unless shoal_is_secure"});
    line({rule, "shoal_is_in_domains shoal_is_ordered"});
  }

  void write_lookup() {
    line({"# The longest prefix among the host's routes, else its wildcard's, else the default route."});
    line({"http-request set-var(txn.shoal_path) path"});
    for (const std::string_view host : Parts{"var(txn.shoal_host)", kToWildcard, "str(*)"}) {
      line({"http-request set-var(txn.shoal_route) ", host, ",concat(,txn.shoal_path,/?),map_beg(", files_.route_map,
            ") unless ", kIsRouted});
    }
  }

  void write_switch() {
    rules_.write_cors_headers();
    // A request whose options have been applied stays in this process, or the next one would apply them again.
    line({"use_backend shoal_successor if ", kIsReplaced, " !{ var(txn.shoal_options) -m found }"});
    if (options_.has_lua) {
      line({"use_backend %[var(txn.shoal_route),field(1,/)] if ", kIsRouted, " !{ var(txn.shoal_options) -m found }"});
    }
    rules_.write_switches();
    if (options_.has_lua) write_detour_switches(budget_.bytes > 0, connections_, *this);
    line({"use_backend shoal_unrouted unless ", kIsRouted});
    line({"use_backend %[var(txn.shoal_route),field(1,/)]"});
    line({"default_backend shoal_successor"});
  }

  void write_hand_over() {
    section(
        {"# Gets the requests that a replaced process has routed, and has no server for.\n", "frontend shoal_next"});
    line({"bind unix@", files_.hand_over_socket, " mode 600 accept-proxy"});
    lines({"http-request set-var(txn.shoal_options) req.fhdr(Shoal-Backend)",
           "http-request set-var(txn.shoal_backend) req.hdr(Shoal-Backend),field(1,&)",
           "http-request set-var(txn.shoal_is_late) bool(true)", "http-request del-header Shoal-Backend",
           "http-request set-header Cookie %[req.fhdr(Shoal-Cookie)] if { req.fhdr(Shoal-Cookie) -m found }",
           "http-request del-header Shoal-Cookie",
           "http-request return status 503 default-errorfiles unless { var(txn.shoal_backend),nbsrv -m found }",
           ".if version_atleast(3.4)", "force-be-switch if TRUE", ".endif", "use_backend %[var(txn.shoal_backend)]"});

    section({"# Gets those that it has not routed: its map is no longer updated.\n", "frontend shoal_reroute"});
    line({"bind unix@", files_.reroute_socket, " mode 600 accept-proxy"});
    line({"timeout client 1h"});
    write_catch_up_rules();
    rules_.write_response_rules();
    line({kReadHost});
    write_lookup();
    rules_.write_request_rules(false);
    write_switch();
  }

  void write_own_backends() {
    section({"# The way there. A request for a backend that the next process will be the first to have waits here.\n",
             "backend shoal_successor"});
    line({"timeout server 1h"});
    if (options_.has_lua) line({"http-request lua.shoal_await_reload if !{ stopping } ", kHasRoom});
    rules_.write_failure_count(kIsReplaced);
    line({"http-request return status 503 default-errorfiles unless ", kIsReplaced});
    line({"use-server grpc if ", kIsGrpc});
    line({"server http unix@", files_.reroute_socket, " send-proxy-v2 no-check no-ssl ", kQuickPurge});
    line(
        {"server grpc unix@", files_.reroute_socket, " send-proxy-v2 no-check no-ssl proto h2 weight 0 ", kQuickPurge});

    section({"backend shoal_unrouted"});
    line({"http-request return status 404 ",
          has_page("404") ? "default-errorfiles"
                          : R"(content-type text/plain string "No route for this host and path.\n")"
                            " hdr Cache-Control no-cache"});
    if (!takes_all_challenges()) return;
    section({"backend shoal_challenges"});
    line({"http-request return status 404 unless METH_GET { path_reg ^", kChallengePath, "[A-Za-z0-9_-]+$ }"});
    line({"server shoal unix@", files_.challenge_socket, " maxconn 4 no-check no-ssl"});
  }

  void write_backend(const std::string& name) {
    const std::string own = lines_of_backend(lines_, name);
    section({"backend ", name, " from ", service_defaults(options_.is_for_editing || !own.empty())});
    const std::string all = std::string(lines_for(lines_, "defaults")).append("\n").append(own);
    write_delivery_limit(own);
    user_lines(own);
    if (!has_own_persistence(lines_, name)) {
      rules_.write_cookie(name, has_keyword(all, "dynamic-cookie-key"));
    } else if (mentions(all, "cookie")) {
      // Shoal-Cookie carries a copy of the cookies when a request is forwarded to the new HAProxy process after a
      // reload. The copy can double the size of the headers, so it is made only if they fill less than half of
      // tune.bufsize.
      line({"http-request set-header Shoal-Cookie %[req.fhdr(Cookie)] if ", kGoesToNext,
            " { req.fhdr_cnt(Cookie) eq 1 } { req.hdrs,length lt 30000 }"});
      line({"ignore-persist if ", haproxy::kIsStale});
    }
    line({"use-server next if ", kGoesToNext});
    line({"server next unix@", files_.hand_over_socket, " ", haproxy::kHandOverId,
          " send-proxy-v2 weight 0 non-stick maxconn 1000 no-check no-ssl"});
    line({"# shoal: servers"});
  }

  const ConfigOptions& options_;
  const Files& files_ = options_.files;
  const Lines& lines_;
  // A conflicting line in any of these three places disables kLastTryRule for all backends. "sections" is included
  // because it may define frontends, which can send requests to any backend.
  const bool allows_last_try_ = options_.has_lua && !excludes_last_try(lines_for(lines_, "defaults")) &&
                                !excludes_last_try(lines_for(lines_, "frontend")) &&
                                !excludes_last_try(lines_for(lines_, "sections"));
  // With a copy of the scripts for each thread, requests do not wait for HAProxy's one lock on Lua. But HAProxy 2.6
  // cannot run both kinds of script for one request, so ours must be shared if the user's are, or may be after editing.
  const bool shares_lua_ = options_.is_for_editing || has_keyword(lines_for(lines_, "global"), "lua-load");
  const MemoryBudget budget_ = memory_budget(options_, lines_);
  const ConnectionLimits connections_ = connection_limits(options_, lines_);
  RouteRules rules_{
      options_,
      *this,
      {.stick_counters = global_value(lines_, "tune.stick-counters").empty(),
       .buffers = global_value(lines_, "tune.bufsize").empty() && global_value(lines_, "tune.maxrewrite").empty(),
       .script_per_thread = !shares_lua_,
       .rate_counter = free_sticky_counter(true)}};
};

}  // namespace

Files::Files(const std::string& directory)
    : config(directory + "/haproxy.cfg"),
      config_template(directory + "/haproxy.cfg.template"),
      good_lines(directory + "/lines.json"),
      failed_lines(directory + "/lines.failed"),
      served_backends(directory + "/lines.served"),
      hold_script(directory + "/hold.lua"),
      challenge_script(directory + "/challenge.lua"),
      routes_script(directory + "/routes.lua"),
      route_map(directory + "/routes.map"),
      logins_map(directory + "/logins.map"),
      https_map(directory + "/https.map"),
      crt_list(directory + "/crt.list"),
      ticket_keys(directory + "/ticket.keys"),
      default_list(directory + "/default.list"),
      copies(directory + "/loaded"),
      local_ca(directory + "/ca"),
      local_certificates(local_ca + "/certificates"),
      admin_socket(directory + "/admin.sock"),
      hand_over_socket(directory + "/handover.sock"),
      reroute_socket(directory + "/reroute.sock"),
      challenge_socket(directory + "/acme.sock"),
      auth_socket(directory + "/auth.sock"),
      password_socket(directory + "/login.sock"),
      detour_socket(directory + "/detour.sock"),
      tables_socket(directory + "/tables.sock"),
      lock(directory + "/lock"),
      closed_mark(directory + "/gossip-closed"),
      start_mark(directory + "/catching-up"),
      peers(directory + "/peers"),
      https_sources(directory + "/https-sources") {
  const auto add_page = [&](std::string_view name) {
    pages.emplace(name, std::string(directory).append("/page-").append(name).append(".html"));
  };
  std::for_each(kErrorPageNames.begin(), kErrorPageNames.end(), add_page);
  add_page(kMaintenancePageName);
}

std::map<std::string, std::string> side_files(const ConfigOptions& options) {
  std::map<std::string, std::string> out = {{options.files.logins_map, logins_map_text(options.inputs.auth)}};
  for (const auto& [name, path] : options.files.pages) {
    const auto page = options.inputs.pages.find(name);
    const bool is_given = page != options.inputs.pages.end();
    if (name == kMaintenancePageName) out[path] = maintenance_format(is_given ? std::string_view(page->second) : "");
    if (name != kMaintenancePageName && is_given) out[path] = page->second;
  }
  return out;
}

MemoryBudget memory_budget(const ConfigOptions& options, const Lines& lines) {
  MemoryBudget budget{options.is_for_editing ? 0 : options.memory_bytes, own_buffer_bytes(options)};
  if (const auto bytes = route::bytes_of(global_value(lines, "tune.bufsize")); bytes > 0U) budget.buffer_bytes = *bytes;
  return budget;
}

ConnectionLimits connection_limits(const ConfigOptions& options, const Lines& lines) {
  // A copy for editing may run on another host, or get a `maxconn` of its own.
  if (options.is_for_editing) return {};
  const std::string_view own = global_value(lines, "maxconn");
  if (!own.empty()) return ConnectionLimits::within(haproxy::number_or_zero(own));
  const bool sets_open_files = has_keyword(lines_for(lines, "global"), "fd-hard-limit ulimit-n");
  return sets_open_files ? ConnectionLimits() : ConnectionLimits::for_open_files(options.open_files);
}

bool has_own_persistence(const Lines& lines, std::string_view backend) {
  constexpr std::string_view kKeywords = "cookie stick ignore-persist force-persist";
  return has_keyword(lines_for(lines, "defaults"), kKeywords) ||
         has_keyword(lines_of_backend(lines, backend), kKeywords);
}

std::string_view challenge_script_text() { return kChallengeScript; }

std::string to_json(const Lines& lines) {
  std::string out;
  JsonWriter json(out);
  json.begin_object();
  for (const auto& [place, text] : lines) json.text(place, text);
  json.end_object();
  return out + "\n";
}

std::optional<Lines> lines_from_json(std::string_view text) {
  Lines lines;
  JsonReader json(text);
  json.object([&](std::string_view place) { json.text(lines[std::string(place)]); });
  return json.at_end() ? std::optional(lines) : std::nullopt;
}

std::set<std::string, std::less<>> own_sections(const Lines& lines, std::string_view kind) {
  std::set<std::string, std::less<>> names;
  for (std::string_view rest = lines_for(lines, "sections"); !rest.empty();) {
    std::string_view line = take_until(rest, '\n');
    if (take_word(line) == kind) names.emplace(take_word(line, " \t\r\"'#"));
  }
  return names;
}

std::string config_template(const ConfigOptions& options, const Lines& lines, const Backends& backends) {
  return ConfigText(options, has_own_peers(lines) ? lines : with_lasting_tables(lines)).write(backends);
}

}  // namespace shoal::proxy
