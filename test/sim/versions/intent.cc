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
  if (is_switch) previous_ = kVersions;
  for (std::size_t version = 0; version < kVersions; ++version) {
    const bool had_all = rule_.whole() != nullptr && rule_.whole()->has_tag_of(share_of(version));
    if (is_switch && had_all && next.whole() != nullptr) previous_ = version;
  }
  rule_ = next;
  was_idle_ = {};
  for (std::size_t version = 0; version < kVersions; ++version) {
    if (is_chosen(version)) has_stood_in_[version] = false;
  }
}

bool Intent::is_only_choice(std::size_t version, const Counts& counts) const {
  for (std::size_t other = 0; other < kVersions; ++other) {
    if (other != version && counts[other].tasks > 0 && (is_chosen(other) || may_succeed(other))) return false;
  }
  const bool has_all = !rule_.empty() && rule_.wanted(rule_.position_of(share_of(version))) == share::kWhole;
  return has_all && counts[version].tasks == 1 && counts[version].healthy == 1;
}

std::size_t Intent::only_fallback(const Counts& counts) const {
  if (previous_ == kVersions || rule_.find(share_of(previous_)) != nullptr || rule_.whole() == nullptr)
    return kVersions;
  for (std::size_t version = 0; version < kVersions; ++version) {
    const VersionCount& count = counts[version];
    const bool has_all = rule_.wanted(rule_.position_of(share_of(version))) == share::kWhole;
    const bool is_quiet = has_all ? count.tasks > 0 && count.healthy == count.tasks
                                  : !is_chosen(version) && count.serving == 0 && !may_succeed(version);
    if (!is_quiet) return kVersions;
  }
  return counts[previous_].tasks == 1 && counts[previous_].healthy == 1 ? previous_ : kVersions;
}

std::string Intent::judge_pause(std::size_t version, const Counts& counts, Duration waited, bool may_wait) const {
  VersionCount others;
  for (std::size_t other = 0; other < kVersions; ++other) {
    others.healthy += other == version ? 0 : counts[other].healthy;
    others.serving += other == version ? 0 : counts[other].serving;
  }
  // HAProxy holds a request for 30 s, of which up to 2 s have passed before `waited` began.
  if (may_wait && waited < 20s && others.serving > 0) return "another version stands in during a planned pause";
  const bool is_late = waited > (may_wait ? 26s : 1s) && others.healthy > 0 && others.serving == 0;
  return is_late ? "no other version stands in, although requests must not wait any longer" : "";
}

std::string Intent::judge_stand_ins(const Counts& counts, bool binds_clients) {
  const bool previous_can_serve = previous_ < kVersions && rule_.find(share_of(previous_)) == nullptr &&
                                  !is_chosen(previous_) && counts[previous_].healthy > 0;
  VersionCount chosen;
  for (std::size_t version = 0; version < kVersions; ++version) {
    chosen.tasks += is_chosen(version) ? counts[version].tasks : 0;
    chosen.healthy += is_chosen(version) ? counts[version].healthy : 0;
  }
  for (std::size_t version = 0; version < kVersions; ++version) {
    const VersionCount& count = counts[version];
    if (is_chosen(version)) continue;
    has_stood_in_[version] = has_stood_in_[version] || (binds_clients && was_idle_[version] && count.serving > 0);
    was_idle_[version] = was_idle_[version] || count.serving == 0;
    if (has_stood_in_[version] && chosen.healthy > 0 && count.serving == 0 && count.bound > 0)
      return "a former stand-in keeps its clients";
    const bool is_out_of_turn = previous_can_serve && version != previous_ && !may_succeed(version) &&
                                count.serving > 0 && counts[previous_].serving < counts[previous_].healthy;
    if (is_out_of_turn) return "an older version stands in before the one that served last";
    const bool suffices = previous_can_serve && counts[previous_].healthy == counts[previous_].tasks;
    if (suffices && chosen.tasks == 0 && version != previous_ && !may_succeed(version) && count.serving > 0)
      return "an older version stands in beside the one that served last";
  }
  return {};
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
