#include "app/control/server_queries.h"

#include <algorithm>
#include <array>
#include <utility>

#include "reactor/system.h"

namespace shoal::app {
namespace {

/// These are the timeouts of a query's three attempts. The first exceeds ServersResponder::kConfirmMost, the time for
/// which a sidecar may delay its response.
constexpr std::array<Duration, 3> kPageWaits = {400ms, 600ms, 1s};
// All pages from all sidecars must arrive within this time. `shoal drain` uses the lists to find a task, and may then
// wait 5 s for that task. Together the two waits must fit within the control socket's 12 s timeout.
constexpr Duration kSurveyTimeout = 4s;
constexpr std::size_t kReasonCut = 200;  // Long texts are cut to this size, so that a server fits in a page.
// The age that a sidecar reports is capped, so that adding to a bogus value cannot overflow.
constexpr std::uint32_t kAgeMostMs = 60000;
constexpr const char* kSidecarSilent = "it does not answer";

std::uint32_t ms_between(Instant from, Instant to) { return static_cast<std::uint32_t>(to_ms(to - from)); }

announce::ServerNote note_of(const admin::Server& server) {
  announce::ServerNote out;
  out.node.assign_cut(server.node);
  out.pool.assign_cut(server.pool);
  out.server.assign_cut(server.server);
  out.address.assign_cut(server.address);
  out.weight = server.weight;
  out.state.assign_cut(server.state.text());
  out.reason.assign_cut(std::string_view(server.reason).substr(0, kReasonCut));
  out.proxies = server.proxies;
  out.proxies_in_rotation = server.proxies_in_rotation;
  out.is_counted = server.requests.has_value();
  out.requests_now = server.requests_now.value_or(0);
  out.requests = server.requests.value_or(0);
  if (const auto& traffic = server.traffic) {
    out.is_measured = true;
    out.window_ms = traffic->window_ms;
    out.recent_requests = traffic->requests;
    out.recent_errors = traffic->errors;
    out.recent_retries = traffic->retries;
    out.unanswered = traffic->unanswered.value_or(0);
    out.waiting = traffic->waiting.value_or(0);
    out.recent_4xx = traffic->status_4xx.value_or(0);
    if (const auto& all = traffic->totals) {
      for (const std::uint32_t total : {all->asked, all->answers, all->requests, all->failures, all->status_4xx})
        out.totals.push_back(total);
    }
    if (traffic->response_ms) out.response_ms_plus_one = *traffic->response_ms + 1;
  }
  out.key.assign_cut(std::string_view(server.key).substr(0, kReasonCut));
  out.told_by.assign_cut(server.told_by.text());
  out.by_hand = server.by_hand;
  out.proxies_standby = server.proxies_standby;
  out.proxies_excused = server.proxies_excused;
  out.lacks_spare_slot = server.lacks_spare_slot.value_or(false);
  out.is_backend_in_maintenance = server.is_backend_in_maintenance.value_or(false);
  out.is_warming_up = server.is_warming_up.value_or(false);
  out.backup = server.backup;
  std::array<std::uint8_t, swim::kMetaBytesMax> memory{};
  if (server.tags) static_cast<void>(out.tags.assign(encode_meta(*server.tags, memory)));
  return out;
}

admin::Server server_of(const announce::ServerNote& note) {
  admin::Server out;
  out.node = note.node.view();
  out.pool = note.pool.view();
  out.server = note.server.view();
  out.address = note.address.view();
  out.weight = note.weight;
  out.state.decode(note.state.view());
  out.reason = note.reason.view();
  out.proxies = note.proxies;
  out.proxies_in_rotation = note.proxies_in_rotation;
  if (note.is_counted) out.requests_now = note.requests_now;
  if (note.is_counted) out.requests = note.requests;
  if (note.is_measured) {
    out.traffic = {note.window_ms, note.recent_requests, note.recent_errors, note.recent_retries, {}, {}, {}};
    if (note.unanswered > 0) out.traffic->unanswered = note.unanswered;
    if (note.waiting > 0) out.traffic->waiting = note.waiting;
    if (note.recent_4xx > 0) out.traffic->status_4xx = note.recent_4xx;
    if (const auto& all = note.totals; all.full()) out.traffic->totals = {all[0], all[1], all[2], all[3], all[4]};
    if (note.response_ms_plus_one > 0) out.traffic->response_ms = note.response_ms_plus_one - 1;
  }
  out.key = note.key.view();
  out.told_by.decode(note.told_by.view());
  out.by_hand = note.by_hand;
  out.proxies_standby = note.proxies_standby;
  out.proxies_excused = note.proxies_excused;
  if (note.lacks_spare_slot) out.lacks_spare_slot = true;
  if (note.is_backend_in_maintenance) out.is_backend_in_maintenance = true;
  if (note.is_warming_up) out.is_warming_up = true;
  out.backup = note.backup;
  admin::TagPairs tags;
  const auto add = [&tags](std::string_view name, std::string_view value) { tags.emplace_back(name, value); };
  if (!note.tags.view().empty() && wire::for_each_tag(note.tags.view(), add)) out.tags = std::move(tags);
  return out;
}

}  // namespace

ServersResponder::ServersResponder(reactor::Loop& loop, GossipDriver& gossip, RoleView& view)
    : loop_(loop), gossip_(gossip), view_(view), timer_(loop, [this] { settle(); }) {
  loop_.at_end_of_turn([this] { settle(); });
}

void ServersResponder::on_query(std::uint64_t ref, Bytes payload) {
  const auto from = announce::decode_servers_request(payload);
  if (!from) return;
  const Instant now = loop_.now();
  const bool is_listed = listed_at_ != kNever && now - listed_at_ < kShareFor;
  const bool is_recent = is_listed && now - listed_at_ < (readers_ > 0 ? kShareFor / 2 : kRenewAfter);
  if (is_recent || (is_listed && *from > 0)) return answer({ref, *from});
  if (waiting_.full()) return;
  ask_haproxy();
  waiting_.push_back({ref, *from});
}

void ServersResponder::renew(std::function<void()> done) {
  if (readers_ > 0 && loop_.now() - listed_at_ < kShareFor / 2) return done();
  ask_haproxy();
  waiting_here_.push_back(std::move(done));
}

admin::SidecarServers ServersResponder::own_list() const {
  return {std::string(gossip_.name()), {}, std::string(doubt_), ms_between(listed_at_, loop_.now()), servers_};
}

void ServersResponder::ask_haproxy() {
  if (is_awaited()) return;
  asked_at_ = loop_.now();
  view_.refresh_servers(asked_at_, asked_at_);
  timer_.at(asked_at_ + kConfirmMost);
}

void ServersResponder::settle() {
  if (!is_awaited()) return;
  const Instant now = loop_.now();
  if (now < asked_at_ + kConfirmMost && !view_.has_fresh_servers(asked_at_)) return;
  timer_.stop();
  servers_ = view_.servers(now);
  doubt_ = view_.doubt_about_servers(now);
  listed_at_ = now;
  list_id_ = static_cast<std::uint32_t>(reactor::entropy_u64()) | 1U;
  readers_ = 0;
  for (const Waiting& waiting : std::exchange(waiting_, {})) answer(waiting);
  for (const auto& done : std::exchange(waiting_here_, {})) done();
}

void ServersResponder::answer(const Waiting& waiting) {
  std::array<std::uint8_t, announce::kServersBytesMax> memory;
  announce::ServersAnswer out;
  out.list_id = list_id_;
  if (waiting.from == 0) {
    out.age_ms = ms_between(listed_at_, loop_.now());
    out.doubt.assign_cut(doubt_);
  }
  Bytes payload = announce::encode(out, memory);
  const std::size_t all = servers_.size();
  for (std::size_t i = waiting.from; i < all && !out.servers.full(); ++i) {
    announce::ServersAnswer more = out;
    more.servers.push_back(note_of(servers_[i]));
    more.next = i + 1 == all ? 0 : static_cast<std::uint32_t>(i + 1);
    std::array<std::uint8_t, announce::kServersBytesMax> next_memory;
    Bytes longer = announce::encode(more, next_memory);
    if (longer.empty() && out.servers.empty()) {  // Very long names can overflow a page, so shorten the reason.
      more.servers[0].reason.assign_cut(std::string_view(servers_[i].reason).substr(0, kReasonCut / 2));
      longer = announce::encode(more, next_memory);
    }
    if (longer.empty() && out.servers.empty()) {  // Drop the tags, most of which the client also gets from gossip.
      more.servers[0].tags = {};
      longer = announce::encode(more, next_memory);
    }
    if (longer.empty() && out.servers.empty()) {
      more.servers[0].reason = {};
      longer = announce::encode(more, next_memory);
    }
    if (longer.empty()) break;
    out = more;
    memory = next_memory;
    payload = Bytes(memory).first(longer.size());
  }
  if (waiting.from == 0 && out.next != 0) ++readers_;
  if (waiting.from != 0 && out.next == 0 && readers_ > 0) --readers_;
  gossip_.answer(waiting.ref, payload);
}

void ServersSurvey::begin(const std::vector<const serf::Member*>& sidecars, Done done) {
  begin_each(sidecars, [done = std::move(done)](const Lists& lists) {
    Servers servers;
    for (const admin::SidecarServers& list : lists) {
      if (!list.error.empty()) continue;
      if (!servers) servers.emplace();
      servers->insert(servers->end(), list.servers.begin(), list.servers.end());
    }
    done(servers);
  });
}

void ServersSurvey::begin_each(const std::vector<const serf::Member*>& sidecars,
                               std::function<void(const Lists&)> done) {
  done_.push_back(std::move(done));
  if (done_.size() > 1) return;
  for (const serf::Member* sidecar : sidecars) {
    if (fetches_.size() == kSidecarsMax) break;
    fetches_.push_back({sidecar->endpoint(), 0, 0, {std::string(sidecar->name.view()), kSidecarSilent, {}, 0, {}}});
  }
  began_ = loop_.now();
  pending_ = fetches_.size() + 1;  // The extra count keeps the survey from ending before all fetches have started.
  for (Fetch& fetch : fetches_) request_page(fetch);
  end_fetch();
}

void ServersSurvey::request_page(Fetch& fetch) {
  std::array<std::uint8_t, announce::kPayloadBytesMax> memory;
  const Bytes request = announce::encode_servers_request(fetch.offset, memory);
  const bool started = client_.start_survey(
      {fetch.list.name, fetch.to, announce::kServersQuery, request, kPageWaits, began_ + kSurveyTimeout},
      [this, &fetch](std::optional<Bytes> payload) { on_page(fetch, payload); });
  if (!started) end_fetch();
}

void ServersSurvey::on_page(Fetch& fetch, std::optional<Bytes> payload) {
  const auto page = payload ? announce::decode_servers_answer(*payload) : std::nullopt;
  if (!page || (page->next != 0 && page->next <= fetch.offset)) return end_fetch();
  if (fetch.offset == 0) {
    fetch.list_id = page->list_id;
    fetch.list.doubt = page->doubt.view();
    fetch.list.age_ms = std::min(page->age_ms, kAgeMostMs);
    fetch.list.servers.clear();
  } else if (page->list_id != fetch.list_id) {
    // The sidecar has refreshed its list. Start over, because mixing pages of two lists could miss a server.
    fetch.offset = 0;
    return loop_.now() < began_ + kSurveyTimeout ? request_page(fetch) : end_fetch();
  }
  for (const announce::ServerNote& note : page->servers) fetch.list.servers.push_back(server_of(note));
  fetch.offset = page->next;
  if (page->next != 0) return request_page(fetch);
  fetch.list.error.clear();
  end_fetch();
}

void ServersSurvey::end_fetch() {
  if (--pending_ > 0) return;
  Lists lists;
  for (Fetch& fetch : std::exchange(fetches_, {})) {
    if (!fetch.list.error.empty()) fetch.list.servers.clear();
    fetch.list.age_ms += ms_between(began_, loop_.now());
    lists.push_back(std::move(fetch.list));
  }
  for (const auto& done : std::exchange(done_, {})) done(lists);
}

}  // namespace shoal::app
