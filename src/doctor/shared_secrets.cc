#include "doctor/shared_secrets.h"

#include <cstddef>
#include <set>
#include <string>

#include "base/saved_text.h"
#include "base/words.h"
#include "config/environment_file.h"
#include "haproxy/words.h"

namespace shoal::doctor {
namespace {

using VariableNames = std::set<std::string_view>;

/// The variables of DNS providers have no common prefix, so this goes by the usual words in a credential's name.
bool looks_like_credential(std::string_view name) {
  if (name.starts_with("SHOAL_") || name.ends_with("_FILE") || name.ends_with("_PATH")) return false;
  for (std::string_view word; !(word = take_word(name, "_")).empty();) {
    if (haproxy::is_one_of(word, "APIKEY HMAC KEY PASS PASSPHRASE PASSWORD SECRET TOKEN")) return true;
  }
  return false;
}

admin::Finding shared_secret_finding(const VariableNames& names, std::string fix) {
  constexpr std::size_t kNamesShownMax = 5;
  std::string list;
  std::size_t shown = 0;
  for (const std::string_view name : names) {
    if (shown++ < kNamesShownMax) list.append(list.empty() ? "" : ", ").append(name.substr(0, 64));
  }
  if (shown > kNamesShownMax) list += " and " + std::to_string(shown - kNamesShownMax) + " more";
  return {std::string(kSharedEnvironmentFile), "it gives " + list + " to every task's unit",
          "each application on this host can read what is meant for one program", std::move(fix)};
}

}  // namespace

std::vector<admin::Finding> shared_secret_findings(std::string_view bytes) {
  const config::EnvironmentFile file = config::parse_environment_file(without_byte_order_mark(bytes));
  VariableNames own;
  VariableNames foreign;
  for (const auto& [name, variable] : file.variables) {
    if (variable.value.empty()) continue;
    if (haproxy::is_one_of(name, "SHOAL_ACME_EAB_HMAC SHOAL_PROXY_AUTH SHOAL_TRUST_SECRET")) own.insert(name);
    if (looks_like_credential(name)) foreign.insert(name);
  }
  std::vector<admin::Finding> out;
  if (!own.empty()) {
    out.push_back(shared_secret_finding(
        own, "move that to /etc/shoal/proxy.env or sidecar.env, with mode 0600, and restart all of shoal's units"));
  }
  if (!foreign.empty()) {
    out.push_back(
        shared_secret_finding(foreign,
                              "move a DNS provider's credential to /etc/shoal/proxy.env, and an application's "
                              "to its NAME.env, with mode 0600; then restart all of shoal's units"));
  }
  return out;
}

std::vector<admin::Finding> ignored_line_findings(const std::string& path, std::string_view bytes) {
  std::vector<admin::Finding> out;
  for (const config::EnvironmentFile::Slip& slip : config::parse_environment_file(bytes).slips) {
    out.push_back({path + ":" + std::to_string(slip.line), std::string(slip.text),
                   "the unit's next start would lack a variable", "correct the file"});
  }
  return out;
}

}  // namespace shoal::doctor
