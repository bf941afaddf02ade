#include "app/task/sidecar_poll.h"

#include <algorithm>
#include <utility>

#include "base/safe_text.h"

namespace shoal::app {
namespace {

// Clients get a bad worker's errors for up to this long before the task knows. Each query makes a sidecar read
// HAProxy's counters, so a much shorter pause would burden a large cluster.
constexpr Duration kSidecarPollPause = 300ms;
// A sidecar counts as silent after this time without a response, even if no query has failed.
constexpr Duration kSidecarSilentAfter = 4s;
// Commands need the rest of the queries that QueryClient allows.
constexpr std::size_t kPollQueriesMax = 16;

}  // namespace

void SidecarPoll::Turn::end(Instant asked_at, Instant now) {
  // In a large cluster a query takes longer, and the pause grows with it.
  next_at = now + std::clamp<Duration>(now - asked_at, kSidecarPollPause, 1s);
}

void SidecarPoll::begin() {
  began_at_ = task_.loop.now();
  std::erase_if(sources_, [](const auto& each) { return each.second.turn.next_at != kNever; });
  for (Turn* const turn : {&haproxies_turn_, &etcd_turn_}) {
    if (turn->next_at != kNever) turn->next_at = began_at_;
  }
  haproxies_ = {};
  lost_ = {};
  has_haproxies_ = false;
  has_asked_etcd_ = task_.etcd.sidecars() == nullptr;
}

void SidecarPoll::poll() {
  if (began_at_ == kNever) begin();
  poll_haproxies();
  poll_members();
  poll_etcd(false);
  poll_etcd(true);
}

void SidecarPoll::poll_haproxies() {
  const Instant now = task_.loop.now();
  if (now < haproxies_turn_.next_at) return;
  haproxies_turn_.next_at = kNever;
  task_.haproxies.list([this](const admin::Haproxies& haproxies) {
    haproxies_turn_.next_at = task_.loop.now() + 1s;
    has_haproxies_ = true;
    // While the list is unreadable, the HAProxies that it had may still be serving.
    haproxies_.error = haproxies.error;
    if (haproxies.error.empty()) haproxies_.listed = haproxies.listed;
  });
}

void SidecarPoll::poll_members() {
  if (!cluster_.gossip.started()) return;
  const Instant now = task_.loop.now();
  for (auto& [name, source] : sources_) source.is_member = false;
  const serf::Members& members = cluster_.gossip.members();
  for (const serf::Slot slot : members.slots()) {
    const serf::Member& member = members[slot];
    if (member.status != serf::Status::kAlive || member.role() != MemberRole::kSidecar) continue;
    Source* const source = source_of(std::string(member.name.view()));
    if (source == nullptr) continue;
    source->is_foreign = !runs_shoal(member);
    source->is_member = true;
    if (source->is_foreign || now < source->turn.next_at || queries_pending_ == kPollQueriesMax) continue;
    if (source->survey == nullptr) source->survey = std::make_unique<ServersSurvey>(task_.loop, cluster_.queries);
    source->turn.next_at = kNever;
    ++queries_pending_;
    source->survey->begin_each({&member}, [this, source, now](const ServersSurvey::Lists& lists) {
      --queries_pending_;
      source->turn.end(now, task_.loop.now());
      take(*source, now, lists.front().error.empty() ? &lists.front() : nullptr);
    });
  }
}

void SidecarPoll::poll_etcd(bool asks_silent) {
  const Instant now = task_.loop.now();
  Turn& turn = asks_silent ? silent_turn_ : etcd_turn_;
  if (task_.etcd.sidecars() == nullptr || now < turn.next_at) return;
  std::vector<std::string> skipped;
  for (const auto& [name, source] : sources_) {
    if ((source.is_member && !source.is_foreign) || source.has_failed != asks_silent) skipped.push_back(name);
  }
  if (asks_silent && skipped.size() == sources_.size()) return;
  turn.next_at = kNever;
  task_.etcd.sidecars()->ask_each(
      std::string(kServersQuestion), std::move(skipped), [this, &turn, now](const EtcdRuleStore::Answers& answers) {
        // The wait for a silent sidecar is no sign of a large cluster.
        const bool has_waited = std::any_of(answers.sidecars.begin(), answers.sidecars.end(),
                                            [](const auto& each) { return !each.answer; });
        turn.end(has_waited ? task_.loop.now() : now, task_.loop.now());
        take_from_etcd(now, answers);
      });
}

void SidecarPoll::take_from_etcd(Instant asked_at, const EtcdRuleStore::Answers& answers) {
  has_asked_etcd_ = true;
  is_etcd_forbidden_ = answers.is_forbidden;
  for (const etcd::Survey::Sidecar& sidecar : answers.sidecars) {
    const std::string name = plain_text(sidecar.name);
    Source* const source = source_of(name);
    if (source == nullptr) continue;
    // A list that is too long for etcd will never arrive, so it counts as an empty one.
    std::vector<admin::SidecarServers> told;
    if (!sidecar.answer || !from_json(*sidecar.answer, told) || told.size() != 1) told.assign(1, {});
    told.front().name = name;
    take(*source, asked_at, sidecar.answer ? &told.front() : nullptr);
  }
}

void SidecarPoll::take(Source& source, Instant asked_at, const admin::SidecarServers* list) {
  if (asked_at < began_at_ || asked_at < source.asked_at) return;
  source.has_failed = list == nullptr;
  if (list == nullptr) return;
  source.asked_at = asked_at;
  source.heard_at = task_.loop.now();
  source.list = *list;
  lost_.on_list(source.heard_at, *list);
  ++version_;
}

SidecarPoll::Source* SidecarPoll::source_of(const std::string& name) {
  const bool has_room = sources_.size() < announce::HaproxyList::kEntriesMax;
  return has_room || sources_.contains(name) ? &sources_[name] : nullptr;
}

bool SidecarPoll::responds(const Source& source) const {
  return !source.has_failed && source.asked_at >= began_at_ && task_.loop.now() - source.heard_at < kSidecarSilentAfter;
}

std::vector<std::string> SidecarPoll::awaited() const {
  std::vector<std::string> names;
  for (const admin::ListedHaproxy& haproxy : haproxies_.listed) {
    const auto found = sources_.find(haproxy.sidecar);
    const bool is_member = found != sources_.end() && found->second.is_member;
    const bool cannot_be_asked = is_member ? found->second.is_foreign : is_etcd_forbidden_;
    if (haproxy.is_absent || !cannot_be_asked) names.push_back(haproxy.sidecar);
  }
  return names;
}

bool SidecarPoll::is_unseen(const std::string& sidecar) const {
  if (haproxies_.find(sidecar)->is_absent) return true;
  const auto found = sources_.find(sidecar);
  if (found != sources_.end() && responds(found->second)) return false;
  return (found != sources_.end() && found->second.has_failed) || task_.loop.now() - began_at_ >= kSidecarSilentAfter;
}

task::Sight SidecarPoll::sight() const {
  if (began_at_ == kNever) return {};
  task::Sight sight{has_haproxies_ ? kNever : Instant{}, is_etcd_lost()};
  for (const std::string& name : awaited()) {
    const auto found = sources_.find(name);
    sight.until = earlier(sight.until, found != sources_.end() ? found->second.asked_at : Instant{});
    sight.is_lost = sight.is_lost || is_unseen(name) || lost_.has_lost_one(name);
  }
  return sight;
}

std::string SidecarPoll::obstacle() const {
  if (began_at_ == kNever) return {};
  if (is_etcd_lost()) return haproxies_.error;
  for (const std::string& name : awaited()) {
    const std::string shown = plain_text(name);
    if (!is_unseen(name) && lost_.has_lost_one(name)) return "a HAProxy of the sidecar " + shown + " does not answer";
    if (!is_unseen(name)) continue;
    std::string text = "the sidecar ";
    text.append(shown).append(" does not answer; start it, or run `shoal force-leave ").append(shown);
    return text.append("` if its HAProxy is gone for good");
  }
  return {};
}

std::vector<admin::SidecarServers> SidecarPoll::lists(Instant since) const {
  std::vector<admin::SidecarServers> lists;
  for (const auto& [name, source] : sources_) {
    if (responds(source) && source.asked_at >= since) lists.push_back(source.list);
  }
  return lists;
}

}  // namespace shoal::app
