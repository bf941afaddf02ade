#include "etcd/notices.h"

#include <utility>

namespace shoal::etcd {
namespace {

// A flag is an etcd lease without keys, which one process creates ("raises") and others poll. A task raises kReadmit to
// ask sidecars to put its server back into rotation. That flag stays raised long enough for each sidecar to poll it at
// least twice. A sidecar's polls are normally at most 750 ms apart.
constexpr Duration kReadmitRaisedFor = 2s;
// A sidecar stops tracking a flag this long after the caller last asked for the flag or, for kFailing, after the flag
// was last seen raised. This must exceed the 3.75 s that a task may take to raise an expired flag again.
constexpr Duration kInterestLasts = 5s;
constexpr std::size_t kInterestsPerNode = 4;
// A task that has not served well polls its track record every second at first, because a deployment depends on it. A
// task without requests would do so forever, so the gap grows to this fraction of the time without news. The longest
// gap still catches a flag that is raised only once.
constexpr Duration kLookGapMin = 1s;
constexpr Duration kLookGapMax = LeaseFlags::kTtl - 2s;
constexpr int kQuietTimePerLookGap = 30;

}  // namespace

void KeyNotices::follow(Instant now, std::int64_t lease, bool is_failing) {
  if (lease == lease_ && is_failing == is_failing_) return;
  for (const Flag flag : {Flag::kFailing, Flag::kSharedFailure, Flag::kReadmit}) flags_.drop(now, {lease_, flag});
  if (std::exchange(lease_, lease) != lease) {
    news_at_ = now;
    look_at_ = lease == 0 || has_served_well_ ? kNever : now + kLookGapMin;
  }
  is_failing_ = is_failing;
  if (!is_failing || lease == 0) return;
  flags_.raise(now, {lease, Flag::kFailing});
  flags_.watch(now, {lease, Flag::kSharedFailure});
}

void KeyNotices::readmit(Instant now) {
  if (lease_ == 0) return;
  flags_.raise(now, {lease_, Flag::kReadmit});
  readmit_until_ = earlier(readmit_until_, now + kReadmitRaisedFor);
}

KeyNotices::News KeyNotices::take_news(Instant now) {
  News news;
  for (LeaseFlags::Result result; flags_.take_result(result);) {
    if (!result.is_raised || result.id.lease != lease_) continue;
    news.is_failure_shared = news.is_failure_shared || result.id.flag == Flag::kSharedFailure;
    news.has_served_well = news.has_served_well || result.id.flag == Flag::kServedWell;
    news.fails_untried = news.fails_untried || result.id.flag == Flag::kFailsUntried;
    news.is_in_rotation = news.is_in_rotation || result.id.flag == Flag::kInRotation;
    news.is_refused = news.is_refused || result.id.flag == Flag::kRefused;
  }
  was_in_rotation_ = was_in_rotation_ || news.is_in_rotation;
  if (news.fails_untried || news.is_in_rotation || news.is_refused) {
    news_at_ = now;
    look_at_ = earlier(look_at_, now + kLookGapMin);
  }
  has_served_well_ = has_served_well_ || news.has_served_well;
  if (has_served_well_) look_at_ = kNever;
  return news;
}

void KeyNotices::on_deadline(Instant now) {
  if (now >= look_at_) {
    look_at_ = now + std::clamp<Duration>((now - news_at_) / kQuietTimePerLookGap, kLookGapMin, kLookGapMax);
    flags_.look(now, {lease_, was_in_rotation_ ? Flag::kServedWell : Flag::kInRotation});
    flags_.look(now, {lease_, was_in_rotation_ ? Flag::kFailsUntried : Flag::kRefused});
  }
  if (now >= readmit_until_) {
    readmit_until_ = kNever;
    flags_.drop(now, {lease_, Flag::kReadmit});
  }
  flags_.on_deadline(now);
}

void SidecarNotices::add(Instant now, std::string_view node, LeaseFlags::Id id) {
  if (id.lease == 0 || (interests_.size() >= kInterestsPerNode * nodes_max_ && !interests_.contains(id))) return;
  Interest& interest = interests_[id];
  if (interest.node.empty()) interest.node = node;
  interest.until = now + kInterestLasts;
  id.flag == Flag::kFailing || id.flag == Flag::kReadmit ? flags_.watch(now, id) : flags_.raise(now, id);
}

void SidecarNotices::on_withdrawn(Instant now, std::string_view node, std::int64_t lease) {
  add(now, node, {lease, Flag::kFailing});
}

void SidecarNotices::on_ready(Instant now, std::string_view node) {
  const auto found = failing_.find(node);
  if (found == failing_.end()) return;
  const LeaseFlags::Id id{found->second, Flag::kFailing};
  flags_.drop(now, id);
  interests_.erase(id);
  failing_.erase(found);
}

void SidecarNotices::on_ejected(Instant now, std::string_view node, std::int64_t lease) {
  add(now, node, {lease, Flag::kReadmit});
}

void SidecarNotices::tell_shared_failure(Instant now, std::string_view node) {
  const auto found = failing_.find(node);
  if (found != failing_.end()) add(now, node, {found->second, Flag::kSharedFailure});
}

void SidecarNotices::tell(Instant now, std::string_view node, LeaseFlags::Id id) {
  if (id.flag == Flag::kRefused || id.flag == Flag::kFailsUntried) return add(now, node, id);
  if (id.lease != 0) flags_.pulse(now, id);
}

void SidecarNotices::on_answers(Instant now, const OnNews& on_news) {
  for (LeaseFlags::Result result; flags_.take_result(result);) {
    const auto found = interests_.find(result.id);
    if (found == interests_.end()) continue;
    Interest& interest = found->second;
    const auto [lease, flag] = result.id;
    const bool has_risen = !std::exchange(interest.is_raised, result.is_raised) && result.is_raised;
    if (flag == Flag::kReadmit && has_risen) on_news(interest.node, News::kReadmit);
    if (flag == Flag::kFailing && result.is_raised) interest.until = now + kInterestLasts;
    if (flag == Flag::kFailing && has_risen && std::exchange(failing_[interest.node], lease) != lease)
      on_news(interest.node, News::kFailing);
    if (now < interest.until) continue;
    const auto failing = failing_.find(interest.node);
    if (flag == Flag::kFailing && failing != failing_.end() && failing->second == lease) {
      failing_.erase(failing);
      on_news(interest.node, News::kNotFailing);
    }
    flags_.drop(now, result.id);
    interests_.erase(found);
  }
}

}  // namespace shoal::etcd
