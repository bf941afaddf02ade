#include "sim/rules/world.h"

#include <algorithm>
#include <utility>

namespace shoal::test::rules {
namespace {

constexpr Duration kFailureSeenAfter = 4s;
constexpr Duration kRequestTimeout = 2s;

bool reaches(const Member& from, const Member& to) { return from.is_alive && to.is_alive && from.side == to.side; }

}  // namespace

Member::Member(World& world, std::string node, bool as_sidecar, Rng rng)
    : name(std::move(node)), is_sidecar(as_sidecar), sync(book, *this, as_sidecar, rng), world_(world) {}

void Member::merge(const share::VersionedRule& rule, std::string_view /*from*/) {
  const share::VersionedRule* const known = book.find(rule.backend);
  if (world_.plant == Plant::kTiesStay && known != nullptr && known->version == rule.version) return;
  book.merge(rule);
}

std::size_t Member::members() const { return world_.tells_only_of_sidecars ? world_.size() : sees.size() + 1; }

std::string Member::pick_task(Rng& rng) const {
  std::string picked;
  std::uint64_t seen = 0;
  for (const auto& [node, sidecar] : sees) {
    if (!sidecar && !world_.find(node).is_prototype && rng.one_in(++seen)) picked = node;
  }
  return picked;
}

std::vector<Member*> World::living() const {
  std::vector<Member*> out;
  for (const auto& member : members_) {
    if (member->is_alive) out.push_back(member.get());
  }
  return out;
}

Member& World::start(bool is_sidecar, bool is_prototype) {
  members_.push_back(std::make_unique<Member>(*this, std::to_string(members_.size()), is_sidecar, rng.fork()));
  Member& member = *members_.back();
  member.is_prototype = is_prototype;
  // On joining the cluster, a member learns of the reachable members without the gossip delay.
  for (const auto& other : members_) tell(member, *other);
  gossip(member, {});
  return member;
}

void World::kill(Member& member) {
  member.is_alive = false;
  gossip(member, kFailureSeenAfter);
}

void World::partition(bool is_cut) {
  for (Member* member : living()) member->side = is_cut ? static_cast<int>(rng.below(2)) : 0;
  for (Member* member : living()) gossip(*member, kFailureSeenAfter);
}

void World::gossip(Member& of, Duration least) {
  if (tells_only_of_sidecars && !of.is_sidecar) return;
  for (Member* to : living()) after(least + rng.below(gossip_delay), [this, to, &of] { tell(*to, of); });
}

void World::tell(Member& to, Member& of) {
  if (&to == &of || !to.is_alive || (tells_only_of_sidecars && !of.is_sidecar)) return;
  const bool is_there = reaches(of, to);
  const bool is_new = is_there && to.sees.emplace(of.name, of.is_sidecar).second;
  if (!is_there && to.sees.erase(of.name) == 0) return;
  if (to.is_prototype) return;
  if (is_there && of.is_sidecar) {
    to.sync.on_sidecar(now_, of.name, of.tag);
  } else {
    to.sync.on_other(now_, of.name);
  }
  // A sidecar asks each newly discovered task to announce itself.
  if (is_new && to.is_sidecar && !of.is_sidecar) send(to, of, [this, &of, &to] { announce(of, to); });
  after({}, [this, &to] { pump(to); });
}

void World::send(const Member& from, const Member& to, const std::function<void()>& arrive) {
  for (int copies = rng.chance_ppm(repeat_ppm) ? 2 : 1; copies > 0; --copies) {
    if (!reaches(from, to) || rng.chance_ppm(loss_ppm)) continue;
    after(rng.below(rng.one_in(20) ? Duration(300ms) : Duration(5ms)), [&to, arrive] {
      if (to.is_alive) arrive();
    });
  }
}

void World::announce(Member& task, Member& sidecar) {
  const bool carries = !task.book.all().empty() && plant != Plant::kAnnouncesNothing;
  send(task, sidecar, [this, &task, &sidecar, carries, page = share::page_for(task.book, "web")] {
    if (carries) sidecar.sync.on_announced(now_, task.name, page);
    sidecar.has_server_waiting = true;
    pump(sidecar);
  });
}

/// Sends a request up to three times and accepts the first response, as the real DirectQueries class does.
void World::request(Member& from, const share::RuleSync::Request& request) {
  Member& to = find(request.node);
  const auto is_open = std::make_shared<bool>(true);
  const auto page = std::make_shared<const share::RulePage>(request.page);
  most_open = std::max(most_open, ++from.requests_open);
  const auto end = [this, &from, &to, is_open](const share::RulePage* answer) {
    if (!std::exchange(*is_open, false)) return;
    --from.requests_open;
    from.sync.on_answer(now_, to.name, answer);
    pump(from);
  };
  const auto arrive = [this, &from, &to, page, end] {
    share::RulePage asked = *page;
    if (plant == Plant::kOnlyPulls) asked.rules.clear();
    const auto answer = std::make_shared<const share::RulePage>(to.sync.answer(from.name, asked));
    to.requests_got.push_back(now_);
    send(to, from, [end, answer] { end(answer.get()); });
    pump(to);
  };
  for (const Duration delay : {0ms, 400ms, 1000ms}) {
    after(delay, [this, &from, &to, is_open, arrive] {
      if (!*is_open) return;
      ++requests;
      send(from, to, arrive);
    });
  }
  after(kRequestTimeout, [end] { end(nullptr); });
}

void World::pump(Member& member) {
  if (!member.is_alive) return;
  while (const auto due = member.sync.poll(now_)) request(member, *due);
  const share::DigestText tag = share::digest_text(member.book.digest());
  if (member.is_sidecar && std::exchange(member.tag, tag) != tag) gossip(member, {});
  const bool may_enable = !member.sync.awaits_rules() || plant == Plant::kNeverWaits;
  if (may_enable && std::exchange(member.has_server_waiting, false) && on_enable) on_enable(member);
  const Instant deadline = std::max(member.sync.next_deadline(), now_);
  if (std::exchange(member.timer, deadline) == deadline || deadline == kNever) return;
  after(deadline - now_, [this, &member, deadline] {
    if (member.timer != deadline) return;
    member.timer = kNever;
    pump(member);
  });
}

share::VersionedRule World::command(Member& at, std::string_view backend, std::string_view text) {
  std::vector<Member*> sidecars;
  std::uint64_t seen = 0;
  for (const auto& [node, is_sidecar] : at.sees) {
    if (!is_sidecar) continue;
    sidecars.push_back(&find(node));
    const share::VersionedRule* const known = sidecars.back()->book.find(backend);
    if (known != nullptr && reaches(at, *sidecars.back())) seen = std::max(seen, known->version);
  }
  const std::int64_t unix_ms = 1'800'000'000'000 + at.clock_ms + to_ms(now_.time_since_epoch());
  const share::VersionedRule rule{
      backend,
      plant == Plant::kClockAlone ? static_cast<std::uint64_t>(unix_ms) : next_version(at.book, backend, unix_ms, seen),
      text};
  at.merge(rule, at.name);
  pump(at);
  for (Member* sidecar : sidecars) {
    send(at, *sidecar, [this, sidecar, rule] {
      sidecar->merge(rule, {});
      pump(*sidecar);
    });
  }
  return rule;
}

void World::run_for(Duration time) {
  const Instant end = now_ + time;
  while (!events_.empty() && events_.begin()->first <= end) {
    const auto event = events_.extract(events_.begin());
    now_ = event.key();
    event.mapped()();
  }
  now_ = end;
}

}  // namespace shoal::test::rules
