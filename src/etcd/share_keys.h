// ShareKeys builds the names of the etcd keys for shares, which are rules that give tagged servers a percentage of a
// backend's traffic. The sidecars beside HAProxy apply the rules. The keys lie outside etcd.prefix, because controllers
// treat every key under that prefix as a server.
//
//   _shoal:/services/backend/:rule/web                    holds the rule, such as "version=v2 5% @1766868000000"
//   _shoal:/services/backend/:remembered/web              holds the rule's version, a hash of its text, and its memory
//   _shoal:/services/backend/:sidecar/proxy-1             exists while the sidecar proxy-1 is running
//   _shoal:/services/backend/:haproxy/1544425895          holds "proxy-1" while that sidecar's HAProxy may be serving
//   _shoal:/services/backend/:request/shares:web          asks all sidecars a question, under a short lease
//   _shoal:/services/backend/:answer/shares:web/proxy-1   holds proxy-1's answer, under the request's lease
//
// A rule's version is the number after "@". Its "memory" records the application releases that existed when the rule
// was set.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "share/rule_book.h"

namespace shoal::etcd {

class ShareKeys {
 public:
  explicit ShareKeys(std::string_view prefix);

  /// Returns the common prefix of all these keys. It never matches the keys that belong to a different etcd.prefix.
  [[nodiscard]] const std::string& base() const { return base_; }
  // If its last argument is empty, each of these methods returns the prefix that precedes that argument in the keys.
  [[nodiscard]] std::string rule(std::string_view backend = {}) const { return key("rule/", backend); }
  [[nodiscard]] std::string memory(std::string_view backend = {}) const { return key("remembered/", backend); }
  [[nodiscard]] std::string request(std::string_view question = {}) const { return key("request/", question); }
  [[nodiscard]] std::string sidecar(std::string_view name = {}) const { return key("sidecar/", name); }
  [[nodiscard]] std::string haproxy(std::string_view site = {}) const { return key("haproxy/", site); }
  [[nodiscard]] std::string answer(std::string_view question, std::string_view sidecar = {}) const {
    return key("answer/", question).append("/").append(sidecar);
  }
  /// Returns the prefix of the keys that hold the proxies' routes (route_mirror.h).
  [[nodiscard]] std::string routes() const { return key("map/", {}); }
  /// Returns the common prefix of "rule/", "remembered/" and "request/". One watch covers all three, without receiving
  /// the answers of other sidecars.
  [[nodiscard]] std::string watched() const { return key("r", {}); }
  /// Returns advice for the operator on how to fix "permission denied".
  [[nodiscard]] std::string permission_fix() const;

 private:
  [[nodiscard]] std::string key(std::string_view kind, std::string_view name) const {
    return std::string(base_).append(kind).append(name);
  }

  std::string base_;
};

/// Returns the rule's text followed by "@VERSION".
[[nodiscard]] std::string rule_value(const share::VersionedRule& rule);
/// Parses a rule. Returns an error message, or an empty string on success. If the value lacks "@VERSION", the rule's
/// version is 0.
[[nodiscard]] std::string read_rule_value(std::string_view backend, std::string_view value, share::VersionedRule& out);
/// Returns the value for a "remembered/" key. The memory has its own key because a rule with extra fields is invalid.
[[nodiscard]] std::string memory_value(const share::VersionedRule& rule, const share::RuleMemory& memory);
/// Returns nullopt if the value is malformed or belongs to another rule.
[[nodiscard]] std::optional<share::RuleMemory> read_memory_value(const share::VersionedRule& rule,
                                                                 std::string_view value);
/// Returns true if an operator wrote `stored` by hand. Such a rule has no version, or has the same version as the rule
/// in `book` but a different text.
[[nodiscard]] bool is_hand_written(const share::VersionedRule& stored, const share::RuleBook& book);
/// Returns a hand-written rule with the lowest version that makes it take effect. The version does not depend on a
/// clock, so all sidecars agree on it.
[[nodiscard]] share::VersionedRule as_next_version(share::VersionedRule stored, const share::RuleBook& book);

}  // namespace shoal::etcd
