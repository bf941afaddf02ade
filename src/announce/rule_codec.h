// Encodes and decodes the gossip queries `rules` and `shares`, and the rules in a task's announcement
// (proto/shoal.proto). A rule gives shares of a backend's requests to tasks with certain tags. Members exchange rules
// in batches (RulePage). Decoding drops a rule whose backend name has unprintable characters, but does not parse the
// rule's text.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string_view>

#include "announce/codec.h"
#include "share/rule_page.h"

namespace shoal::announce {

inline constexpr std::string_view kRulesQuery = "rules";
inline constexpr std::string_view kSharesQuery = "shares";

/// SharesRequest asks a sidecar for one part of its report on how requests are shared.
struct SharesRequest {
  PoolName backend;                          // An empty name selects all backends that have a rule.
  std::optional<share::VersionedRule> rule;  // This is the newest rule that the client knows.
  // If `waits` is true, the sidecar briefly delays its response so that HAProxy can get the rule's weights first.
  bool waits = false;
  std::uint64_t report = 0;  // The client picks this id, and uses it for all parts of one report.
  std::uint32_t offset = 0;
  std::uint32_t rollout_step = 0;  // This is the current step of `shoal rollout`, from 1. Other clients send 0.
  std::uint32_t rollout_steps = 0;
};

struct SharesPart {
  /// A part of this size fits into a gossip (serf) response even with the longest node name.
  static constexpr std::size_t kBytesMost = 690;
  std::uint32_t size = 0;  // This is the size of the whole report, or 0 if the sidecar has discarded the report.
  FixedString<kBytesMost> text;
};

/// Both overloads encode into `memory` and return the bytes written. REQUIRES: `memory` has at least kPayloadBytesMax
/// bytes, and a RulePage is within the size limits that its type declares.
[[nodiscard]] Bytes encode(const share::RulePage& message, MutableBytes memory);
[[nodiscard]] Bytes encode(const SharesRequest& message, MutableBytes memory);
/// Returns the encoded `announcement` with `page` appended. The page's rules are left out if they do not fit.
[[nodiscard]] Bytes with_rules(Bytes announcement, const share::RulePage& page, MutableBytes memory);
/// Returns the encoded `announcement` without its page. REQUIRES: `memory` is at least as large as `announcement`.
[[nodiscard]] Bytes without_rules(Bytes announcement, MutableBytes memory);
/// REQUIRES: `memory` has at least kServersBytesMax bytes.
[[nodiscard]] Bytes encode(const SharesPart& message, MutableBytes memory);

[[nodiscard]] std::optional<share::RulePage> decode_rule_page(Bytes payload);
/// Returns nullopt if the announcement is malformed or has no RulePage.
[[nodiscard]] std::optional<share::RulePage> decode_announced_rules(Bytes announcement);
[[nodiscard]] std::optional<SharesRequest> decode_shares_request(Bytes payload);
[[nodiscard]] std::optional<SharesPart> decode_shares_part(Bytes payload);

}  // namespace shoal::announce
