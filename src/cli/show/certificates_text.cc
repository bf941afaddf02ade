#include "cli/show/certificates_text.h"

#include <algorithm>
#include <map>
#include <utility>
#include <vector>

#include "base/safe_text.h"
#include "base/utc.h"
#include "cli/control_text.h"
#include "route/route.h"

namespace shoal::cli {
namespace {

const admin::CertificateRow* certificate_row_of(const admin::CertificateTable& table, const std::string& host) {
  const auto found = std::find_if(table.certificates.begin(), table.certificates.end(),
                                  [&host](const admin::CertificateRow& row) { return row.host == host; });
  return found == table.certificates.end() ? nullptr : &*found;
}

std::string minute_cell(const std::optional<std::int64_t>& unix_ms) {
  constexpr std::size_t kMinuteSize = 16;
  return unix_ms ? std::string(utc_text(*unix_ms / 1000, '-', ' ').view().substr(0, kMinuteSize)) : "-";
}

std::string trouble_of(const admin::CertificateRow& row) {
  std::string text = row.order_error.empty() ? row.fault : "its last order has failed: " + row.order_error;
  return text.empty() || row.fix.empty() ? text : text.append("; ").append(row.fix);
}

/// Returns the table, followed by a note for each kind of trouble. Hosts with the same trouble share a note.
std::string certificates_text(const admin::CertificateTable& table) {
  if (table.certificates.empty()) return "The proxy has no routed host and no certificate.\n";
  std::vector<std::vector<std::string>> rows = {{"HOST", "STATE", "FROM", "ISSUER", "EXPIRES (UTC)", "RENEWS (UTC)"}};
  std::map<std::string, std::vector<std::string>> hosts_by_trouble;
  for (const admin::CertificateRow& row : table.certificates) {
    const auto cell = [](const std::string& text) { return text.empty() ? "-" : plain_text(text); };
    const std::string wildcard = row.name.empty() || row.name == row.host ? "" : " (" + row.name + ")";
    rows.push_back({cell(row.host + (row.is_default ? " (default)" : "")), plain_text(row.state.text()),
                    cell(row.source + wildcard), cell(row.issuer), minute_cell(row.expires_ms),
                    minute_cell(row.renews_ms)});
    if (const std::string trouble = trouble_of(row); !trouble.empty()) hosts_by_trouble[trouble].push_back(row.host);
  }
  std::string out = columns(rows) + (hosts_by_trouble.empty() ? "" : "\n");
  for (const auto& [trouble, hosts] : hosts_by_trouble) {
    const std::string more = hosts.size() > 1 ? " and " + std::to_string(hosts.size() - 1) + " more" : "";
    out.append(plain_text(hosts.front())).append(more).append(": ").append(plain_text(trouble)).append("\n");
  }
  return out;
}

std::string formatted(const admin::CertificateTable& table, Format format) {
  return format.json ? to_json(table) + "\n" : certificates_text(table);
}

}  // namespace

Outcome show_certificates(const std::string& host, const admin::CertificateTable& table, Format format) {
  if (host.empty()) return {0, formatted(table, format), {}};
  const admin::CertificateRow* row = certificate_row_of(table, host);
  if (row == nullptr) row = certificate_row_of(table, route::wildcard_of(host));
  if (row == nullptr) {
    return {kExitFailed,
            format.json ? formatted({}, format) : "",
            {host + " has neither a route with a task, nor a certificate"}};
  }
  return {row->fails_clients() ? kExitFailed : 0, formatted({{*row}}, format), {}};
}

std::optional<Outcome> renewal_outcome(const std::string& host, const admin::CertificateTable& before,
                                       const admin::CertificateTable& now, Format format) {
  const admin::CertificateRow* const old = certificate_row_of(before, host);
  const admin::CertificateRow* const row = certificate_row_of(now, host);
  if (row == nullptr) return failed(kExitFailed, host + " has lost its route meanwhile");
  if (row->is_renewing) return std::nullopt;
  Outcome out{0, formatted({{*row}}, format), {}};
  const bool is_new = !row->revision.empty() && (old == nullptr || old->revision != row->revision);
  if (is_new && row->order_error.empty()) return out;
  out.exit_code = kExitFailed;
  out.errors.emplace_back(row->order_error.empty() ? "the proxy does not serve a new certificate; run `shoal doctor`"
                                                   : "the certificate was not renewed");
  return out;
}

}  // namespace shoal::cli
