#include "doctor/shared_secrets.h"

#include <algorithm>
#include <cstddef>
#include <set>
#include <string>

#include "base/ascii.h"
#include "base/saved_text.h"
#include "base/words.h"
#include "haproxy/words.h"

namespace shoal::doctor {
namespace {

using VariableNames = std::set<std::string_view>;

/// Returns the names of the variables to which the text gives a value.
VariableNames assigned_variables(std::string_view text) {
  const auto is_name_letter = [](char c) { return is_ascii_letter(c) || is_ascii_digit(c) || c == '_'; };
  VariableNames out;
  char open_quote = 0;  // A quoted value, such as a private key, may continue on the following lines.
  while (!text.empty()) {
    std::string_view line = take_until(text, '\n');
    if (open_quote != 0) {
      if (line.find(open_quote) != std::string_view::npos) open_quote = 0;
      continue;
    }
    std::string_view left = take_until(line, '=');
    const std::string_view name = take_word(left);
    if (name.empty() || !take_word(left).empty() || !std::all_of(name.begin(), name.end(), is_name_letter)) continue;
    line.remove_prefix(std::min(line.find_first_not_of(kWhiteSpace), line.size()));
    const bool is_quoted = line.starts_with('"') || line.starts_with('\'');
    if (is_quoted && line.find(line[0], 1) == std::string_view::npos) open_quote = line[0];
    if (open_quote != 0 || line.find_first_not_of("\"' \t\r") != std::string_view::npos) {
      out.insert(name);
    } else {
      out.erase(name);
    }
  }
  return out;
}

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
  const std::string text = text_from_file(bytes);
  VariableNames own;
  VariableNames foreign;
  for (const std::string_view name : assigned_variables(text)) {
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

}  // namespace shoal::doctor
