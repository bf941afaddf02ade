#include "app/task/announcements.h"

#include "announce/route_codec.h"
#include "reactor/system.h"

#include "announce/rule_codec.h"

namespace shoal::app {
namespace {

static_assert(config::kTaskBackendsMax <= announce::AnnouncerSet::kBackendsMax);

announce::BackendRole role_in(const config::Config& config, const config::TaskBackend& backend) {
  const config::Service& service = config.task.services[backend.service];
  return {.is_backup = backend.is_backup,
          .is_alternative = config::is_alternative(config.health, backend.pool),
          .has_routes = !backend.routes.empty(),
          .speaks_http2 = service.speaks_http2(),
          .has_only_options = !backend.routes.empty() && backend.routes.routes.empty(),
          .is_protected = backend.routes.is_protected(),
          .speaks_tls = service.speaks_tls()};
}

std::vector<announce::AnnouncerSet::Target> announce_targets(const config::Config& config) {
  std::vector<announce::AnnouncerSet::Target> targets;
  for (const config::TaskBackend& backend : backends_of(config.task)) {
    targets.push_back({backend.service, backend.pool, role_in(config, backend)});
  }
  return targets;
}

}  // namespace

Announcements::Announcements(reactor::Loop& loop, const config::Config& config, Log& log, GossipDriver& gossip, Rng rng)
    : loop_(loop),
      config_(config),
      log_(log),
      gossip_(gossip),
      declared_(backends_of(config.task)),
      set_(announce_targets(config), static_cast<std::uint64_t>(reactor::wall_clock_ms()), rng.fork(), loop.now()),
      lifelines_(loop, gossip, rng.fork()),
      timer_(loop, [this] { apply(set_.on_deadline(loop_.now())); }) {}

void Announcements::on_sidecar(std::string_view name, const Endpoint& where, MemberStatus status, bool is_shoal) {
  if (!is_here(status)) lifelines_.withdraw(name);
  apply(set_.on_sidecar(loop_.now(), name, where, status, is_shoal));
}

void Announcements::set_routes(std::size_t backend, const route::Declaration& routes, bool is_on_trial) {
  declared_[backend].routes = routes;
  on_trial_[backend] = is_on_trial;
  apply(set_.set_role(loop_.now(), backend, role_in(config_, declared_[backend])));
}

Bytes Announcements::completed(Bytes announcement, std::string_view backend, MutableBytes memory) const {
  for (std::size_t i = 0; i < declared_.size(); ++i) {
    if (declared_[i].pool != backend || (declared_[i].routes.empty() && !on_trial_[i])) continue;
    announcement = announce::with_routes(announcement, declared_[i].routes, memory, on_trial_[i]);
  }
  if (rules_ == nullptr || rules_->all().empty()) return announcement;
  return announce::with_rules(announcement, share::page_for(*rules_, backend), memory);
}

void Announcements::apply(announce::AnnouncerSet::Effects effects) {
  std::array<std::uint8_t, announce::kPayloadBytesMax> memory;
  for (const announce::AnnouncerSet::Effect& effect : effects) {
    if (const auto* query = std::get_if<announce::SendQuery>(&effect.what)) {
      announce::SendQuery sent = *query;
      if (sent.query == announce::kAnnounceQuery) sent.payload = completed(sent.payload, effect.backend, memory);
      gossip_.ask(sent);
    } else if (const auto* answer = std::get_if<announce::AnswerSolicit>(&effect.what)) {
      gossip_.answer(answer->query_ref, completed(answer->payload, effect.backend, memory));
    } else if (const auto* offer = std::get_if<announce::LifelineOffered>(&effect.what)) {
      lifelines_.offer(offer->sidecar.view(), offer->at);
    } else {
      log_event(effect.backend, effect.what);
    }
  }
  timer_.at(set_.next_deadline());
}

void Announcements::log_event(std::string_view pool, const announce::AnnouncerEffect& effect) {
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
    const bool needs_a_fix = announce::needs_a_fix(refused->reason, refused->by_operator);
    log_.warn("refused", {{"sidecar", refused->sidecar},
                          {"reason", refused->text},
                          {"needs_a_fix", needs_a_fix},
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
