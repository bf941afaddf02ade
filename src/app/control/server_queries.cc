#include "app/control/server_queries.h"

#include <algorithm>
#include <array>
#include <utility>

namespace shoal::app {
namespace {

/// Tells our tokens from those of the role's own questions and of wishes (steering.cc).
constexpr std::uint64_t kTokenMark = std::uint64_t{1} << 62;
constexpr std::uint64_t kWishMark = std::uint64_t{1} << 63;
constexpr std::array<Duration, 3> kWaits = {400ms, 600ms, 1s};  // After each try of one piece; the last is over TCP.
constexpr std::size_t kReasonCut = 200;                         // So that one server always fits.

announce::ServerNote note_of(const admin::Server& server) {
  announce::ServerNote out;
  out.node.assign_cut(server.node);
  out.pool.assign_cut(server.pool);
  out.server.assign_cut(server.server);
  out.address.assign_cut(server.address);
  out.weight = server.weight;
  out.state.assign_cut(server.state);
  out.reason.assign_cut(std::string_view(server.reason).substr(0, kReasonCut));
  out.proxies = server.proxies;
  out.proxies_in_rotation = server.proxies_in_rotation;
  out.is_counted = server.requests.has_value();
  out.requests_now = server.requests_now.value_or(0);
  out.requests = server.requests.value_or(0);
  out.key.assign_cut(std::string_view(server.key).substr(0, kReasonCut));
  out.told_by.assign_cut(server.told_by);
  return out;
}

admin::Server server_of(const announce::ServerNote& note) {
  admin::Server out;
  out.node = note.node.view();
  out.pool = note.pool.view();
  out.server = note.server.view();
  out.address = note.address.view();
  out.weight = note.weight;
  out.state = note.state.view();
  out.reason = note.reason.view();
  out.proxies = note.proxies;
  out.proxies_in_rotation = note.proxies_in_rotation;
  if (note.is_counted) out.requests_now = note.requests_now;
  if (note.is_counted) out.requests = note.requests;
  out.key = note.key.view();
  out.told_by = note.told_by.view();
  return out;
}

}  // namespace

ServersTeller::ServersTeller(reactor::Loop& loop, GossipDriver& gossip, RoleView& view)
    : loop_(loop), gossip_(gossip), view_(view), timer_(loop, [this] { settle(); }) {
  loop_.at_end_of_turn([this] { settle(); });
}

void ServersTeller::on_query(std::uint64_t ref, Bytes payload) {
  const auto from = announce::decode_servers_request(payload);
  if (!from) return;
  const Instant now = loop_.now();
  const bool is_listed = listed_at_ != kNever && now - listed_at_ < kShareFor;
  if (is_listed && (*from > 0 || now - listed_at_ < kShareFor / 2)) return answer({ref, *from});
  if (waiting_.full()) return;
  if (waiting_.empty()) {
    asked_at_ = now;
    view_.refresh_servers(now, now);
  }
  waiting_.push_back({ref, *from});
  timer_.at(asked_at_ + kConfirmMost);
}

void ServersTeller::settle() {
  if (waiting_.empty()) return;
  const Instant now = loop_.now();
  if (now < asked_at_ + kConfirmMost && !view_.has_fresh_servers(asked_at_)) return;
  timer_.stop();
  servers_ = view_.servers(now);
  listed_at_ = now;
  for (const Waiting& waiting : std::exchange(waiting_, {})) answer(waiting);
}

void ServersTeller::answer(const Waiting& waiting) {
  std::array<std::uint8_t, announce::kServersBytesMax> memory;
  announce::ServersAnswer out;
  Bytes payload = announce::encode(out, memory);
  const std::size_t all = servers_.size();
  for (std::size_t i = waiting.from; i < all && !out.servers.full(); ++i) {
    announce::ServersAnswer more = out;
    more.servers.push_back(note_of(servers_[i]));
    more.next = i + 1 == all ? 0 : static_cast<std::uint32_t>(i + 1);
    std::array<std::uint8_t, announce::kServersBytesMax> next_memory;
    const Bytes longer = announce::encode(more, next_memory);
    if (longer.empty()) break;
    out = more;
    memory = next_memory;
    payload = Bytes(memory).first(longer.size());
  }
  gossip_.answer(waiting.ref, payload);
}

ServersAsker::ServersAsker(reactor::Loop& loop, GossipDriver& gossip, std::size_t number)
    : loop_(loop), gossip_(gossip), last_(std::uint64_t{number} << 48), timer_(loop, [this] { on_deadline(); }) {}

void ServersAsker::begin(const serf::Member& sidecar, Done done) {
  done_.push_back(std::move(done));
  if (done_.size() > 1) return;
  to_ = sidecar.endpoint();
  node_ = sidecar.name.view();
  servers_.clear();
  next_ = tries_ = 0;
  until_ = loop_.now() + kMost;
  ask();
}

void ServersAsker::ask() {
  const Instant again_at = loop_.now() + kWaits[tries_];
  if (tries_ == 0) token_ = kTokenMark | ++last_;  // A late response to an earlier try counts.
  const bool is_last = ++tries_ == kWaits.size();
  std::array<std::uint8_t, announce::kPayloadBytesMax> memory;
  gossip_.ask({token_, is_last ? announce::Route::kDirectTcp : announce::Route::kDirectUdp, to_, node_,
               announce::kServersQuery, announce::encode_servers_request(next_, memory)});
  timer_.at(earlier(again_at, until_));
}

void ServersAsker::on_deadline() {
  if (done_.empty()) return;
  if (loop_.now() >= until_ || tries_ == kWaits.size()) return finish(false);
  ask();
}

bool ServersAsker::on_response(std::uint64_t token, std::string_view from, Bytes payload) {
  if ((token & kWishMark) != 0 || (token & kTokenMark) == 0) return false;
  if (done_.empty() || token != token_ || from != node_) return true;  // Too late, or somebody else's word.
  const auto answer = announce::decode_servers_answer(payload);
  const bool goes_on = answer && answer->next > next_;
  if (!answer || (answer->next != 0 && !goes_on)) {
    finish(false);
    return true;
  }
  for (const announce::ServerNote& note : answer->servers) servers_.push_back(server_of(note));
  if (!goes_on) {
    finish(true);
    return true;
  }
  next_ = answer->next;
  tries_ = 0;
  ask();
  return true;
}

void ServersAsker::finish(bool is_whole) {
  timer_.stop();
  const std::vector<Done> done = std::exchange(done_, {});
  const std::vector<admin::Server> servers = std::exchange(servers_, {});
  for (const Done& told : done) told(is_whole ? std::optional(servers) : std::nullopt);
}

void ServersSurvey::begin(const std::vector<const serf::Member*>& sidecars, Done done) {
  done_.push_back(std::move(done));
  if (done_.size() > 1) return;
  const std::size_t count = std::min(sidecars.size(), kSidecarsMax);
  while (askers_.size() < count) askers_.emplace_back(loop_, gossip_, askers_.size() + 1);
  pending_ = count + 1;  // One for this call.
  auto asker = askers_.begin();
  for (std::size_t i = 0; i < count; ++i, ++asker) {
    asker->begin(*sidecars[i], [this](const std::optional<std::vector<admin::Server>>& servers) {
      if (servers) servers_.insert(servers_.end(), servers->begin(), servers->end());
      count_answer();
    });
  }
  count_answer();
}

void ServersSurvey::on_response(std::uint64_t token, std::string_view from, Bytes payload) {
  for (ServersAsker& asker : askers_) static_cast<void>(asker.on_response(token, from, payload));
}

void ServersSurvey::count_answer() {
  if (--pending_ > 0) return;
  const std::vector<admin::Server> servers = std::exchange(servers_, {});
  for (const Done& done : std::exchange(done_, {})) done(servers);
}

}  // namespace shoal::app
