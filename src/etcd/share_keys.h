// The keys for shares. They are outside etcd.prefix, whose readers take every key for a backend:
//
//   _shoal:/services/backend/:rule/web                    version=v2 5% @1766868000000
//   _shoal:/services/backend/:remembered/web              the rule's version, a hash of its text, and its memory
//   _shoal:/services/backend/:sidecar/proxy-1             there while that sidecar lives
//   _shoal:/services/backend/:request/shares:web          a question to all sidecars, under a short lease
//   _shoal:/services/backend/:answer/shares:web/proxy-1   under the request's lease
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

  /// All of them begin with this, and none of another etcd.prefix does.
  [[nodiscard]] const std::string& base() const { return base_; }
  // With an empty name, the prefix of all such keys.
  [[nodiscard]] std::string rule(std::string_view backend = {}) const { return key("rule/", backend); }
  [[nodiscard]] std::string memory(std::string_view backend = {}) const { return key("remembered/", backend); }
  [[nodiscard]] std::string request(std::string_view question = {}) const { return key("request/", question); }
  [[nodiscard]] std::string sidecar(std::string_view name = {}) const { return key("sidecar/", name); }
  [[nodiscard]] std::string answer(std::string_view question, std::string_view sidecar = {}) const {
    return key("answer/", question).append("/").append(sidecar);
  }
  /// The prefix of a proxy's routes (route_mirror.h).
  [[nodiscard]] std::string routes() const { return key("map/", {}); }
  /// The prefix of rules, memories and requests, so that one watch has them and no sidecar hears the others' answers.
  [[nodiscard]] std::string watched() const { return key("r", {}); }
  /// What to do about "permission denied".
  [[nodiscard]] std::string permission_fix() const;

 private:
  [[nodiscard]] std::string key(std::string_view kind, std::string_view name) const {
    return std::string(base_).append(kind).append(name);
  }

  std::string base_;
};

/// The rule's text, and "@VERSION".
[[nodiscard]] std::string rule_value(const share::VersionedRule& rule);
/// Returns what is wrong, or nothing. A value without "@VERSION" gives version 0.
[[nodiscard]] std::string read_rule_value(std::string_view backend, std::string_view value, share::VersionedRule& out);
/// Returns the value of a memory's key. The memory has a key of its own, because older sidecars refuse a rule's value
/// with anything more in it.
[[nodiscard]] std::string memory_value(const share::VersionedRule& rule, const share::RuleMemory& memory);
/// Returns nothing if the value is damaged, or belongs to another rule.
[[nodiscard]] std::optional<share::RuleMemory> read_memory_value(const share::VersionedRule& rule,
                                                                 std::string_view value);
/// A person wrote it: it has no version, or that of another text.
[[nodiscard]] bool is_hand_written(const share::VersionedRule& stored, const share::RuleBook& book);
/// A hand-written rule, with the lowest version that puts it in force. No clock has a say, so all readers agree.
[[nodiscard]] share::VersionedRule as_next_version(share::VersionedRule stored, const share::RuleBook& book);

}  // namespace shoal::etcd
