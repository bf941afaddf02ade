#include "proxy/forwarded_headers.h"

#include <string>
#include <string_view>

namespace shoal::proxy {
namespace {

// A client's address is sought behind at most this many trusted proxies.
constexpr int kTrustedHopsMax = 4;

// Common frameworks take the client's address, scheme, host or path from these headers. A dot stands for any separator,
// because CGI and its heirs cannot tell them apart. packaging/haproxy.cfg removes the same headers.
constexpr std::string_view kClaimHeaders =
    "forwarded(.for)?|x.forwarded|x.real.ip|(x.|true.|x.cluster.)?client.ip|x.(url.)?scheme|front.end.https|"
    "x.(original|rewrite).url|x.(original.)?host|x.original.forwarded.for";
// A CDN sets these, so only a trusted balancer may send them.
constexpr std::string_view kOnlyOfBalancer = "x.forwarded.*|cf.connecting.ip|fastly.client.ip";
// A balancer's other X-Forwarded headers are kept, because it may name the user or a client certificate there.
constexpr std::string_view kReplacedOfBalancer =
    "x-forwarded-(for|host|port|prefix|proto|protocol|scheme|server|ssl|uri)|x([^-]forwarded|-forwarded[^-]).*";

void write_removal(std::string_view forwarded_names, std::string_view condition, ConfigLines& out) {
  out.line({"http-request del-header '^(", forwarded_names, "|", kClaimHeaders, ")$' -m reg", condition});
}

}  // namespace

std::string acl_pattern(const Cidr& range) {
  constexpr int kMappedPrefixBits = 96;
  const int bits = range.bits + (range.addr.raw().size() == 4 ? kMappedPrefixBits : 0);
  return std::string(range.addr.is_v4() ? "::ffff:" : "").append(to_text(range.addr).view()) + "/" +
         std::to_string(bits);
}

/// txn.shoal_way collects the end of X-Forwarded-For, from right to left, for as long as it begins with a balancer.
void write_client_search(const std::vector<Cidr>& trusted, std::string_view condition, ConfigLines& out) {
  if (trusted.empty()) return out.line({"http-request set-var(txn.shoal_client) src,concat()", condition});
  constexpr std::string_view kFirst = R"('var(txn.shoal_way),field(1,",")')";
  for (const Cidr& range : trusted) out.line({"acl shoal_is_balancer ", kFirst, " -m ip ", acl_pattern(range)});
  out.line({"http-request set-var(txn.shoal_way) src,concat()", condition});
  for (int hop = 1; hop <= kTrustedHopsMax; ++hop) {
    // Some load balancers write the client's port after its address.
    out.line({"http-request set-var(txn.shoal_way) 'req.hdr(X-Forwarded-For,-", std::to_string(hop + 1),
              R"re(),regsub("^([0-9.]+):[0-9]+$|^[[](.*)[]](:[0-9]+)?$",\1\2),concat(", ",txn.shoal_way)')re",
              " if shoal_is_balancer"});
  }
  out.line({"http-request unset-var(txn.shoal_way) if shoal_is_balancer !{ req.hdr_cnt(X-Forwarded-For) 2:",
            std::to_string(kTrustedHopsMax + 1), " }"});
  // HAProxy would take "10.0.0.1x" for an address, so the expression checks the letters.
  out.line({"http-request set-var(txn.shoal_client) ", kFirst, " if { ", kFirst, " -m ip ::/0 } { ", kFirst,
            " -m reg '^([0-9.]+|[0-9a-fA-F]*:[0-9a-fA-F:.]+)$' }"});
}

void ForwardedHeaders::write_session_rules(ConfigLines& out) const {
  if (has_fixed_source_) out.line({"tcp-request session set-var(sess.shoal_ip) src,concat()"});
  if (options_.expects_proxy_protocol) out.line({"tcp-request session set-var(sess.shoal_peer) fc_src,concat()"});
  out.lines({"tcp-request session set-var(sess.shoal_proto) ssl_fc,iif(https,http)",
             "tcp-request session set-var(sess.shoal_port) ssl_fc,iif(443,80)"});
}

void ForwardedHeaders::write_request_rules(ConfigLines& out) const {
  const bool is_direct = options_.trusted.empty();
  // One search in all names is cheaper than one in each.
  write_removal(kOnlyOfBalancer,
                is_direct
                    ? " if { req.hdr_names -i -m reg forwarded|real|client|scheme|front|original|rewrite|x.host|cf.c }"
                    : " if !shoal_trusted",
                out);
  out.line({"# A worker that is itself a proxy would drop the headers that Connection names."});
  out.line({"http-request del-header Connection if { req.fhdr(Connection) -i -m sub forwarded real }"});
  if (is_direct) {
    out.line({"http-request add-header X-Real-IP ", source()});
    out.line({"http-request add-header X-Forwarded-For ", source()});
    out.lines({"http-request add-header X-Forwarded-Proto %[var(sess.shoal_proto)]",
               "http-request add-header X-Forwarded-Port %[var(sess.shoal_port)]"});
  } else {
    write_balancer_rules(out);
  }
  out.line({"http-request add-header X-Forwarded-Host %[var(txn.shoal_authority)]"});
  out.line({"# The port that the client has named, which differs from the listener's behind a port mapping."});
  out.line({"http-request set-header X-Forwarded-Port %[var(txn.shoal_authority),field(-1,:)]",
            " if { var(txn.shoal_authority) -m sub : } { var(txn.shoal_authority) -m reg :[0-9]+$ }"});
  out.line({"http-request add-header X-Request-ID %[uuid] unless { req.fhdr(X-Request-ID) -m found }"});
}

void ForwardedHeaders::write_balancer_rules(ConfigLines& out) const {
  out.line({"# To HAProxy, a client's quotation mark would hide the commas before the addresses that follow."});
  out.line({R"(http-request replace-header X-Forwarded-For '.*"(.*)' '\1')"});
  if (options_.expects_proxy_protocol) {
    out.line({"# A PROXY header can name a client whose address is trusted too."});
    out.line({"http-request add-header X-Forwarded-For ", source(), " if shoal_trusted",
              " !{ req.fhdr(X-Forwarded-For) -m found } !{ src,concat(),strcmp(sess.shoal_peer) eq 0 }"});
  }
  out.line({"http-request add-header X-Forwarded-For ", source()});
  write_client_search(options_.trusted, "", out);
  constexpr std::string_view kNamesNoClient = " unless { var(txn.shoal_client) -m found }";
  out.line({"http-request set-var-fmt(txn.shoal_way) ", source(), kNamesNoClient});
  out.line({"http-request set-var(txn.shoal_client) var(txn.shoal_way)", kNamesNoClient});
  // Traefik writes ws or wss for a WebSocket.
  out.line({"http-request set-var(txn.shoal_proto) ",
            R"('req.fhdr(X-Forwarded-Proto,-1),word(-1,", "),lower,regsub(^ws,http)')"});
  out.line({"http-request set-var(txn.shoal_proto) var(sess.shoal_proto) unless ",
            "{ var(txn.shoal_proto) -m str http https }"});
  write_removal(kReplacedOfBalancer, "", out);
  out.lines({"http-request add-header X-Real-IP %[var(txn.shoal_client)]",
             "http-request add-header X-Forwarded-For %[var(txn.shoal_way)]",
             "http-request add-header X-Forwarded-Proto %[var(txn.shoal_proto)]",
             "http-request add-header X-Forwarded-Port %[var(txn.shoal_proto),regsub(https,443),regsub(http,80)]",
             "http-request unset-var(txn.shoal_client)", "http-request unset-var(txn.shoal_way)"});
}

}  // namespace shoal::proxy
