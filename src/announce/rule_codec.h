// The wire form of the queries `rules` and `shares`, and of the rules in an announcement (proto/shoal.proto).
// Decoding leaves out a rule whose backend is not plain text; RuleBook judges the rest.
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
/// From this version of the tag `shoal` on a member knows both.
inline constexpr std::uint32_t kKnowsRules = 3;

/// Asks a sidecar for a part of its report.
struct SharesRequest {
  PoolName backend;                          // Empty: all that have a rule.
  std::optional<share::VersionedRule> rule;  // The newest that the asker knows.
  bool waits = false;                        // A moment, for HAProxy to get the rule's weights.
  std::uint64_t report = 0;                  // The asker's number for it: all parts are of the same report.
  std::uint32_t offset = 0;
  std::uint32_t rollout_step = 0;  // This counts from 1 if the asker is a rollout.
  std::uint32_t rollout_steps = 0;
};

struct SharesPart {
  /// Fits into serf's limit beside the longest node name.
  static constexpr std::size_t kBytesMost = 690;
  std::uint32_t size = 0;  // Of the whole report; 0: it is no longer there.
  FixedString<kBytesMost> text;
};

/// Each writes into `memory` and gives the part written. REQUIRES: kPayloadBytesMax of memory; a page within its
/// limits.
[[nodiscard]] Bytes encode(const share::RulePage& message, MutableBytes memory);
[[nodiscard]] Bytes encode(const SharesRequest& message, MutableBytes memory);
/// An encoded announcement, and the page behind it.
[[nodiscard]] Bytes with_rules(Bytes announcement, const share::RulePage& page, MutableBytes memory);
/// REQUIRES: kServersBytesMax of memory.
[[nodiscard]] Bytes encode(const SharesPart& message, MutableBytes memory);

[[nodiscard]] std::optional<share::RulePage> decode_rule_page(Bytes payload);
/// Nothing too if the announcement has none.
[[nodiscard]] std::optional<share::RulePage> decode_announced_rules(Bytes announcement);
[[nodiscard]] std::optional<SharesRequest> decode_shares_request(Bytes payload);
[[nodiscard]] std::optional<SharesPart> decode_shares_part(Bytes payload);

}  // namespace shoal::announce
