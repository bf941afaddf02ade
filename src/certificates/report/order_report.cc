#include "certificates/report/order_report.h"

#include <algorithm>

#include "base/utc.h"
#include "certificates/acme/lego.h"
#include "route/route.h"

namespace shoal::certificates {
namespace {

// If a requested renewal of a good certificate fails, `shoal certificates` shows the error for this long.
constexpr Duration kNeedlessFailureShown = 1h;

}  // namespace

const std::pair<const std::string, OrderReport::Name>* OrderReport::entry_for(const std::string& host) const {
  const auto own = names.find(host);
  if (own != names.end() && own->second.order_at_ms != kNeverMs) return &*own;
  const auto wildcard = names.find(route::wildcard_of(host));
  return wildcard == names.end() ? nullptr : &*wildcard;
}

std::size_t OrderReport::failing() const {
  return static_cast<std::size_t>(std::count_if(names.begin(), names.end(), [](const auto& one) {
    return one.second.needs_order && !one.second.failure.text.empty();
  }));
}

OrderReport report_orders(std::int64_t now_ms, const OrderPlanner& planner, const Holdings& holdings,
                          const OrderBook& book) {
  OrderReport out;
  std::vector<std::string> waiting;
  for (const std::string& name : holdings.wanted) {
    OrderReport::Name& order = out.names[name];
    const OrderBook::Attempt& attempt = book.attempt_of(name);
    order.needs_order = planner.needs_order(now_ms, holdings, book, name);
    order.is_requested = planner.is_requested(name);
    order.order_at_ms = planner.order_at_ms(now_ms, holdings, book, name);
    order.was_due_on_arrival = order.needs_order && planner.stale_wait_ends_ms(now_ms, name) != 0;
    order.awaits_unfinished =
        attempt.count > 0 && attempt.failure.text.empty() && order.order_at_ms == attempt.retry_at_ms;
    if (order.needs_order || attempt.at_ms > now_ms - to_ms(kNeedlessFailureShown)) order.failure = attempt.failure;
    if (order.needs_order && !planner.general_failure().text.empty()) order.failure = planner.general_failure();
    if (order.needs_order && holdings.find(name) == nullptr) waiting.push_back(name);
  }
  out.crowded = crowded_domains(now_ms, book, waiting);
  return out;
}

std::string fix_for(Cause cause, const config::Config& config) {
  const config::Acme& settings = config.acme;
  const std::string whole_output = "lego's output in " + settings.dir + "/last-failure.log";
  const std::uint16_t port = config.proxy.http.value_or(Endpoint{{}, 80}).port;
  switch (cause) {
    case Cause::kOther: break;
    case Cause::kLego: return "install lego 4.9 or newer in the proxy's PATH";
    case Cause::kStorage: return "make room in acme.dir, and let the proxy's user read and write there";
    case Cause::kUnreachable: return "check acme.server, and that this machine can resolve and reach it";
    case Cause::kServerUntrusted:
      return settings.ca_file.empty() ? "install ca-certificates, or name the CA of acme.server in acme.ca_file"
                                      : "check that acme.ca_file holds the CA of acme.server, and this machine's clock";
    case Cause::kNoDirectory: return "set acme.server to the URL of the authority's ACME directory";
    case Cause::kServerError: return "wait until the authority works again";
    case Cause::kAccount: return "ask the authority why it does not accept the account";
    case Cause::kContact: return "set acme.email to a real address";
    case Cause::kBinding:
      return settings.eab_kid.empty()
                 ? "get a binding from the authority, and set acme.eab_kid and acme.eab_hmac"
                 : "check acme.eab_kid and acme.eab_hmac, or get new ones if they were used before";
    case Cause::kDnsUnknown:
      return "correct acme.dns if `lego dnshelp` does not list it; otherwise install lego from its release page, "
             "because Debian's build lacks some providers";
    case Cause::kDnsSetup:
      return "restart the proxy with the variables that `lego dnshelp -c " + settings.dns + "` lists";
    case Cause::kRateLimit:
      return "wait until the authority's limit ends, or order fewer certificates with acme.wildcards";
    case Cause::kNameRejected:
      return "use a name that the authority accepts, or put your own certificate into proxy.certificates";
    case Cause::kDnsProvider:
      return "check that the DNS provider's credentials may change this zone, and read " + whole_output;
    case Cause::kDnsPropagation:
      return "name DNS servers that show the public zone in acme.dns_resolvers, or set acme.dns_wait";
    case Cause::kNameUnknown: return "check that public DNS answers for this name, with the address of the proxies";
    case Cause::kNoConnection:
      return "check that its DNS name leads to the proxies, and that port 80 is open" +
             (port == 80 ? std::string() : " and forwarded to this proxy's port " + std::to_string(port));
    case Cause::kWrongAnswer:
      return "check that its A and AAAA records lead only to proxies that share acme.dir, and that nothing in front of "
             "them answers port 80 itself";
    case Cause::kWrongRecord:
      return "check that the provider in acme.dns serves this zone, or set a longer acme.dns_wait";
    case Cause::kCaa: return "add the authority to the domain's CAA records";
  }
  return "read " + whole_output;
}

std::string fix_and_next_try(const OrderReport::Name& order, const config::Config& config, std::int64_t now_ms) {
  std::string fix = fix_for(order.failure.cause, config);
  if (!order.needs_order) return fix;
  if (order.is_running || order.order_at_ms <= now_ms)
    return "wait for the next try, which is under way; if it fails too, " + fix;
  return fix + "; the next try is at " + moment_text(order.order_at_ms) + ", or with `shoal certificates --renew HOST`";
}

admin::Finding wildcard_finding(const CrowdedDomain& crowded, const config::Acme& settings) {
  return {crowded.domain, std::to_string(crowded.names) + " of its hosts need their first certificate within one week",
          "Let's Encrypt refuses more than " + std::to_string(kNewNamesPerWeek) + " a week for one domain",
          "order the wildcard " + crowded.wildcard + " instead, with acme.wildcards" +
              (settings.dns.empty() ? " and acme.dns" : ""),
          is_lets_encrypt(settings.server) ? admin::kWarning : admin::kInfo};
}

std::string moment_text(std::int64_t unix_ms) {
  return std::string(utc_text(unix_ms / 1000, '-', ' ').view()) + " UTC";
}

}  // namespace shoal::certificates
