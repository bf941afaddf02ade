#include "sim/trust/task.h"

#include "announce/route_codec.h"

namespace shoal::test::tokens {
namespace {

constexpr std::size_t kSidecarsMax = 16;

}  // namespace

Task::Task(Stage& stage, TaskFacts& facts)
    : Node(stage, facts.name, facts.gossip),
      facts_(facts),
      announcer_({facts.start_id, kSidecarsMax}, stage.rng.fork(), stage.now()),
      out_(kSidecarsMax) {
  const Endpoint seed = proxy_address(stage.rng.below(std::uint64_t{stage.proxies}));
  start({.credential = facts.credential}, stage.rng.next(), next_tags(), seed);
  announcer_.describe_task(facts.port, 1, announce::WorkerKind::kChild, announce::PoolName(facts.backend));
  announcer_.set_role(now(), {.has_routes = true}, out_);
  after(stage.rng.below(Duration(1s)), [this] { become_ready(); });
  if (stage.plant == Plant::kTasksKeepRetagging) keep_retagging();
}

std::string Task::next_tags() {
  facts_.tags = encode_tags({{"role", "task"}, {"shoal", "3"}, {"revision", std::to_string(++revision_)}});
  return facts_.tags;
}

void Task::retag() { set_tags(next_tags()); }

void Task::keep_retagging() {
  after(5s, [this] {
    guard_->set_tags(now(), {});
    guard_->set_tags(now(), as_bytes(tags()));
    keep_retagging();
  });
}

void Task::become_ready() {
  announce::Announcement what;
  what.port = facts_.port;
  what.pool = announce::PoolName(facts_.backend);
  what.weight = facts_.weight;
  announcer_.set_ready(now(), what, out_);
  carry_out();
}

void Task::stop() {
  facts_.is_healthy = false;
  announcer_.depart(now(), 60s, out_);
  carry_out();
  after(stage_.rng.below(Duration(3s)), [this] {
    guard_->leave();
    after(500ms, [this] { kill(); });
  });
}

void Task::kill() {
  facts_.runs = facts_.is_healthy = false;
  Node::kill();
}

std::string Task::with_routes(Bytes announcement) const {
  std::array<std::uint8_t, announce::kPayloadBytesMax> memory{};
  return text_of(announce::with_routes(announcement, {facts_.route}, memory));
}

void Task::carry_out() {
  for (const announce::AnnouncerEffect& effect : out_.effects()) {
    if (const auto* query = std::get_if<announce::SendQuery>(&effect)) {
      const bool is_announcement = query->query == announce::kAnnounceQuery;
      const std::string payload = is_announcement ? with_routes(query->payload) : text_of(query->payload);
      ask({query->token, query->sidecar, query->to, query->query, as_bytes(payload), {}, query->timeout}, query->route);
    } else if (const auto* solicited = std::get_if<announce::AnswerSolicit>(&effect)) {
      answer(solicited->query_ref, as_bytes(with_routes(solicited->payload)));
    }
  }
  out_.clear();
}

void Task::tell_announcer(std::string_view member_name, const serf::Member* member) {
  if (member != nullptr) stage_.judge.on_member_at_task(*member);
  const Endpoint where = member == nullptr ? Endpoint{} : member->endpoint();
  announcer_.on_sidecar(now(), member_name, where, status_of(member), member != nullptr, out_);
  carry_out();
}

void Task::on_member(std::string_view member_name, const serf::Member* member) { tell_announcer(member_name, member); }

void Task::on_rumour(std::string_view member_name) {
  const serf::Member* const member = gossip().get(member_name);
  const bool is_proxy = member != nullptr && member->role() == MemberRole::kSidecar;
  if (stage_.plant == Plant::kTasksBelieveGossip && is_proxy) tell_announcer(member_name, member);
}

void Task::on_query(std::uint64_t ref, const serf::QueryEvent& query, bool is_forged) {
  if (is_forged) stage_.judge.fail(kBelievesRogue, name() + " takes the query " + std::string(query.name.view()));
  if (query.name != announce::kSolicitQuery) return;
  announcer_.on_solicit(now(), ref, query.source, query.payload.view(), out_);
  carry_out();
}

void Task::on_response(std::uint64_t token, const serf::ResponseEvent& response, bool is_forged) {
  if (is_forged) stage_.judge.fail(kBelievesRogue, name() + " takes a forged response");
  announcer_.on_response(now(), token, response.from, response.payload.view(), out_);
  carry_out();
}

void Task::on_core_deadline() {
  announcer_.on_deadline(now(), out_);
  carry_out();
}

}  // namespace shoal::test::tokens
