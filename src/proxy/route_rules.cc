#include "proxy/route_rules.h"

#include <algorithm>
#include <array>

#include "base/hash.h"
#include "haproxy/advice/shipped_rules.h"
#include "haproxy/cookie_key.h"
#include "haproxy/runtime/failure_table.h"
#include "proxy/answer_rules.h"
#include "proxy/auth_rules.h"
#include "proxy/error_pages.h"
#include "proxy/forwarded_headers.h"
#include "proxy/own_lines.h"
#include "route/route_map.h"

namespace shoal::proxy {
namespace {

void replace_each(std::string& text, std::string_view mark, std::string_view replacement) {
  for (std::size_t at = text.find(mark); at != std::string::npos; at = text.find(mark, at + replacement.size())) {
    text.replace(at, mark.size(), replacement);
  }
}

/// A stick table counts over one period, so each unit of the option rate_limit has a table of its own.
struct RatePeriod {
  std::string_view unit;
  std::string_view seconds;
};
constexpr std::array<RatePeriod, 2> kRatePeriods = {{{"s", "1"}, {"m", "60"}}};

}  // namespace

std::string has_option(std::string_view name) {
  return "{ var(txn.shoal_options) -m sub &" + std::string(name) + "= }";
}

std::string option_value(std::string_view name) {
  return "var(txn.shoal_options),regsub(^.*&" + std::string(name) + "=,),field(1,&)";
}

void RouteRules::write_rules_of(std::string_view option, std::string_view rules) {
  std::string text(rules);
  replace_each(text, "@has", has_option(option));
  replace_each(text, "@value", option_value(option));
  out_.block(text);
}

void RouteRules::write_request_rules(bool may_divert) {
  if (!options_.has_lua) return;
  constexpr std::string_view kSkipPlain = "http-request allow unless { var(txn.shoal_route) -m beg & }";
  out_.lines({"# The remaining http-request rules are for routes with options.", kSkipPlain,
              "http-request lua.shoal_choose_route if { var(txn.shoal_route) -m beg &? }", kSkipPlain,
              "http-request set-var(txn.shoal_options) var(txn.shoal_route)",
              "http-request set-var(txn.shoal_route) var(txn.shoal_options),field(2,&)",
              "http-request deny deny_status 503 if { var(txn.shoal_route) -m beg ? }"});
  // The user's `use_backend` lines may serve a request here that we would pass to the next process. If there are any,
  // the checks run first.
  if (!may_divert) {
    write_passing_on();
    // This names the options that need none of the remaining rules, so that a new option cannot be skipped by mistake.
    out_.line({"http-request allow if { var(txn.shoal_options) -m reg '^&[^&]*(&(", route::kTimeout, "|",
               route::kSticky, ")=[^&]*)*&$' }"});
  }
  out_.line({"http-request set-var-fmt(txn.shoal_options) %[var(txn.shoal_options)]guard=%[var(txn.shoal_route),",
             "field(1,/),", guard_lookup(), "]& if { var(txn.shoal_options) -m end &guarded=1& }"});
  write_path_check();
  out_.line({"acl shoal_needs_address var(txn.shoal_options) -m sub &", route::kAllow, "= &", route::kRateLimit, "="});
  write_client_search(
      options_.trusted,
      " if shoal_needs_address" + (options_.inputs.auth.empty() ? "" : " || " + has_option(route::kAuth)), out_);
  for (const route::OptionSpec& option : route::option_table()) write_check(option);
  if (may_divert) write_passing_on();
  write_header_edits();
  for (const route::OptionSpec& option : route::option_table()) write_rules_of(option.name, option.rules.change);
}

/// Looks up the header options in the form that HAProxy 3.4 can apply by itself, and applies those of the request.
void RouteRules::write_header_edits() {
  if (!has_own_reserve_) return;
  const auto look_up = [this](std::string_view option, std::string_view unless) {
    out_.line({"http-request set-var(txn.shoal_", option, ") str(:", option, ":),concat(,txn.shoal_changes,&),map_beg(",
               options_.files.route_map, ") if ", has_option(option), " !", unless, " { var(txn.shoal_options),param(",
               option, ",&),set-var(txn.shoal_changes) -m found }"});
  };
  out_.line({".if version_atleast(3.4)"});
  // Only the script removes the spellings with underscores, and adds an authentication server's cookies.
  look_up(route::kRequestHeader, "{ req.hdr_names -m sub _ }");
  look_up(route::kResponseHeader, "{ var(txn.shoal_changes_response) -m found }");
  write_edit_actions("http-request", route::kRequestHeader);
  out_.line({".endif"});
}

void RouteRules::write_edit_actions(std::string_view stage, std::string_view option) {
  const std::string edits = "var(txn.shoal_" + std::string(option) + ")";
  out_.line({stage, " del-headers-bin ", edits, ",field(1,:),ub64dec if { ", edits, " -m found }"});
  out_.line({stage, " add-headers-bin ", edits, ",field(2,:),ub64dec if { ", edits, " -m found }"});
}

void RouteRules::write_passing_on() {
  out_.line({"# A request that goes to the next process gets its options there."});
  out_.line({"http-request unset-var(txn.shoal_options) if ", kIsReplaced,
             " || !{ var(txn.shoal_route),field(1,/),nbsrv -m found }"});
  out_.line({"http-request allow unless { var(txn.shoal_options) -m found }"});
}

void RouteRules::write_path_check() {
  write_rules_of("path_check",
                 "# Another spelling of a path must not get around the protection of a neighbouring route.\n"
                 "acl shoal_is_odd var(txn.shoal_path,-) -m reg '^[^/]|[^a-z0-9/._~-]|//|/[.]|[.](/|$)'\n"
                 "acl shoal_is_odd var(txn.shoal_options) -m sub &path_check=always\n"
                 "http-request set-var(txn.shoal_path_check) @value if @has shoal_is_odd\n"
                 "http-request lua.shoal_check_path if { var(txn.shoal_path_check) -m found }\n"
                 "http-request deny deny_status 400 if { var(txn.shoal_path_check) -m found }");
}

/// Sets txn.shoal_address to the client's address in 8 or 32 hex digits. Only a header can turn text into an address
/// unchanged: since HAProxy 3.0, the converter `ipmask` takes 2002:a00:1::5 for 10.0.0.1, and ::1 for 0.0.0.1.
void RouteRules::write_address_digits() {
  const bool is_source = options_.trusted.empty();
  if (!is_source) out_.line({"http-request set-header Shoal-Client %[var(txn.shoal_client)] if shoal_needs_address"});
  out_.line({"http-request set-var(txn.shoal_address) ", is_source ? "src" : "req.hdr_ip(Shoal-Client)",
             ",hex,regsub(^00000000000000000000FFFF,) if shoal_needs_address"});
  if (!is_source) out_.line({"http-request del-header Shoal-Client if shoal_needs_address"});
}

/// Only admitted requests are tracked, or a client that keeps trying would never get in again. The first 16 digits of
/// an IPv6 address are its /64.
void RouteRules::write_rate_check() {
  if (rate_counter_.empty()) {
    return write_rules_of(route::kRateLimit,
                          "# No stick counter is left for rate_limit.\nhttp-request deny deny_status 503 if @has");
  }
  write_rules_of(route::kRateLimit,
                 "http-request set-var-fmt(txn.shoal_rate) %[@value]/%[var(txn.shoal_address),bytes(0,16)] if @has");
  const std::string page = options_.inputs.pages.contains("429")
                               ? R"("text/html; charset=utf-8" file )" + options_.files.pages.at("429")
                               : R"(text/plain string "Too many requests. Try again later.\n")";
  constexpr std::string_view kKey = "var(txn.shoal_rate),field(3,/,2)";
  for (const auto& [unit, seconds] : kRatePeriods) {
    const std::string applies = " if { var(txn.shoal_rate) -m sub /" + std::string(unit) + "/ }";
    out_.line({"http-request deny deny_status 429 content-type ", page, " hdr Retry-After ", seconds,
               " hdr Cache-Control no-store", applies,
               " { var(txn.shoal_rate),field(1,/),set-var(txn.shoal_rate_max) -m found } { ", kKey,
               ",table_http_req_rate(shoal_rate_", unit, "),sub(txn.shoal_rate_max) ge 0 }"});
    out_.line({"http-request track-", rate_counter_, " ", kKey, " table shoal_rate_", unit, applies});
  }
}

void RouteRules::write_check(const route::OptionSpec& option) {
  const std::string_view name = option.name;
  write_rules_of(name, option.rules.check);
  if (name == route::kRedirectTo) write_rules_of(name, "http-request allow if @has");
  if (name == route::kAllow) {
    write_address_digits();
    write_rules_of(name,
                   "http-request set-var-fmt(txn.shoal_range) "
                   ":allow:%[@value]/%[var(txn.shoal_address),length]/%[var(txn.shoal_address)] if @has\n"
                   "http-request deny deny_status 403 if @has !{ var(txn.shoal_range),map_beg(" +
                       options_.files.route_map + ") -m found }");
  }
  if (name == route::kRateLimit) write_rate_check();
  if (name == route::kMaintenance) {
    out_.line({R"(http-request return status 503 content-type "text/html; charset=utf-8" lf-file )",
               options_.files.pages.at(std::string(kMaintenancePageName)),
               " hdr Retry-After 60 hdr Cache-Control no-store if ", has_option(name), " { ", option_value(name),
               ",url_dec,set-var(txn.shoal_message) -m found }"});
  }
  if (name == route::kAuth) {
    write_rules_of(name, "http-request set-var(txn.shoal_auth) @value if @has");
    write_auth_checks(options_, count_failure_, out_);
  }
}

void RouteRules::write_response_rules() {
  if (!options_.has_lua) return;
  out_.line({"http-response lua.shoal_response_headers if { var(txn.shoal_changes_response) -m found }"});
  if (!has_own_reserve_) return;
  out_.line({".if version_atleast(3.4)"});
  write_edit_actions("http-response", route::kResponseHeader);
  out_.line({".endif"});
}

/// Unlike `http-response` rules, these also apply to the proxy's own responses.
void RouteRules::write_cors_headers() {
  if (!options_.has_lua) return;
  out_.lines({"http-after-response allow unless { var(txn.shoal_cors) -m found }",
              "http-after-response del-header Access-Control-Allow-Origin",
              "http-after-response del-header Access-Control-Allow-Credentials",
              "http-after-response add-header Vary Origin",
              "http-after-response allow unless { var(txn.shoal_origin) -m found }",
              "http-after-response add-header Access-Control-Allow-Origin %[var(txn.shoal_origin)]"});
  out_.line({"http-after-response add-header Access-Control-Allow-Credentials true",
             " unless { var(txn.shoal_origin) -m str * }"});
}

void RouteRules::write_switches() {
  if (!options_.has_lua) return;
  write_rules_of(route::kRedirectTo, "use_backend shoal_redirect if @has");
}

/// Returns the converters that turn a backend's name into the hash of its protected routes.
std::string RouteRules::guard_lookup() const {
  return "concat(" + std::string(route::kGuardKeySuffix) + "),map_beg(" + options_.files.route_map + ")";
}

void RouteRules::write_connection_rules() {
  if (!options_.has_lua) return;
  out_.line(
      {"# The backend's protection may have changed while the request waited, or since an old process checked it."});
  out_.line({"http-request deny deny_status 503 if { var(txn.shoal_is_late) -m found }", " { be_name,", guard_lookup(),
             ",set-var(txn.shoal_guard) -m found }", " !{ ", option_value("guard"), ",strcmp(txn.shoal_guard) eq 0 }"});
  for (const route::OptionSpec& option : route::option_table()) write_rules_of(option.name, option.rules.connection);
}

void RouteRules::write_backend_rules() {
  for (const route::OptionSpec& option : route::option_table()) write_rules_of(option.name, option.rules.backend);
}

/// A dynamic cookie's value follows from the server's address and the key, so it is the same on every proxy and after
/// every reload. Each backend has its own cookie, because several may serve one host.
void RouteRules::write_cookie(std::string_view backend, bool has_own_key) {
  if (!options_.has_lua) return;
  constexpr std::uint64_t kNames = 100'000'000;
  const std::string name = std::string(kStickyCookiePrefix) + std::to_string(hash64(as_bytes(backend)) % kNames);
  out_.line({"cookie ", name, " insert nocache httponly dynamic"});
  if (!has_own_key && !options_.cookie_secret.empty()) {
    out_.line({"dynamic-cookie-key ", haproxy::cookie_key(backend, options_.cookie_secret).view()});
  }
  out_.line({"ignore-persist if !", has_option(route::kSticky), " || ", haproxy::kIsStale});
}

void RouteRules::write_failure_count(std::string_view unless) {
  if (!count_failure_.empty()) out_.line({count_failure_, " unless ", unless});
}

void RouteRules::write_sections(const MemoryBudget& budget, bool has_local_peers) {
  static_assert(route::kClosedBackend == haproxy::kFailureTable && kCountFailure.ends_with(haproxy::kFailureTable));
  out_.section({"backend ", route::kClosedBackend});
  out_.line({"stick-table type string len 64 size 2k store http_req_cnt   # Counts failures by backend."});
  out_.line({"http-request deny deny_status 503"});
  for (const auto& [unit, seconds] : kRatePeriods) {
    out_.section({"backend shoal_rate_", unit});
    out_.line({"stick-table type string len 40 size ", std::to_string(budget.rate_entries()), " expire ", seconds,
               "s store http_req_rate(", seconds, "s)", has_local_peers ? " peers " + std::string(kLocalPeers) : ""});
  }
  if (!options_.has_lua) return;
  write_redirect_backend();
  write_answer_backend(out_);
  write_auth_sections(options_, has_script_per_thread_, out_);
}

void RouteRules::write_redirect_backend() {
  out_.section({"backend shoal_redirect"});
  out_.lines(
      {"http-request set-var(txn.shoal_scheme) str(http)",
       "http-request set-var(txn.shoal_scheme) str(https) if { req.hdr(x-forwarded-proto) -i https }",
       "http-request set-var(txn.shoal_port) req.fhdr(host),regsub(^.*:,:) if { req.fhdr(host) -m reg :[0-9]+$ }"});
  const std::string location =
      " location %[var(txn.shoal_scheme)]://%[" + option_value(route::kRedirectTo) + "]%[var(txn.shoal_port)]%[pathq]";
  for (const std::string_view status : {"301", "302", "303", "307"}) {
    out_.line({"http-request redirect code ", status, location, " if { var(txn.shoal_options) -m sub &",
               route::kRedirectStatus, "=", status, " }"});
  }
  out_.line({"http-request redirect code 308", location});
}

}  // namespace shoal::proxy
