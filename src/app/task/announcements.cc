#include "app/task/announcements.h"

#include <algorithm>
#include <utility>

#include "reactor/system.h"

namespace shoal::app {
namespace {

/// From this version of its query fields on a sidecar knows several backends of one task.
constexpr std::uint32_t kKnowsFurther = 2;

/// Which announcer a question is of stands in the lowest bits of its token.
constexpr std::uint64_t kTokenStep = config::kTaskBackendsMax;

}  // namespace

Announcements::Announcements(reactor::Loop& loop, const config::Config& config, Log& log, GossipDriver& gossip, Rng rng)
    : loop_(loop),
      config_(config),
      log_(log),
      gossip_(gossip),
      out_(Announcer::Options{}.sidecars_max),
      lifelines_(loop, gossip, rng.fork()),
      timer_(loop, [this] {
        drive_all([this](Announcer& announcer, Instant now) {
          if (now >= announcer.next_deadline()) announcer.on_deadline(now, out_);
        });
      }) {
  Announcer::Options options;
  options.start_id = static_cast<std::uint64_t>(reactor::wall_clock_ms());
  for (TaskBackend& backend : backends_of(config.task)) {
    options.further = !all_.empty();
    Backend& added = all_.emplace_back();
    added.of = std::move(backend);
    added.announcer = std::make_unique<Announcer>(options, rng.fork(), loop.now());
  }
}

template <typename F>
void Announcements::drive(std::size_t backend, F&& f) {
  f(*all_[backend].announcer, loop_.now());
  for (const announce::AnnouncerEffect& effect : out_.effects()) carry_out(backend, effect);
  out_.clear();
  Instant next = kNever;
  for (const Backend& one : all_) next = earlier(next, one.announcer->next_deadline());
  timer_.at(next);
}

template <typename F>
void Announcements::drive_all(F&& f) {
  for (std::size_t i = 0; i < all_.size(); ++i) drive(i, f);
}

template <typename F>
void Announcements::drive_service(std::size_t service, F&& f) {
  for (std::size_t i = 0; i < all_.size(); ++i) {
    if (all_[i].of.service == service)
      drive(i, [&](Announcer& announcer, Instant now) { f(announcer, now, all_[i].of); });
  }
}

// ---- gossip

void Announcements::on_sidecar(std::string_view name, const Endpoint& where, MemberStatus status,
                               std::uint32_t version) {
  if (!is_here(status)) lifelines_.withdraw(name);
  for (std::size_t i = 0; i < all_.size(); ++i) {
    // An older one would take a further backend in the place of the first. It may have had a newer version before.
    const bool is_missing = i > 0 && version < kKnowsFurther && is_here(status);
    const MemberStatus its = is_missing ? MemberStatus::kLeft : status;
    drive(i,
          [&](Announcer& announcer, Instant now) { announcer.on_sidecar(now, name, where, its, version > 0, out_); });
  }
}

void Announcements::on_solicit(std::uint64_t ref, std::string_view from, Bytes payload) {
  drive(0, [&](Announcer& announcer, Instant now) { announcer.on_solicit(now, ref, from, payload, out_); });
  for (std::size_t i = 1; i < all_.size(); ++i) {
    drive(i, [&](Announcer& announcer, Instant now) { announcer.on_solicit_answered(now, from, out_); });
  }
}

void Announcements::on_response(std::uint64_t token, std::string_view from, Bytes payload) {
  const std::size_t backend = token % kTokenStep;
  if (backend >= all_.size()) return;
  drive(backend, [&](Announcer& announcer, Instant now) {
    announcer.on_response(now, token / kTokenStep, from, payload, out_);
  });
}

void Announcements::on_ask_failed(std::uint64_t token) {
  const std::size_t backend = token % kTokenStep;
  if (backend >= all_.size()) return;
  drive(backend, [&](Announcer& announcer, Instant now) { announcer.on_send_failed(now, token / kTokenStep, out_); });
}

void Announcements::repeat() {
  drive_all([this](Announcer& announcer, Instant now) { announcer.repeat(now, out_); });
}

// ---- what is so

void Announcements::set_ready(std::size_t service, std::uint16_t port, std::uint16_t weight) {
  drive_service(service, [&](Announcer& announcer, Instant now, const TaskBackend& backend) {
    announce::Announcement what;
    what.port = port;
    SHOAL_ASSERT(what.pool.assign(backend.pool));
    what.weight = weight;
    announcer.set_ready(now, what, out_);
  });
}

void Announcements::set_unready(std::size_t service) {
  drive_service(service,
                [this](Announcer& announcer, Instant now, const TaskBackend&) { announcer.set_unready(now, out_); });
}

void Announcements::set_unready() {
  drive_all([this](Announcer& announcer, Instant now) { announcer.set_unready(now, out_); });
}

void Announcements::depart(Duration timeout, bool returns) {
  for (Backend& backend : all_)
    backend.drained.reset();  // What was found out about an earlier one says nothing of this.
  drive_all([&](Announcer& announcer, Instant now) { announcer.depart(now, timeout, out_, returns); });
}

void Announcements::confirm(Instant since) {
  drive_all([&](Announcer& announcer, Instant now) { announcer.confirm(now, since, out_); });
}

bool Announcements::is_aside() const {
  return std::all_of(all_.begin(), all_.end(), [](const Backend& backend) {
    const bool has_said_anything = backend.announcer->generation().seq != 0;
    return !has_said_anything || backend.announcer->sidecars_accepted() == backend.announcer->sidecars_here();
  });
}

std::optional<bool> Announcements::take_drained() {
  bool confirmed = true;
  for (const Backend& backend : all_) {
    if (!backend.drained) return std::nullopt;
    confirmed = confirmed && *backend.drained;
  }
  for (Backend& backend : all_) backend.drained.reset();
  return confirmed;
}

Announcements::Announcer::InFlight Announcements::in_flight() const {
  Announcer::InFlight out;
  for (const Backend& backend : all_) {
    const Announcer::InFlight its = backend.announcer->in_flight();
    out.requests += its.requests;
    out.sidecars_silent = std::max(out.sidecars_silent, its.sidecars_silent);
  }
  return out;
}

Announcements::Announcer::Drain Announcements::drain() const {
  for (const Announcer::Drain worst : {Announcer::Drain::kWaiting, Announcer::Drain::kUnreachable}) {
    const auto is_it = [worst](const Backend& backend) { return backend.announcer->drain() == worst; };
    if (std::any_of(all_.begin(), all_.end(), is_it)) return worst;
  }
  return all_.front().announcer->drain();
}

bool Announcements::is_confirmed(Instant since) const {
  return std::all_of(all_.begin(), all_.end(),
                     [since](const Backend& backend) { return backend.announcer->is_confirmed(since); });
}

std::uint32_t Announcements::proxies_in_rotation(Instant since) const {
  std::uint32_t least = UINT32_MAX;
  for (const Backend& backend : all_) least = std::min(least, backend.announcer->proxies_in_rotation(since));
  return least;
}

// ---- what the announcers want

void Announcements::carry_out(std::size_t backend, const announce::AnnouncerEffect& effect) {
  if (const auto* query = std::get_if<announce::SendQuery>(&effect)) {
    gossip_.ask({query->token * kTokenStep + backend, query->route, query->to, query->sidecar.view(), query->query,
                 query->payload, query->timeout});
  } else if (const auto* answer = std::get_if<announce::AnswerSolicit>(&effect)) {
    gossip_.answer(answer->query_ref, answer->payload);
  } else if (const auto* offer = std::get_if<announce::LifelineOffered>(&effect)) {
    lifelines_.offer(offer->sidecar.view(), offer->at);
  } else if (const auto* all = std::get_if<announce::AllDrained>(&effect)) {
    all_[backend].drained = all->confirmed;
  } else {
    // What is wrong with a sidecar is said once, not for each backend.
    const bool is_of_sidecar = std::holds_alternative<announce::NoSidecar>(effect) ||
                               std::holds_alternative<announce::NoAnswer>(effect) ||
                               std::holds_alternative<announce::SidecarTableFull>(effect);
    if (backend == 0 || !is_of_sidecar) tell(all_[backend].of.pool, effect);
  }
}

void Announcements::tell(std::string_view pool, const announce::AnnouncerEffect& effect) {
  const Field of{"pool", pool};
  if (const auto* accepted = std::get_if<announce::Accepted>(&effect)) {
    log_.info("accepted", {{"sidecar", accepted->sidecar},
                           {"server", accepted->server},
                           {"proxies_up", accepted->proxies_up},
                           {"proxies_total", accepted->proxies_total},
                           of});
  } else if (const auto* pending = std::get_if<announce::Pending>(&effect)) {
    log_.info("not in rotation yet", {{"sidecar", pending->sidecar}, {"reason", pending->text}, of});
  } else if (const auto* refused = std::get_if<announce::Refused>(&effect)) {
    log_.warn("refused", {{"sidecar", refused->sidecar},
                          {"reason", refused->text},
                          {"needs_a_fix", refused->reason == announce::Reason::kFix},
                          {"next_try_ms", refused->next_try_in},
                          of});
  } else if (const auto* departed = std::get_if<announce::Departed>(&effect)) {
    log_.info("out of rotation", {{"sidecar", departed->sidecar}, {"in_flight", departed->in_flight}, of});
  } else if (const auto* drained = std::get_if<announce::Drained>(&effect)) {
    log_.info("sidecar confirms the drain", {{"sidecar", drained->sidecar}, of});
  } else if (const auto* not_drained = std::get_if<announce::NotDrained>(&effect)) {
    log_.info("sidecar no longer counts for the drain", {{"sidecar", not_drained->sidecar}, of});
  } else if (std::holds_alternative<announce::NoSidecar>(effect)) {
    if (!config_.etcd.endpoints.empty()) return;
    log_.warn("no sidecar is known: nobody will send requests until one appears");
  } else if (const auto* none = std::get_if<announce::NoAnswer>(&effect)) {
    log_.warn(
        "a sidecar does not answer; asked again for ever: is its gossip port open for UDP and TCP, its "
        "gossip.advertise an address that this host reaches, and this one's (own_addr) one that it reaches?",
        {{"sidecar", none->sidecar}, {"addr", to_text(none->to)}, {"own_addr", to_text(gossip_.advertise())}});
  } else if (const auto* full = std::get_if<announce::SidecarTableFull>(&effect)) {
    log_.warn("too many sidecars; this one is not announced to", {{"sidecar", full->sidecar}});
  }
}

}  // namespace shoal::app
