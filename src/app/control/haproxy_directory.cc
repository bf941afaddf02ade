#include "app/control/haproxy_directory.h"

#include <algorithm>
#include <array>
#include <charconv>
#include <utility>

#include "app/control/member_sample.h"
#include "app/control/rule_exchanges.h"
#include "base/words.h"
#include "gossip/member_status.h"
#include "reactor/system.h"

namespace shoal::app {
namespace {

// Each QueryClient in a process needs its own lane, which is a range of query ids.
constexpr std::uint8_t kHaproxiesLane = 6;
// These are the timeouts of a query's three attempts. Two exchanges in a row must fit into the 3 s of a command.
constexpr std::array<Duration, 3> kListWaits = {250ms, 350ms, 600ms};
// The lists of this many members are fetched, so that one dead member does not hide an absent sidecar.
constexpr std::size_t kListPartners = 3;
// `shoal force-leave` tells this many sidecars and this many tasks. The others hear of it in their next exchange.
constexpr std::size_t kDismissalPartners = 16;
// While a sidecar is absent, the pause between two exchanges doubles within these bounds.
constexpr Duration kListPauseFirst = 200ms;
constexpr Duration kListPauseMost = 10s;
// This leaves room for the first line of a message.
constexpr std::size_t kListBytesMax = announce::kPayloadBytesMax - 80;

// A message begins with the line "STANDING UNIX_MS SEAL". The last two words are present only with tokens.
constexpr std::string_view kKnowsThePast = "settled";
constexpr std::string_view kMayLackThePast = "new";

bool has_haproxy_mark(const serf::Member& sidecar) { return announce::haproxy_mark_in(sidecar.meta()).has_value(); }

}  // namespace

HaproxyDirectory::HaproxyDirectory(reactor::Loop& loop, GossipDriver& gossip, bool is_sidecar)
    : loop_(loop),
      gossip_(gossip),
      is_sidecar_(is_sidecar),
      rng_(reactor::entropy_u64()),
      pause_(kListPauseFirst, kListPauseMost),
      timer_(loop, [this] { on_timer(); }) {}

// ---- the list

void HaproxyDirectory::list(Done done) {
  struct Round {
    Done done;
    int pending = 2;
    admin::Haproxies stored{};
  };
  const auto round = std::make_shared<Round>(Round{std::move(done)});
  const auto end_step = [this, round] {
    if (--round->pending == 0) round->done(joined_with(std::move(round->stored)));
  };
  refresh(end_step);
  if (store_ == nullptr) return end_step();
  store_->list_haproxies({}, [round, end_step](admin::Haproxies stored, bool /*has_dismissed*/) {
    round->stored = std::move(stored);
    end_step();
  });
}

/// Adds the HAProxies that gossip shows to those in etcd. A sidecar is absent only if neither of the two reaches it.
admin::Haproxies HaproxyDirectory::joined_with(admin::Haproxies stored) {
  using State = announce::HaproxyList::State;
  // gossip reaches the sidecars too, so the operator may never have given shoal access to these keys.
  if (gossip_.is_on()) stored.error.clear();
  for (const announce::HaproxyList::Entry& entry : list_.entries(loop_.now())) {
    const admin::ListedHaproxy* const known = stored.find(entry.name);
    if ((known != nullptr && !known->is_absent) || entry.state == State::kPresumedGone) continue;
    std::erase_if(stored.listed, [&entry](const admin::ListedHaproxy& each) { return each.sidecar == entry.name; });
    if (entry.may_serve()) stored.listed.push_back({entry.name, entry.is_absent(), entry.state == State::kFailed});
  }
  return stored;
}

bool HaproxyDirectory::is_listed(std::string_view sidecar) { return joined_with({}).find(sidecar) != nullptr; }

void HaproxyDirectory::dismiss(const std::string& sidecar, std::function<void(bool, const std::string&)> done) {
  const auto change_store = [this, sidecar, done = std::move(done)](bool was_known) {
    if (store_ == nullptr) return done(was_known, {});
    store_->list_haproxies(sidecar, [this, was_known, done](const admin::Haproxies& stored, bool has_dismissed) {
      done(was_known || has_dismissed, gossip_.is_on() ? std::string() : stored.error);
    });
  };
  refresh([this, sidecar, change_store] {
    if (!list_.dismiss(loop_.now(), sidecar)) return change_store(false);
    exchange({kDismissalPartners, gossip_.trust() != nullptr && !is_sidecar_ ? 0 : kDismissalPartners},
             [change_store](bool /*is_settled*/) { change_store(true); });
  });
}

void HaproxyDirectory::follow(std::string_view name, const serf::Member* member, serf::MemberEventKind kind) {
  if (gossip_.trust() != nullptr) list_.distrust_gossip();
  if (member != nullptr && member->role() == MemberRole::kSidecar) {
    return list_.on_sidecar(loop_.now(), name, member->endpoint(), gossip::member_status(kind, member),
                            announce::haproxy_mark_in(member->meta()).value_or(announce::HaproxyMark{}));
  }
  // A force-leave with --prune has removed the member by the time that its leave is reported.
  const bool has_left = member == nullptr && kind == serf::MemberEventKind::kLeave;
  list_.on_sidecar(loop_.now(), name, {}, has_left ? MemberStatus::kLeft : MemberStatus::kReaped, {});
}

void HaproxyDirectory::follow_members() {
  const serf::Members& members = gossip_.members();
  std::vector<std::string> names;
  for (const announce::HaproxyList::Entry& entry : list_.entries(loop_.now())) {
    if (entry.state == announce::HaproxyList::State::kPresent) names.push_back(entry.name);
  }
  for (const serf::Slot slot : members.slots()) {
    const serf::Member& member = members[slot];
    if (member.status == serf::Status::kAlive && member.role() == MemberRole::kSidecar) {
      names.emplace_back(member.name.view());
    }
  }
  for (const std::string& name : names) follow(name, members.get(name), serf::MemberEventKind::kUpdate);
}

void HaproxyDirectory::on_member(const serf::MemberEvent& event, const serf::Member* member) {
  const Instant now = loop_.now();
  const bool is_sidecar = member != nullptr && member->role() == MemberRole::kSidecar;
  follow(event.name.view(), member, event.kind);
  if (event.name == gossip_.name() || gossip_.is_observer()) return;
  // A sidecar that joins may come from the other side of a partition, and know of others that went meanwhile.
  const bool meets_sidecar = is_sidecar && is_sidecar_ && event.kind == serf::MemberEventKind::kJoin;
  if (!std::exchange(has_met_a_member_, true) || meets_sidecar) knows_the_past_ = false;
  if (knows_the_past_ && !(is_sidecar && list_.has_absent(now))) return;
  pause_.reset();
  timer_.at(earlier(timer_.deadline(), now + rng_.jittered(pause_.take())));
}

void HaproxyDirectory::on_timer() {
  refresh([this] {
    if (list_.has_absent(loop_.now()))
      timer_.at(earlier(timer_.deadline(), loop_.now() + rng_.jittered(pause_.take())));
  });
}

// ---- exchanges with other members

void HaproxyDirectory::refresh(std::function<void()> done) {
  if (!gossips()) return done();
  follow_members();
  if (knows_the_past_ && !list_.has_absent(loop_.now())) return done();
  exchange({kListPartners, 0}, [this, done = std::move(done)](bool is_settled) {
    const auto finish = [this, done](bool /*is_settled*/) {
      knows_the_past_ = true;
      done();
    };
    // A task with a token cannot ask other tasks.
    const bool asks_tasks = !is_settled && (gossip_.trust() == nullptr || is_sidecar_);
    asks_tasks ? exchange({0, kListPartners}, finish) : finish(true);
  });
}

void HaproxyDirectory::exchange(Reach reach, std::function<void(bool)> done) {
  struct Round {
    std::function<void(bool)> done;
    int pending = 1;
    bool is_settled = false;
  };
  const auto round = std::make_shared<Round>(Round{std::move(done)});
  const auto on_answer = [this, round](std::optional<Bytes> answer) {
    if (answer && take_message(as_text(*answer))) round->is_settled = true;
    if (--round->pending == 0) round->done(round->is_settled);
  };
  const std::string message = own_message();
  for (const MemberRole role : {MemberRole::kSidecar, MemberRole::kTask}) {
    const auto partners = role == MemberRole::kTask ? sample_members(gossip_, role, reach.tasks, runs_shoal)
                                                    : sample_members(gossip_, role, reach.sidecars, has_haproxy_mark);
    for (const serf::Member* const member : partners) {
      if (queries_ == nullptr) {
        queries_ = std::make_unique<QueryClient>(loop_, gossip_, announce::DirectQueries::kPendingMax, kHaproxiesLane);
      }
      const announce::DirectQueries::Request request{member->name.view(), member->endpoint(), announce::kHaproxiesQuery,
                                                     as_bytes(message), kListWaits};
      if (queries_->start(request, on_answer)) ++round->pending;
    }
  }
  on_answer(std::nullopt);
}

void HaproxyDirectory::on_query(std::uint64_t ref, Bytes payload) {
  // The response is made first, because a task with a token must hand back its sealed list before it gets another.
  gossip_.answer(ref, as_bytes(own_message()));
  take_message(as_text(payload));
  if (timer_.deadline() == kNever && list_.has_absent(loop_.now())) timer_.at(loop_.now() + kListPauseMost);
}

std::string HaproxyDirectory::own_message() {
  const TrustDriver* const trust = gossip_.trust();
  if (trust != nullptr && !is_sidecar_) return list_.has_absent(loop_.now()) ? sealed_ : std::string();
  std::string head(is_sidecar_ && knows_the_past_ ? kKnowsThePast : kMayLackThePast);
  const std::string lines = list_.text(loop_.now(), kListBytesMax);
  if (trust != nullptr) {
    const std::string time = std::to_string(reactor::wall_clock_ms());
    head.append(" ").append(time).append(" ").append(trust->guard().verifier()->seal_of_list(time + "\n" + lines));
  }
  return head + "\n" + lines;
}

bool HaproxyDirectory::take_message(std::string_view message) {
  std::string_view lines = message;
  std::string_view head = take_until(lines, '\n');
  const bool is_settled = take_word(head) == kKnowsThePast;
  Duration age{};
  const TrustDriver* const trust = gossip_.trust();
  if (trust != nullptr && is_sidecar_) {
    const std::string_view time = take_word(head);
    if (!trust->guard().verifier()->is_sealed_list(std::string(time).append("\n").append(lines), take_word(head))) {
      return false;
    }
    std::int64_t unix_ms = 0;
    std::from_chars(time.begin(), time.end(), unix_ms);
    age = std::chrono::milliseconds(
        std::clamp<std::int64_t>(reactor::wall_clock_ms() - unix_ms, 0, to_ms(announce::HaproxyList::kListedFor)));
  }
  // A proxy that has just started has an empty list, which must not replace the one that it is about to need.
  if (trust != nullptr && !is_sidecar_ && is_settled) sealed_ = message;
  list_.merge(loop_.now(), lines, loop_.now() - age);
  return is_settled;
}

}  // namespace shoal::app
