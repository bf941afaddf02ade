#include "announce/announcer_set.h"

#include <algorithm>

#include "base/check.h"

namespace shoal::announce {
namespace {

constexpr std::size_t kSidecarsMax = Announcer::Options{}.sidecars_max;

bool is_about_sidecar(const AnnouncerEffect& effect) {
  return std::holds_alternative<NoSidecar>(effect) || std::holds_alternative<NoAnswer>(effect) ||
         std::holds_alternative<SidecarTableFull>(effect);
}

}  // namespace

AnnouncerSet::AnnouncerSet(std::span<const Target> targets, std::uint64_t start_id, Rng rng, Instant now)
    : outputs_(targets.size()),
      effects_(targets.size() * AnnouncerOutbox::effects_max(kSidecarsMax)),
      history_(kSidecarsMax) {
  SHOAL_ASSERT(!targets.empty() && targets.size() <= kBackendsMax);
  for (const Target& target : targets) {
    const Announcer::Options options{.start_id = start_id, .further = !backends_.empty(), .role = target.role};
    backends_.push_back({target, std::make_unique<Announcer>(options, rng.fork(), now)});
    outputs_.push_back({AnnouncerOutbox(kSidecarsMax), std::nullopt});
  }
}

template <typename Input>
AnnouncerSet::Effects AnnouncerSet::for_each_backend(Input input) {
  effects_.clear();
  for (std::size_t i = 0; i < backends_.size(); ++i) {
    AnnouncerOutbox& out = outputs_[i].outbox;
    out.clear();
    input(i, *backends_[i].announcer, out);
    for (const AnnouncerEffect& effect : out.effects()) collect(i, effect);
  }
  return effects_.view();
}

void AnnouncerSet::collect(std::size_t index, AnnouncerEffect effect) {
  if (auto* query = std::get_if<SendQuery>(&effect)) {
    query->token = query->token * kBackendsMax + index;
    history_.on_announced_to(query->sidecar.view(), query->to);
  }
  if (const auto* drained = std::get_if<AllDrained>(&effect)) {
    outputs_[index].drained = *drained;
  } else if (index == 0 || !is_about_sidecar(effect)) {
    // Every backend sees the same sidecar problems, so report them only once.
    effects_.push_back({backends_[index].of.pool, effect});
  }
}

AnnouncerSet::Effects AnnouncerSet::on_sidecar(Instant now, std::string_view name, const Endpoint& gossip,
                                               MemberStatus status, bool is_shoal) {
  history_.on_member(name, gossip, is_here(status));
  return for_each_backend([&](std::size_t i, Announcer& announcer, AnnouncerOutbox& out) {
    // A sidecar of shoal's Go prototype stores one backend per task, so announcing a second backend would overwrite the
    // first. Tell the other backends' announcers that such a sidecar has left.
    const bool is_skipped = i > 0 && !is_shoal && is_here(status);
    announcer.on_sidecar(now, name, gossip, is_skipped ? MemberStatus::kLeft : status, is_shoal, out);
  });
}

AnnouncerSet::Effects AnnouncerSet::on_solicit(Instant now, std::uint64_t query_ref, std::string_view from,
                                               Bytes payload) {
  return for_each_backend([&](std::size_t i, Announcer& announcer, AnnouncerOutbox& out) {
    i == 0 ? announcer.on_solicit(now, query_ref, from, payload, out) : announcer.on_solicit_answered(now, from, out);
  });
}

AnnouncerSet::Effects AnnouncerSet::on_response(Instant now, std::uint64_t token, std::string_view from,
                                                Bytes payload) {
  return for_each_backend([&](std::size_t i, Announcer& announcer, AnnouncerOutbox& out) {
    if (i != token % kBackendsMax) return;
    announcer.on_response(now, token / kBackendsMax, from, payload, out);
    announcer.each_sidecar([&](const Announcer::SidecarView& sidecar) {
      if (sidecar.name != from || sidecar.answered_at != now) return;
      // A sidecar that restarts under a new name appears twice at one address for a while. Record the name that
      // responded, because it belongs to the running process.
      if (is_here(sidecar.status)) history_.on_member(from, sidecar.gossip, true);
      // A refusal of the task's token says nothing about HAProxy's processes.
      const bool is_blank = sidecar.watch.id == 0 && sidecar.watch.processes == 0;
      if (sidecar.answered == Announcer::Answered::kRefused && is_blank) return;
      history_.on_answer(sidecar.gossip, sidecar.watch);
    });
  });
}

AnnouncerSet::Effects AnnouncerSet::on_send_failed(Instant now, std::uint64_t token) {
  return for_each_backend([&](std::size_t i, Announcer& announcer, AnnouncerOutbox& out) {
    if (i == token % kBackendsMax) announcer.on_send_failed(now, token / kBackendsMax, out);
  });
}

AnnouncerSet::Effects AnnouncerSet::on_deadline(Instant now) {
  return for_each_backend([&](std::size_t, Announcer& announcer, AnnouncerOutbox& out) {
    if (now >= announcer.next_deadline()) announcer.on_deadline(now, out);
  });
}

AnnouncerSet::Effects AnnouncerSet::set_ready(Instant now, std::size_t service, std::uint16_t port,
                                              std::uint16_t weight, WarmUp warm_up) {
  return for_each_backend([&](std::size_t i, Announcer& announcer, AnnouncerOutbox& out) {
    if (backends_[i].of.service != service) return;
    Announcement what;
    what.port = port;
    what.pool = PoolName(backends_[i].of.pool);
    what.weight = weight;
    what.role.warm_up = warm_up;
    announcer.set_ready(now, what, out);
  });
}

AnnouncerSet::Effects AnnouncerSet::set_unready(Instant now, std::optional<std::size_t> service) {
  return for_each_backend([&](std::size_t i, Announcer& announcer, AnnouncerOutbox& out) {
    if (!service || backends_[i].of.service == *service) announcer.set_unready(now, out);
  });
}

AnnouncerSet::Effects AnnouncerSet::depart(Instant now, Duration timeout, bool returns) {
  awaits_drain_ = true;
  return for_each_backend([&](std::size_t i, Announcer& announcer, AnnouncerOutbox& out) {
    const Generation before = announcer.generation();
    announcer.depart(now, timeout, out, returns);
    // An announcer ignores depart() if it has not been ready since the previous depart(). In that case its generation
    // is unchanged, and its earlier drain result is still valid.
    if (announcer.generation() != before) outputs_[i].drained.reset();
  });
}

AnnouncerSet::Effects AnnouncerSet::hold_requests(Instant now, bool holds) {
  return for_each_backend(
      [&](std::size_t, Announcer& announcer, AnnouncerOutbox& out) { announcer.hold_requests(now, holds, out); });
}

AnnouncerSet::Effects AnnouncerSet::repeat(Instant now) {
  return for_each_backend([&](std::size_t, Announcer& announcer, AnnouncerOutbox& out) { announcer.repeat(now, out); });
}

AnnouncerSet::Effects AnnouncerSet::set_role(Instant now, std::size_t backend, const BackendRole& role) {
  backends_[backend].of.role = role;
  return for_each_backend([&](std::size_t i, Announcer& announcer, AnnouncerOutbox& out) {
    if (i == backend) announcer.set_role(now, role, out);
  });
}

AnnouncerSet::Effects AnnouncerSet::confirm(Instant now, Instant since) {
  return for_each_backend(
      [&](std::size_t, Announcer& announcer, AnnouncerOutbox& out) { announcer.confirm(now, since, out); });
}

std::optional<bool> AnnouncerSet::take_drained() {
  if (!awaits_drain_) return std::nullopt;
  bool confirmed = true;
  for (const Output& output : outputs_) {
    if (!output.drained) return std::nullopt;
    confirmed = confirmed && output.drained->confirmed;
  }
  awaits_drain_ = false;
  return confirmed;
}

Announcer::Drain AnnouncerSet::drain() const {
  for (const Announcer::Drain worst : {Announcer::Drain::kWaiting, Announcer::Drain::kUnreachable}) {
    const auto matches = [worst](const Backend& backend) { return backend.announcer->drain() == worst; };
    if (std::any_of(backends_.begin(), backends_.end(), matches)) return worst;
  }
  return backends_.front().announcer->drain();
}

Announcer::InFlight AnnouncerSet::in_flight() const {
  Announcer::InFlight total;
  for (const Backend& backend : backends_) {
    const Announcer::InFlight part = backend.announcer->in_flight();
    total.requests += part.requests;
    total.sidecars_silent = std::max(total.sidecars_silent, part.sidecars_silent);
  }
  return total;
}

bool AnnouncerSet::is_accepted_everywhere() const {
  return std::all_of(backends_.begin(), backends_.end(), [](const Backend& backend) {
    const Announcer& announcer = *backend.announcer;
    const bool is_in_no_rotation = announcer.generation().seq == 0 || announcer.drain() == Announcer::Drain::kDone;
    return is_in_no_rotation || announcer.sidecars_accepted() == announcer.sidecars_here();
  });
}

bool AnnouncerSet::is_confirmed(Instant since) const {
  return std::all_of(backends_.begin(), backends_.end(),
                     [since](const Backend& backend) { return backend.announcer->is_confirmed(since); });
}

bool AnnouncerSet::can_move() const {
  return std::all_of(backends_.begin(), backends_.end(), [](const Backend& one) { return one.announcer->can_move(); });
}

MoveProgress AnnouncerSet::move_progress() const {
  MoveProgress progress;
  for (const Backend& backend : backends_) progress.add(backend.announcer->move_progress());
  return progress;
}

Others AnnouncerSet::others() const {
  Others result = Others::kServe;
  for (const Backend& backend : backends_) {
    const Others others = backend.announcer->others();
    if (result != Others::kNone && others != Others::kServe) result = others;
  }
  return result;
}

bool AnnouncerSet::holds_requests() const {
  return std::all_of(backends_.begin(), backends_.end(),
                     [](const Backend& backend) { return backend.announcer->holds_requests(); });
}

std::uint32_t AnnouncerSet::proxies_in_rotation(Instant since) const {
  std::uint32_t lowest = UINT32_MAX;
  for (const Backend& backend : backends_) lowest = std::min(lowest, backend.announcer->proxies_in_rotation(since));
  return lowest;
}

Instant AnnouncerSet::next_deadline() const {
  Instant next = kNever;
  for (const Backend& backend : backends_) next = earlier(next, backend.announcer->next_deadline());
  return next;
}

}  // namespace shoal::announce
