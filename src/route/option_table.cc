#include "route/option_table.h"

#include "route/answers.h"
#include "route/option_values.h"

namespace shoal::route {
namespace {

using Form = OptionSpec::Form;

// These set txn.shoal_origin to the request's origin if the list has it, or else to * if the list has that. The list
// comes first in the pattern's subject, because only the client's text can contain a "|".
constexpr std::string_view kCorsRules =
    "http-request set-var(txn.shoal_cors) @value,url_dec if @has\n"
    "http-request set-var(txn.shoal_origin) str(*) if { var(txn.shoal_cors) -m beg * }\n"
    "http-request set-var(txn.shoal_origin) var(txn.shoal_asker) if { var(txn.shoal_cors) -m found }"
    " { req.fhdr(origin),set-var(txn.shoal_asker) -m found }"
    " { 'var(txn.shoal_cors),concat(|,txn.shoal_asker),"
    R"re(regsub("^([^|]*,)?([^,|]+)(,[^|]*)?[|]\2$",listed)' -m str listed })re"
    "\nhttp-request return status 204 hdr Access-Control-Max-Age 600"
    " hdr Access-Control-Allow-Methods %[req.fhdr(access-control-request-method)]"
    " hdr Access-Control-Allow-Headers %[req.fhdr(access-control-request-headers)]"
    " if { var(txn.shoal_origin) -m found } METH_OPTIONS { req.fhdr(access-control-request-method) -m found }";

// The rules of `allow`, `auth`, `rate_limit`, `plain_http`, `sticky` and `compress` depend on the proxy's settings, so
// files in src/proxy write them. A row's place in this table still says when its check runs.
constexpr OptionSpec kRouteOptions[] = {
    {.name = kStripPrefix,
     .parse = &parse_boolean,
     .form = Form::kBoolean,
     .rules = {.backend = "# txn.shoal_route is the backend, followed by the prefix to strip.\n"
                          "http-request set-header X-Forwarded-Prefix %[var(txn.shoal_route),regsub(^[^/]*,)]"
                          " if { var(txn.shoal_route) -m sub / }\n"
                          R"(http-request set-path "%[var(txn.shoal_route),concat(|,txn.shoal_path),)"
                          R"(regsub('^[^/]*([^|]*)[|]\\1/?',/)]" if { var(txn.shoal_route) -m sub / })"},
     .tasks_must_agree = true},

    // With strip_prefix, this is the part of the route's path to strip, followed by a slash.
    {.name = kStripOnly, .parse = &parse_stripped_path, .is_internal = true},
    {.name = kOwnStrip, .parse = &parse_boolean, .form = Form::kBoolean, .is_internal = true},

    // claims.cc turns these options into routes of their own.
    {.name = kMatch, .parse = &parse_match},
    {.name = kMatchHeader, .parse = &parse_header_condition, .form = Form::kSequence},
    {.name = kRedirectFrom, .parse = &parse_redirect_host, .form = Form::kSet},
    {.name = kRedirectStatus, .parse = &parse_redirect_status},

    {.name = kPlainHttp, .parse = &parse_boolean, .form = Form::kBoolean},
    {.name = kRedirectTo, .parse = &parse_redirect_host, .is_internal = true},
    {.name = kAllow, .parse = &parse_range, .form = Form::kSet, .stricter = &common_ranges, .protects = true},
    {.name = kCors, .parse = &parse_origin, .form = Form::kSet, .rules = {.check = kCorsRules}, .is_of_service = true},
    {.name = kRateLimit, .parse = &parse_rate, .is_of_service = true},
    {.name = kAddSlash,
     .parse = &parse_boolean,
     .form = Form::kBoolean,
     .rules = {.check = "http-request redirect code 308 location %[path]/%[pathq,regsub(^[^?]*,)] if @has"
                        " { @value,url_dec,strcmp(txn.shoal_path) eq 0 }"}},
    {.name = kMaintenance, .parse = &parse_message, .for_haproxy = &message_as_html, .is_internal = true},
    {.name = kMaxBody,
     .parse = &parse_size,
     .stricter = &smaller_size,
     .for_haproxy = &size_in_bytes,
     .rules = {.check = "http-request set-var(txn.shoal_max_body) @value if @has\n"
                        "http-request deny deny_status 413"
                        " if { req.hdr(content-length),sub(txn.shoal_max_body) gt 0 }"},
     .is_of_service = true},
    {.name = kAuth,
     .parse = &parse_auth_name,
     .form = Form::kSet,
     .stricter = &all_of_both,
     .for_haproxy = &names_between_colons,
     .protects = true},

    // proxy_map.cc sends the requests of a route with one of these options to a backend that answers them.
    {.name = kRedirect, .parse = &parse_redirect},
    {.name = kRespond, .parse = &parse_response, .takes_lines = true},

    {.name = kRequestHeader,
     .parse = &parse_header_change,
     .form = Form::kSequence,
     .rules = {.change = "http-request lua.shoal_request_headers if @has !{ var(txn.shoal_request_header) -m found }"},
     .is_of_service = true},
    {.name = kResponseHeader,
     .parse = &parse_header_change,
     .form = Form::kSequence,
     .rules = {.change = "http-request set-var(txn.shoal_changes_response) bool(true) if @has"
                         " !{ var(txn.shoal_response_header) -m found }"},
     .is_of_service = true},
    {.name = kTimeout,
     .parse = &parse_timeout,
     .for_haproxy = &timeout_in_milliseconds,
     .rules = {.connection = "http-request set-timeout server @value if @has\n"
                             "http-request set-timeout tunnel @value if @has { @value -m int gt 3600000 }"},
     .is_of_service = true},
    {.name = kSticky, .parse = &parse_boolean, .form = Form::kBoolean, .stricter = &all_of_both, .is_of_service = true},
    {.name = kCompress,
     .parse = &parse_boolean,
     .form = Form::kBoolean,
     // These give the worker its own ETag back, which proxy/detours.cc has marked in a compressed response.
     .rules = {.change = R"(http-request replace-value If-Match '^W/(".*)-shoal"$' '\1"' if @has)"
                         "\n"
                         R"(http-request replace-value If-None-Match '^W/(".*)-shoal"$' '\1"' if @has)"
                         R"( { req.fhdr(if-none-match),set-var(txn.shoal_etags) -m found })"},
     .is_of_service = true},
};

}  // namespace

OptionTable option_table() { return kRouteOptions; }

const OptionSpec* find_option(std::string_view name) {
  for (const OptionSpec& option : kRouteOptions) {
    if (option.name == name) return &option;
  }
  return nullptr;
}

}  // namespace shoal::route
