#include "certificates/certificate_intake.h"

#include <algorithm>
#include <array>
#include <vector>

namespace shoal::certificates {
namespace {

/// These directories are not searched. Apart from lost+found, they hold certbot's old certificates and unrelated keys.
constexpr std::array<std::string_view, 5> kOtherDirectories = {"archive", "accounts", "csr", "keys", "lost+found"};

std::string key_beside(const std::string& name, const std::set<std::string>& names) {
  const std::string stem = name.substr(0, name.rfind('.'));
  std::vector<std::string> candidates = {stem + ".key", name + ".key", stem + "-key.pem"};
  if (name == "fullchain.pem" || name == "cert.pem") candidates.insert(candidates.end(), {"privkey.pem", "key.pem"});
  const auto found =
      std::find_if(candidates.begin(), candidates.end(), [&](const auto& key) { return names.contains(key); });
  return found == candidates.end() ? std::string() : *found;
}

/// Returns true for a name such as "cert-1767000000.pem". dehydrated keeps every version under such a name, and links
/// the name without the time to the current one.
bool is_dated_version(const std::string& name, const std::set<std::string>& names) {
  constexpr std::size_t kTimeDigits = 10;
  const std::size_t dash = name.rfind('-');
  return dash != std::string::npos && name.ends_with(".pem") && names.contains("fullchain.pem") &&
         name.find_first_not_of("0123456789", dash + 1) == dash + 1 + kTimeDigits &&
         names.contains(name.substr(0, dash) + ".pem");
}

}  // namespace

std::map<std::string, std::string> pair_with_keys(const std::set<std::string>& names) {
  std::map<std::string, std::string> here;
  for (const std::string& name : names) {
    const bool is_pem = name.ends_with(".pem") || name.ends_with(".crt") || name.ends_with(".cer");
    const bool is_part = (name == "cert.pem" || name == "chain.pem") && names.contains("fullchain.pem");
    if (is_pem && !is_part && !name.starts_with('.') && !is_dated_version(name, names))
      here[name] = key_beside(name, names);
  }
  for (const auto& [name, key] : std::map(here)) here.erase(key);
  return here;
}

bool may_hold_certificates(std::string_view name) {
  const bool is_other = std::find(kOtherDirectories.begin(), kOtherDirectories.end(), name) != kOtherDirectories.end();
  return !is_other && !name.starts_with('.');
}

std::string certificate_refusal(std::string_view said, const std::string& copy) {
  said = said.substr(0, said.find('\n', said.find(copy)));
  said = said.substr(said.rfind('\n') + 1);
  if (said.find("inconsistencies between private key") != std::string_view::npos) {
    return "has a key that does not belong to its certificate; put the right one there";
  }
  return "is refused by HAProxy: " + std::string(said.substr(std::min(said.rfind(" : ") + 3, said.size())));
}

}  // namespace shoal::certificates
