#include "sim/versions/intent.h"

namespace shoal::test::versions {

share::Share share_of(std::size_t version, std::uint16_t amount) {
  share::Share share;
  SHOAL_ASSERT(share::parse_tag("version=v" + std::to_string(version), share).empty());
  share.amount = amount;
  return share;
}

bool Intent::is_chosen(std::size_t version) const { return rule_.wanted(rule_.position_of(share_of(version))) > 0; }

bool Intent::may_succeed(std::size_t version) const {
  return !is_chosen(version) && !is_known_[version] && rule_.find(share_of(version)) == nullptr;
}

void Intent::on_command(const share::Rule& next, const Counts& counts) {
  const bool is_switch = !rule_.has_whole_of(next) || next.whole() == nullptr;
  bool is_deploying = false;
  for (std::size_t version = 0; version < kVersions; ++version) {
    is_deploying = is_deploying || (!is_switch && may_succeed(version) && counts[version].serving > 0);
  }
  for (std::size_t version = 0; version < kVersions; ++version) {
    const share::Share* const before = rule_.find(share_of(version));
    const share::Share* const after = next.find(share_of(version));
    const bool runs = counts[version].tasks > 0;
    is_known_[version] = (runs && !is_deploying) || (is_known_[version] && !is_switch);
    const bool had_requests = before == nullptr ? runs : before->amount > 0 || is_rolled_back_[version];
    const bool loses_clients = next.moves_clients && !next.empty() && after == next.shares.end() - 1;
    is_rolled_back_[version] = after != nullptr && after->amount == 0 && (had_requests || loses_clients);
  }
  rule_ = next;
}

std::string Intent::on_lapse(const share::Rule& next, const Counts& counts) {
  bool has_successor = false;
  for (std::size_t version = 0; version < kVersions; ++version) {
    has_successor = has_successor || (may_succeed(version) && counts[version].tasks > 0);
  }
  for (std::size_t version = 0; version < kVersions; ++version) {
    const share::Share* const before = rule_.find(share_of(version));
    const share::Share* const after = next.find(share_of(version));
    if (before == nullptr && after != nullptr && !may_succeed(version)) return "a known version has inherited a share";
    if (before == nullptr || (after != nullptr && *after == *before)) continue;
    if (before->amount == 0 || counts[version].tasks > 0) return "a share has ended that was still needed";
    if (rule_.wanted(rule_.position_of(*before)) == share::kWhole && !has_successor)
      return "the choice has ended without a successor";
  }
  on_command(next, counts);
  return {};
}

bool Intent::rolled_back_serves(const Counts& counts) const {
  for (std::size_t version = 0; version < kVersions; ++version) {
    if (is_rolled_back_[version] && counts[version].serving > 0) return true;
  }
  return false;
}

std::string Intent::judge(const Counts& counts) const {
  VersionCount all;
  VersionCount chosen;
  std::uint32_t healthy_and_good = 0;
  for (std::size_t version = 0; version < kVersions; ++version) {
    const VersionCount& count = counts[version];
    all.healthy += count.healthy;
    all.serving += count.serving;
    healthy_and_good += is_rolled_back_[version] ? 0 : count.healthy;
    if (!is_chosen(version)) continue;
    if (count.serving < count.healthy) return "a healthy task of a chosen version gets no requests";
    chosen.tasks += count.tasks;
    chosen.healthy += count.healthy;
  }
  if (all.healthy > 0 && all.serving == 0) return "the backend is empty";
  const bool has_enough = chosen.healthy > 0 && 2 * chosen.healthy >= chosen.tasks;
  for (std::size_t version = 0; version < kVersions; ++version) {
    const bool gets_requests = (rule_.moves_clients ? counts[version].bound : counts[version].serving) > 0;
    if (!gets_requests || is_chosen(version)) continue;
    if (is_rolled_back_[version] && healthy_and_good > 0) return "a rolled-back version serves although another could";
    if (has_enough && !may_succeed(version)) return "a standby version serves beside enough chosen tasks";
  }
  return {};
}

}  // namespace shoal::test::versions
