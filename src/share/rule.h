// A Rule splits a backend's requests between groups of tasks (instances of the user's server), which it selects by tag.
// A rule has the same text on the command line, in the settings, in etcd and on the wire:
//
//   version=v2 5%                   v2 gets 5%, and all other tasks get 95%.
//   version=v2 100% version=v3 5%   100% means "the rest": v3 gets 5%, v2 gets 95%, and other tasks get nothing.
//   version=v2 0% move-clients      Servers at 0% are put into maintenance, so even sticky clients leave them.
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
// A mask of side_bit() values has eight bits: one per share, plus kOthers and kUndecided.
inline constexpr std::size_t kSharesMax = 6;
// The longest rule must fit into one gossip query (see RulePage::kBytesMost).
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

/// A Side identifies a group of tasks. It is an index into Rule::shares, or kOthers for tasks that match no share.
using Side = std::uint8_t;
inline constexpr Side kOthers = kSharesMax;
/// A task is on this side, whose share is 0%, while it is still fetching the value of a tag that the rule selects by.
inline constexpr Side kUndecided = kOthers + 1;
inline constexpr std::size_t kSidesMax = kUndecided + 1;
[[nodiscard]] constexpr std::uint8_t side_bit(Side side) { return static_cast<std::uint8_t>(1U << side); }

/// This tag lists the tags whose values a task is still fetching from Amazon ECS, as in "zone,version".
inline constexpr std::string_view kPendingTag = "ecs_pending";
/// Returns true if `name` is listed in `pending`, which is the value of kPendingTag.
[[nodiscard]] bool is_pending(std::string_view name, std::string_view pending);

/// This tag counts how often a task has restarted its server process after a crash. It is absent before the first
/// restart.
inline constexpr std::string_view kCrashesTag = "shoal_crashes";

struct Rule {
  InlineVector<Share, kSharesMax> shares;  // The oldest share is first. An empty list means that there is no rule.
  bool moves_clients = false;

  [[nodiscard]] bool empty() const { return shares.empty(); }
  [[nodiscard]] bool operator==(const Rule& other) const;
  /// find() returns the share with the same tag and value as `like`, and whole() returns the 100% share. Both return
  /// null if there is no such share.
  [[nodiscard]] const Share* find(const Share& like) const;
  [[nodiscard]] const Share* whole() const;
  /// Returns the side of the share with the same tag and value as `like`, or kOthers.
  [[nodiscard]] Side position_of(const Share& like) const;
  /// Returns true if both rules give 100% to the same tag and value, or if neither has a 100% share.
  [[nodiscard]] bool has_whole_of(const Rule& other) const;
  /// Returns the name of the tag that tells versions apart: that of the 100% share, or else of the newest share.
  /// REQUIRES: !empty().
  [[nodiscard]] std::string_view version_tag() const;
  /// Returns the part of the requests that `side` should get. The results for all sides add up to kWhole.
  [[nodiscard]] std::uint16_t wanted(Side side) const;
  /// Returns a task's side. `value_of(name)` must return the value of the task's tag, or an empty string if it is
  /// unset. If the task matches several shares, the smallest share applies.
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

// The parse functions and change_rule() return an error message that suggests a fix, or an empty string on success.
// After an error, the output argument is unspecified.
/// Accepts "5%", "5 %", "0.25%" and "0,25%". The percent sign is optional.
[[nodiscard]] std::string parse_amount(std::string_view text, std::uint16_t& out);
/// Parses text such as "version=v2".
[[nodiscard]] std::string parse_tag(std::string_view text, Share& out);
/// Parses a whole rule, with any whitespace between the tokens. Blank text gives an empty rule.
[[nodiscard]] std::string parse_rule(std::string_view text, Rule& out);
/// Copies the shares and `moves_clients` from `change` into `rule`. Other shares are kept, except that a new 100% share
/// replaces the previous 100% share.
[[nodiscard]] std::string change_rule(Rule& rule, const Rule& change);

/// Returns a warning if the user may have meant `amount` as a fraction: "0.5" means 0.5% here, not 50%. Otherwise
/// returns an empty string.
[[nodiscard]] std::string note_on_fraction(std::string_view amount);

/// Returns how far a side's actual share may deviate from `wanted` before shoal reports it. The tolerance is a tenth of
/// `wanted`, up to half a percentage point.
[[nodiscard]] std::uint32_t tolerance_of(std::uint32_t wanted);

/// Formats 500 as "5%", and 25 as "0.25%".
[[nodiscard]] std::string amount_text(std::uint32_t amount);
/// Returns text such as "version=v2".
[[nodiscard]] std::string tag_text(const Share& share);
[[nodiscard]] std::string to_text(const Rule& rule);

}  // namespace shoal::share
