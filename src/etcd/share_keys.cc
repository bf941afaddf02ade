// Each time a command polls the sidecars, etcd's history grows by about 500 bytes for each sidecar. `shoal wait` adds
// that much for every server of each sidecar that gossip does not reach.
#include "etcd/share_keys.h"

#include <algorithm>
#include <charconv>

#include "base/hash.h"
#include "base/safe_text.h"
#include "base/words.h"
#include "etcd/backend_value.h"

namespace shoal::etcd {
namespace {

/// Returns an id for a traffic-splitting rule. The id is stored with the rule's RuleMemory (the releases that were
/// running when the rule was set), to show which rule that list belongs to. It includes a hash of the rule's text,
/// because an operator may edit the text without changing the rule's version number.
std::string memory_owner(const share::VersionedRule& rule) {
  return std::to_string(rule.version).append("/").append(std::to_string(hash64(rule.text.bytes())));
}

}  // namespace

ShareKeys::ShareKeys(std::string_view prefix) : base_("_shoal:") {
  for (const char c : prefix) {
    if (c == ':' || c == '%') {
      base_ += c == ':' ? "%3A" : "%25";
    } else {
      base_ += c;
    }
  }
  base_ += ':';
  // Programs that read servers from etcd treat every key that begins with `prefix` as a server, and may omit the
  // prefix's trailing slash. With the prefix "_shoal/" they would thus match our "_shoal:..." keys, so in such a case
  // we use "shoal:..." instead.
  const std::string_view bare = prefix.substr(0, prefix.find_last_not_of('/') + 1);
  if (!bare.empty() && base_.starts_with(bare)) base_.erase(0, 1);
}

std::string ShareKeys::permission_fix() const {
  return "grant etcd.user access: etcdctl role grant-permission ROLE readwrite " + base_ + " --prefix";
}

std::string rule_value(const share::VersionedRule& rule) {
  return std::string(rule.text.view()) + (rule.text.empty() ? "@" : " @") + std::to_string(rule.version);
}

std::string read_rule_value(std::string_view backend, std::string_view value, share::VersionedRule& out) {
  constexpr std::string_view kBlanks = " \t\r\n";
  out = {};
  if (backend.empty() || !is_backend_name(backend) || !out.backend.assign(backend)) {
    return "the key does not end with the name of a backend";
  }
  value = value.substr(0, value.find_last_not_of(kBlanks) + 1);
  const std::size_t last_word = value.find_last_of(kBlanks) + 1;
  if (value.substr(last_word).starts_with('@')) {
    const std::string_view digits = value.substr(last_word + 1);
    const auto [end, error] = std::from_chars(digits.begin(), digits.end(), out.version);
    if (error != std::errc{} || end != digits.end() || out.version >= share::kVersionMax) {
      return "the version after @ is invalid; leave it out";
    }
    value = value.substr(0, last_word);
  }
  share::Rule rule;
  if (const std::string wrong = share::parse_rule(value, rule); !wrong.empty()) return plain_text(wrong);
  return out.text.assign(share::to_text(rule)) ? "" : "the rule is too long";
}

std::string memory_value(const share::VersionedRule& rule, const share::RuleMemory& memory) {
  return memory_owner(rule).append(" ").append(to_text(memory));
}

std::optional<share::RuleMemory> read_memory_value(const share::VersionedRule& rule, std::string_view value) {
  if (take_word(value) != memory_owner(rule)) return std::nullopt;
  return share::parse_memory(value);
}

bool is_hand_written(const share::VersionedRule& stored, const share::RuleBook& book) {
  const share::VersionedRule* const known = book.find(stored.backend);
  return stored.version == 0 || (known != nullptr && known->version == stored.version && known->text != stored.text);
}

share::VersionedRule as_next_version(share::VersionedRule stored, const share::RuleBook& book) {
  const share::VersionedRule* const known = book.find(stored.backend);
  stored.version = known == nullptr ? 1 : known->version + (known->text == stored.text ? 0 : 1);
  return stored;
}

}  // namespace shoal::etcd
