#include "proxy/detours.h"

#include <string_view>

#include "haproxy/advice/request_rules.h"
#include "proxy/route_rules.h"

namespace shoal::proxy {
namespace {

// Event streams are missing from this list on purpose: HAProxy 2.6 holds back the end of a compressed event.
constexpr std::string_view kCompressedTypes =
    "text/html text/plain text/css text/csv text/javascript text/markdown text/xml application/javascript "
    "application/json application/ld+json application/manifest+json application/problem+json application/wasm "
    "application/xml application/atom+xml application/rss+xml application/xhtml+xml image/svg+xml font/otf font/ttf";

constexpr std::string_view kMeterFilter = "filter lua.shoal_meter";
// HAProxy accepts bytes above 127 in a URL only over HTTP/2.
constexpr std::string_view kHasOddUrl = "{ url -m reg [^!-~] }";

/// Writes the server through which a request enters HAProxy again at shoal_detour. Timeouts and retries are left to the
/// route's own backend.
void write_way_back(const ConfigOptions& options, ConfigLines& out) {
  out.lines({"timeout server 24d", "retries 0", ".if !version_atleast(3.4)", haproxy::kUploadGuard, ".endif"});
  out.line({"http-request set-header Shoal-Route %[", kShortOptions, "]%[stopping,iif(&old,&new)]&via=%[be_name]"});
  out.line({"server http unix@", options.files.detour_socket, " send-proxy-v2 no-check no-ssl ", kQuickPurge});
}

}  // namespace

void write_detour_switches(bool has_memory_budget, const ConnectionLimits& connections, ConfigLines& out) {
  constexpr std::string_view kIsLimited = "{ var(txn.shoal_max_body) -m found }";
  // In HTTP/2, no header says whether a request without a length has a body. A gRPC stream has no sensible total size,
  // and would stall in the filter of HAProxy 3.2 and 3.4.
  out.line({"use_backend shoal_metered if ", kIsLimited, " { req.hdr(transfer-encoding) -m found } || ", kIsLimited,
            " { fc_http_major ge 2 } !{ method GET HEAD OPTIONS } !{ req.hdr(content-length) -m found } !", kIsGrpc});
  // Each request on a detour counts twice against maxconn, so those that stay open for long do not take it.
  // Compression is optional, so it gets only a part of the inner connections, and of the room (memory/admission.h).
  out.line({"use_backend shoal_compressed if ", has_option(route::kCompress),
            " { req.hdr(accept-encoding) -m sub gzip }",
            " !{ req.hdr(upgrade) -m found } !{ req.hdr(accept) -m beg text/event-stream } !", kIsGrpc, " !",
            kHasOddUrl, " !{ stopping } { be_conn(shoal_compressed) lt ",
            std::to_string(connections.inner == 0 ? 1000 : connections.inner / 2), " }",
            has_memory_budget ? " { be_conn(shoal_compressed),mul(8),sub(proc.shoal_room) lt 0 }" : ""});
}

void write_detours(const ConfigOptions& options, const DetourSurroundings& around, ConfigLines& out) {
  // The log of shoal_detour names the request's real backend and server.
  const bool logs_inside = options.has_access_log && !around.has_own_log;

  out.section({"# Applies max_body to the bodies whose length is not known in advance.\n", "backend shoal_metered"});
  if (around.shares_lua) {
    // HAProxy fixed several races between threads in Lua filters in March 2024, during the development of 3.0.
    out.lines({".if version_atleast(3.0)", kMeterFilter, ".endif"});
  } else {
    out.line({kMeterFilter});
  }
  out.line({"http-request return status 411 unless { var(txn.shoal_is_metered) -m found }"});
  out.line({"http-error status 400 ",
            options.inputs.pages.contains("413")
                ? R"(content-type "text/html; charset=utf-8" file )" + options.files.pages.at("413")
                : R"(content-type text/plain string "The request's body is too large or malformed.\n")"});
  out.line({"http-after-response set-status 413 if { var(txn.shoal_is_too_large) -m found }"});
  write_way_back(options, out);
  out.line({"use-server h2 if ", kHasOddUrl});
  out.line({"server h2 unix@", options.files.detour_socket, " send-proxy-v2 no-check no-ssl proto h2 weight 0 ",
            kQuickPurge});

  out.section({"backend shoal_compressed"});
  out.line({"compression algo gzip"});
  out.line({"compression type ", kCompressedTypes});
  if (logs_inside) out.line({"http-request set-log-level silent"});
  out.line({"http-after-response del-header Content-Encoding if { res.hdr(content-encoding) -m str shoal-none }"});
  // HAProxy weakens the ETag of what it compresses, and a weak tag fails every If-Match. The suffix tells such a tag
  // from one that the worker has made weak, so that the rules of `compress` in route/option_table.cc can restore it.
  out.line({R"re(http-after-response replace-header ETag '^(".*)"$' 'W/\1-shoal"')re",
            R"( if { res.comp } || { status 304 } { var(txn.shoal_etags) -m sub -- '-shoal"' })"});
  write_way_back(options, out);

  out.section({"frontend shoal_detour"});
  out.line({"bind unix@", options.files.detour_socket, " mode 600 accept-proxy"});
  if (logs_inside) out.block(kAccessLogLines);
  out.lines({"http-request set-var(txn.shoal_options) req.fhdr(Shoal-Route)", "http-request del-header Shoal-Route",
             "http-request set-var(txn.shoal_route) var(txn.shoal_options),field(2,&)",
             "http-request set-var(txn.shoal_path) path",
             "http-request set-var(txn.shoal_is_late) bool(true) if { var(txn.shoal_options) -m sub &old&via= }",
             "acl shoal_is_compressed var(txn.shoal_options) -m end &via=shoal_compressed"});
  if (logs_inside) out.line({"http-request set-log-level silent unless shoal_is_compressed"});
  out.lines({"# HAProxy compresses no response that has a Content-Encoding. Small and streamed ones get a dummy value.",
             "acl shoal_is_small res.hdr(content-length),add(0) lt 512",
             "acl shoal_may_stream res.hdr(content-type) -m beg text/plain application/jsonl application/json-seq",
             "acl shoal_is_unencoded res.hdr_cnt(content-encoding) eq 0"});
  out.line({"http-after-response set-header Content-Encoding shoal-none if shoal_is_compressed shoal_is_unencoded ",
            "shoal_is_small || shoal_is_compressed shoal_is_unencoded shoal_may_stream ",
            "!{ res.hdr(content-length) -m found }"});
  out.lines({"use_backend %[var(txn.shoal_route),field(1,/)]", "default_backend shoal_closed"});
}

}  // namespace shoal::proxy
