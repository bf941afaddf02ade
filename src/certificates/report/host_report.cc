#include "certificates/report/host_report.h"

#include <algorithm>

#include "proxy/proxy_config.h"
#include "route/route.h"

namespace shoal::certificates {
namespace {

using admin::CertificateRow;
using admin::CertificateState;

constexpr const char* kIsUnreachable = "clients cannot reach it, because it is served only by HTTPS";

std::string source_of(const HostFacts& facts, bool is_ordered, const config::Config& config) {
  if (facts.served == nullptr) return is_ordered ? "acme" : facts.is_in_local_ca && facts.is_routed ? "local" : "";
  if (!config.acme.email.empty() && facts.file.starts_with(config.acme.dir + "/certificates/")) return "acme";
  return facts.file.starts_with(proxy::Files(config.proxy.dir).local_certificates + "/") ? "local" : "file";
}

std::string fix_while_waiting(const OrderReport::Name& order) {
  return "wait until " + moment_text(order.order_at_ms) +
         (order.awaits_unfinished ? ", when its unfinished order is repeated"
                                  : ", when the limits on orders allow the next one");
}

std::string clock_fix(std::int64_t now_ms) { return "check this machine's clock, which shows " + moment_text(now_ms); }

void judge_missing(const HostFacts& facts, const OrderReport::Name* order, const config::Config& config,
                   std::int64_t now_ms, CertificateRow& row) {
  row.state = CertificateState::kMissing;
  row.fault = "the proxy has no certificate for this host";
  if (order != nullptr && order->needs_order && !order->is_running && order->order_at_ms > now_ms) {
    row.fix = fix_while_waiting(*order);
  } else if (IpAddress::parse(facts.host) && facts.has_other_default && !(order != nullptr && order->needs_order)) {
    row.fault = "clients of an address get the default certificate, which does not name this one";
    row.fix = "if they verify the name, make a certificate with this address the default";
  } else if (!row.source.empty()) {
    row.fix = "wait a moment, because one is on its way";
  } else {
    row.fix = fix_for_uncovered(facts, config);
    if (IpAddress::parse(facts.host))
      row.fix += "; clients that do not verify the name need only proxy.default_certificate";
  }
}

void judge_served(const HostFacts& facts, std::int64_t now_ms, CertificateRow& row) {
  using Kind = HandshakeVerdict::Kind;
  const Certificate& served = *facts.served;
  const bool has_own_name = std::find(served.names.begin(), served.names.end(), facts.host) != served.names.end();
  row.name = has_own_name ? facts.host : route::wildcard_of(facts.host);
  row.expires_ms = served.not_after_ms;
  row.state = CertificateState::kUnchecked;
  if (facts.verdict != nullptr) {
    const Kind kind = facts.verdict->kind;
    if (kind == Kind::kAccepted) row.state = CertificateState::kValid;
    if (kind == Kind::kUntrusted) row.state = CertificateState::kUntrusted;
    if (kind == Kind::kRefused) row.state = CertificateState::kRefused;
    row.issuer = facts.verdict->issuer;
    row.fault = facts.verdict->fault;
    row.fix = facts.verdict->fix;
  }
  // The dates need no handshake, so they count before the next one has been made.
  if (served.is_valid_at(now_ms) || row.state == CertificateState::kRefused) return;
  const bool is_early = now_ms < served.not_before_ms;
  row.state = CertificateState::kRefused;
  row.fault = is_early ? "the host's certificate is not valid yet" : "the host's certificate has expired";
  row.fix = is_early ? "check this host's clock" : "put a valid one into the directory proxy.certificates";
}

std::string what_clients_get(const CertificateRow& row) {
  if (row.state == CertificateState::kMissing) return kIsUnreachable;
  if (row.fails_clients()) return "clients refuse the present one, because " + row.fault;
  return "the present one expires at " + moment_text(row.expires_ms.value_or(0));
}

admin::Finding verdict_finding(const CertificateRow& row, const config::Config& config) {
  if (row.state == CertificateState::kMissing) {
    const bool is_served = config.proxy.http && row.source != "acme";
    return {row.host, "the host has a route, but no certificate", is_served ? "it has no HTTPS" : kIsUnreachable,
            row.fix, is_served ? admin::kWarning : admin::kError};
  }
  const std::string fix =
      row.source == "file" && !row.file.empty() ? row.fix + " (the file is " + row.file + ")" : row.fix;
  if (row.state == CertificateState::kUntrusted) {
    return {row.host, "its certificate is not trusted: " + row.fault, "clients that lack its root refuse it", fix};
  }
  return {row.host, "its certificate does not verify: " + row.fault, "clients refuse it", fix, admin::kError};
}

/// Summarizes the rows whose orders have all failed for one general cause.
admin::Finding general_finding(std::span<const CertificateRow* const> rows) {
  const auto worst = std::find_if(rows.begin(), rows.end(), [](const auto* row) { return row->fails_clients(); });
  const bool is_urgent = worst != rows.end();
  const CertificateRow& row = is_urgent ? **worst : *rows.front();
  const std::size_t more = rows.size() - 1;
  const std::string others = more == 0   ? ""
                             : more == 1 ? ", nor can that of 1 more host"
                                         : ", nor can those of " + std::to_string(more) + " more hosts";
  return {row.host, "its certificate cannot be ordered" + others + ": " + row.order_error, what_clients_get(row),
          row.fix, is_urgent ? admin::kError : admin::kWarning};
}

}  // namespace

std::string fix_for_uncovered(const HostFacts& facts, const config::Config& config) {
  const std::string& host = facts.host;
  const std::string or_file = "put a certificate for it into the directory proxy.certificates";
  const bool is_local = config.proxy.ca == config::Ca::kLocal;
  if (host.starts_with("*.") && host.find('.', 2) == std::string::npos) {
    return "route a longer wildcard, such as *.app" + host.substr(1) + ", because clients accept none this short";
  }
  if (!is_local && config.acme.email.empty()) return or_file + ", or get one with acme.email or proxy.ca";
  if (is_local ? !facts.is_in_local_ca : !route::is_under(host, config.proxy.domains)) {
    return config.proxy.domains.empty() ? "set proxy.domains to both localhost and its domain, or " + or_file
                                        : "add its domain to proxy.domains, or " + or_file;
  }
  if (!is_local && host.starts_with('*') && config.acme.dns.empty()) {
    return "set acme.dns, because a wildcard needs a DNS challenge, or " + or_file;
  }
  return "start a task with a route for it, which gets it a certificate, or " + or_file;
}

CertificateRow describe_host(const HostFacts& facts, const OrderReport& orders, const config::Config& config,
                             std::int64_t now_ms) {
  const auto* const entry = orders.entry_for(facts.host);
  const OrderReport::Name* const order = entry == nullptr ? nullptr : &entry->second;
  CertificateRow row{.host = facts.host,
                     .state = CertificateState::kUnchecked,
                     .source = source_of(facts, order != nullptr, config),
                     .file = facts.file,
                     .is_default = facts.is_default};
  facts.served == nullptr ? judge_missing(facts, order, config, now_ms, row) : judge_served(facts, now_ms, row);
  if (row.source == "local" && facts.served != nullptr) row.renews_ms = facts.served->renew_at_ms();
  if (order == nullptr) return row;
  const bool is_ordered_one = row.source == "acme" && facts.served != nullptr;
  if (is_ordered_one && order->was_due_on_arrival) {
    row.fix = clock_fix(now_ms) + "; the next order is at " + moment_text(order->order_at_ms);
  } else if (is_ordered_one && now_ms < facts.served->not_before_ms) {
    row.fix = clock_fix(now_ms);
  } else if (is_ordered_one && row.fails_clients() && order->needs_order) {
    row.fix = order->is_running || order->order_at_ms <= now_ms ? "wait a moment, because a new one is on its way"
                                                                : fix_while_waiting(*order);
  } else if (row.source == "acme" && row.state == CertificateState::kUntrusted) {
    row.fix = "if acme.server is a staging server, change it; if it is a private CA, name its root in proxy.roots_file";
  }
  if (order->order_at_ms != kNeverMs) row.renews_ms = std::max(order->order_at_ms, now_ms);
  const bool is_directory_at_fault = (order->needs_order || order->is_requested) && !orders.directory_fault.empty();
  OrderReport::Name shown = *order;
  if (is_directory_at_fault) shown.failure = {Cause::kStorage, orders.directory_fault};
  if (shown.failure.text.empty()) return row;
  row.order_error = shown.failure.text;
  row.order_cause = to_text(shown.failure.cause);
  if (order->needs_order || !row.fails_clients()) row.fix = fix_and_next_try(shown, config, now_ms);
  return row;
}

void add_host_findings(std::span<const CertificateRow> rows, const OrderReport& orders, const config::Config& config,
                       std::vector<admin::Finding>& out) {
  std::vector<const CertificateRow*> held_up;
  for (const CertificateRow& row : rows) {
    const auto* const entry = orders.entry_for(row.host);
    const bool has_failed = !row.order_error.empty() && entry != nullptr && entry->second.needs_order;
    if (has_failed && is_general(cause_named(row.order_cause))) {
      held_up.push_back(&row);
    } else if (has_failed) {
      const std::string what = entry->first == row.host ? "its certificate" : "its wildcard " + entry->first;
      out.push_back({row.host, what + " cannot be ordered: " + row.order_error, what_clients_get(row), row.fix,
                     row.fails_clients() ? admin::kError : admin::kWarning});
    } else if (entry != nullptr && entry->second.was_due_on_arrival && row.source == "acme" && row.expires_ms) {
      out.push_back({row.host, "its new certificate was already due for renewal when it arrived",
                     "the proxy keeps ordering it, which uses up the authority's limits", row.fix,
                     row.fails_clients() ? admin::kError : admin::kWarning});
    } else if (row.fails_clients()) {
      out.push_back(verdict_finding(row, config));
    } else if (row.state == CertificateState::kUnchecked && !row.fault.empty()) {
      out.push_back({row.host, "its certificate cannot be checked: " + row.fault, "clients might refuse it", row.fix,
                     admin::kInfo});
    }
  }
  const auto is_waiting = [](const auto& row) {
    return row.state == CertificateState::kUnchecked && row.fault.empty();
  };
  if (const auto count = std::count_if(rows.begin(), rows.end(), is_waiting); count > 0) {
    out.push_back({"certificates", "the handshake is still to be made for " + std::to_string(count) + " of the hosts",
                   "a fault in their certificates is not shown yet", "ask again in a moment", admin::kInfo});
  }
  if (!held_up.empty()) out.insert(out.begin(), general_finding(held_up));
}

}  // namespace shoal::certificates
