// A backend's rule: which share of its requests the tasks with a tag get. Its text is the same on the command line, in
// the settings, in etcd and on the wire:
//
//   version=v2 5%                        the others get the rest
//   version=v2 100% version=v3 5%        100% is all that the other shares leave; the others stand by
//   version=v2 0% move-clients           standby servers are in maintenance, so no cookie leads to them
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "base/containers.h"

namespace shoal::share {

/// Shares are counted in hundredths of a percent.
inline constexpr std::uint16_t kWhole = 10000;
inline constexpr std::size_t kSharesMax = 6;  // In one rule.
inline constexpr std::size_t kRuleTextMax = 300;
inline constexpr std::string_view kMoveClients = "move-clients";

using RuleText = FixedString<kRuleTextMax>;

struct Share {
  FixedString<63> tag;
  FixedString<127> value;
  std::uint16_t amount = 0;

  [[nodiscard]] bool has_tag_of(const Share& other) const { return tag == other.tag && value == other.value; }
  friend bool operator==(const Share&, const Share&) = default;
};

/// The tasks of one share, by its place in the rule; or those that no share names.
using Side = std::uint8_t;
inline constexpr Side kOthers = kSharesMax;
/// Tasks that still wait for a tag which decides their side. They have no share.
inline constexpr Side kUndecided = kOthers + 1;
inline constexpr std::size_t kSidesMax = kUndecided + 1;
[[nodiscard]] constexpr std::uint8_t side_bit(Side side) { return static_cast<std::uint8_t>(1U << side); }

/// Names the tags that a node still waits for: "zone,version".
inline constexpr std::string_view kPendingTag = "ecs_pending";
/// `pending`: the value of that tag.
[[nodiscard]] bool is_pending(std::string_view name, std::string_view pending);

/// How often a task has restarted its worker after a crash. It has the tag from the first time on.
inline constexpr std::string_view kCrashesTag = "shoal_crashes";

struct Rule {
  InlineVector<Share, kSharesMax> shares;  // The oldest first. Empty: no rule.
  bool moves_clients = false;

  [[nodiscard]] bool empty() const { return shares.empty(); }
  [[nodiscard]] bool operator==(const Rule& other) const;
  /// The share with the same tag, and the one of 100%. Null if there is none.
  [[nodiscard]] const Share* find(const Share& like) const;
  [[nodiscard]] const Share* whole() const;
  /// Returns the side of the share with the same tag, or kOthers.
  [[nodiscard]] Side position_of(const Share& like) const;
  /// Returns true if both rules give 100% to the same tag, or neither gives it to any.
  [[nodiscard]] bool has_whole_of(const Rule& other) const;
  /// Returns the name of the tag that tells versions apart. REQUIRES: !empty().
  [[nodiscard]] std::string_view version_tag() const;
  /// What that side is to get. All sides add up to kWhole.
  [[nodiscard]] std::uint16_t wanted(Side side) const;
  /// `value_of(name)` gives a task's tag, empty if it has none. Of several shares that fit, the smallest counts.
  template <typename ValueOf>
  [[nodiscard]] Side side_of(const ValueOf& value_of) const {
    Side side = kOthers;
    for (std::size_t i = 0; i < shares.size(); ++i) {
      if (shares[i].value != std::string_view(value_of(shares[i].tag.view()))) continue;
      if (side == kOthers || shares[i].amount < shares[side].amount) side = static_cast<Side>(i);
    }
    for (const Share& share : shares) {
      const bool would_count = side == kOthers || share.amount < shares[side].amount;
      if (would_count && is_pending(share.tag.view(), value_of(kPendingTag)) &&
          std::string_view(value_of(share.tag.view())).empty()) {
        return kUndecided;
      }
    }
    return side;
  }
};

// Each of these returns what is wrong and the fix, or nothing. After an error the result may hold anything.
/// "5%", "5 %", "0.25%", "0,25%", or the same without the sign.
[[nodiscard]] std::string parse_amount(std::string_view text, std::uint16_t& out);
/// "version=v2"
[[nodiscard]] std::string parse_tag(std::string_view text, Share& out);
/// Words between any white space. A text without words is no rule.
[[nodiscard]] std::string parse_rule(std::string_view text, Rule& out);
/// Sets the shares that `change` names, and takes its `moves_clients`. Other shares stay, but a new one of 100% ends
/// the previous one of 100%.
[[nodiscard]] std::string change_rule(Rule& rule, const Rule& change);

/// For "0.5" or "1.0", which other programs take for a half and the whole: what it means here. Else nothing.
[[nodiscard]] std::string note_on_fraction(std::string_view amount);

/// How far a side may be from what it is to get before people are told: a tenth of it, at most half a percent.
[[nodiscard]] std::uint32_t tolerance_of(std::uint32_t wanted);

/// "5%", "0.25%"
[[nodiscard]] std::string amount_text(std::uint32_t amount);
/// "version=v2"
[[nodiscard]] std::string tag_text(const Share& share);
[[nodiscard]] std::string to_text(const Rule& rule);

}  // namespace shoal::share
