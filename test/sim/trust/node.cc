#include "sim/trust/node.h"

#include <algorithm>
#include <utility>

namespace shoal::test::tokens {
namespace {

constexpr Duration kQueryTimeout = 5s;
constexpr Duration kJoinInterval = 3s;

}  // namespace

Node::Node(Stage& stage, std::string name, const Endpoint& address)
    : stage_(stage), name_(std::move(name)), address_(address) {}

void Node::start(trust::Options options, std::uint64_t entropy, std::string tags, const std::optional<Endpoint>& seed) {
  stage_.network.trace(name_ + " starts at " + text_of(address_));
  options.entropy = wire::hmac(trust::big_endian(entropy), {});
  options.reap_after = kReapAfter;
  options.peers_max = kMembersMax;
  trust::Host& host = *this;
  guard_ = std::make_unique<trust::Guard>(std::move(options), host, ledger_);
  guard_->set_self(now(), name_, address_);
  set_tags(std::move(tags));
  stage_.network.bind(address_, [this](const Packet& packet) {
    packet.query.empty() ? receive_response(packet) : receive_query(packet);
    settle();
  });
  has_joined_ = !seed;
  if (seed) after(5ms, [this, seed] { join(*seed); });
}

/// A task goes back to its seed whenever it has no proxy.
void Node::join(const Endpoint& seed) {
  const bool is_lonely = !guard_->options().is_proxy() && !guard_->has_live_proxy();
  if ((!has_joined_ || is_lonely) && stage_.network.is_bound(seed)) {
    has_joined_ = true;
    guard_->on_seed(now(), seed);
  }
  after(kJoinInterval, [this, seed] { join(seed); });
}

void Node::set_tags(std::string tags) {
  tags_ = std::move(tags);
  guard_->set_tags(now(), as_bytes(tags_));
}

void Node::kill() {
  stage_.network.trace(name_ + " ends");
  runs_ = false;
  stage_.network.unbind(address_);
}

void Node::after(Duration wait, std::function<void()> what) {
  stage_.network.timeline.after(wait, [this, what = std::move(what)] {
    if (runs_) what();
    if (runs_) settle();
  });
}

Instant Node::next_deadline() const { return earlier(guard_->next_deadline(), core_deadline()); }

void Node::on_deadline() {
  now() >= guard_->next_deadline() ? guard_->on_deadline(now()) : on_core_deadline();
  settle();
}

// ---- members

MemberStatus Node::status_of(const serf::Member* member) {
  if (member == nullptr) return MemberStatus::kReaped;
  if (member->status == serf::Status::kAlive) return MemberStatus::kAlive;
  if (member->status == serf::Status::kLeaving) return MemberStatus::kLeaving;
  return member->status == serf::Status::kLeft ? MemberStatus::kLeft : MemberStatus::kFailed;
}

void Node::hear_rumour(std::string_view member, const std::optional<trust::MemberTable::Row>& row) {
  if (!runs_) return;
  stage_.network.trace(name_ + " hears that " + std::string(member) + " is " +
                       (row ? std::string(to_text(row->status)) + " at " + text_of(row->address) : "unknown"));
  row ? rumours_.put(now(), member, *row, "somebody") : rumours_.erase(member);
  for (const serf::MemberEvent& event : rumours_.take_events()) {
    guard_->on_gossip(now(), event);
    if (event.name.view() != name_) on_rumour(event.name);
    settle();
  }
}

void Node::settle() {
  for (auto events = guard_->take_events(); !events.empty(); events = guard_->take_events()) {
    for (const serf::MemberEvent& event : events) {
      const std::string member(event.name.view());
      if (member == name_) continue;
      stage_.network.trace(name_ + " believes: " + std::string(to_text(event.kind)) + " " + member);
      on_member(member, event.kind == serf::MemberEventKind::kReap ? nullptr : guard_->members().get(member));
    }
  }
}

// ---- queries

void Node::ask(trust::Guard::Question question, announce::Route route) {
  question.route = route == announce::Route::kDirectTcp ? serf::Route::kStream : serf::Route::kDatagram;
  static_cast<void>(guard_->ask(now(), question));
}

serf::QueryToken Node::send(const Endpoint& to, std::string_view /*member*/, serf::Route route,
                            const serf::QueryParams& query) {
  const std::uint32_t id = query.id.value_or(static_cast<std::uint32_t>(stage_.rng.next() >> 33U));
  asked_[++last_token_] = {id, now() + query.timeout};
  stage_.network.send(
      {to, id, name_, text_of(query.payload), route == serf::Route::kStream, std::string(query.name), address_});
  return last_token_;
}

bool Node::respond(const serf::QueryRef& query, Bytes payload) {
  if (now() > query.deadline) return false;
  stage_.network.send({query.reply_to, query.id, name_, text_of(payload), query.via_stream});
  return true;
}

void Node::receive_query(const Packet& packet) {
  serf::QueryEvent query;
  query.ref.id = packet.id;
  query.ref.reply_to = packet.reply_to;
  query.ref.from_observer = packet.from_observer;
  query.ref.via_stream = packet.by_stream;
  query.ref.deadline = now() + kQueryTimeout;
  SHOAL_ASSERT(query.name.assign(packet.query) && query.source.assign(packet.source) &&
               query.payload.assign(as_bytes(packet.payload)));
  const bool passes = guard_->on_query(now(), query);
  if (query.ref.session != 0) stage_.judge.on_opened(address_, query.ref);
  settle();
  if (!passes) return;
  received_.push_back(query.ref);
  on_query(received_.size() - 1, query, packet.is_forged);
}

void Node::receive_response(const Packet& packet) {
  const auto asked =
      std::find_if(asked_.begin(), asked_.end(), [&](const auto& row) { return row.second.id == packet.id; });
  if (asked == asked_.end() || now() > asked->second.until) return;
  if (!asked->second.responders.insert(packet.source).second || !guard_->awaits(asked->first)) return;
  serf::ResponseEvent response;
  response.token = asked->first;
  SHOAL_ASSERT(response.from.assign(packet.source) && response.payload.assign(as_bytes(packet.payload)));
  const std::optional<std::uint64_t> token = guard_->on_response(now(), response);
  settle();
  if (token) on_response(*token, response, packet.is_forged);
}

void Node::on_key_permit(Bytes permit) {
  if (as_text(permit) != kTruePermit) stage_.judge.fail(kBelievesRogue, name_ + " takes a forged key permit");
}

void Node::on_refusal(const trust::Refusal& refusal) {
  stage_.network.trace(name_ + " refuses " + refusal.node + ": " + refusal.reason);
}

}  // namespace shoal::test::tokens
