#include "app/control/rule_exchanges.h"

#include <array>
#include <utility>

#include "announce/rule_codec.h"
#include "reactor/system.h"

namespace shoal::app {
namespace {

/// These are the timeouts of a query's three attempts. They are short because a newly started sidecar waits for the
/// response before it knows how to split traffic.
constexpr std::array<Duration, 3> kExchangeWaits = {400ms, 600ms, 1s};

}  // namespace

bool is_other_living(const GossipDriver& gossip, const serf::Member& member, std::string_view role) {
  return member.status == serf::Status::kAlive && wire::tag_value(member.meta(), "role") == role &&
         member.name.view() != gossip.name();
}

RuleExchanges::RuleExchanges(reactor::Loop& loop, GossipDriver& gossip, QueryClient& client,
                             const share::RuleBook& book, bool is_sidecar, Merge merge)
    : loop_(loop),
      gossip_(gossip),
      client_(client),
      merge_(std::move(merge)),
      sync_(book, *this, is_sidecar, Rng(reactor::entropy_u64())),
      timer_(loop, [this] { pump(); }) {}

void RuleExchanges::on_member(std::string_view name, const serf::Member* member) {
  if (name == gossip_.name()) return;
  const bool is_peer = member != nullptr && is_other_living(gossip_, *member, "sidecar") && runs_shoal(*member);
  const std::string_view digest = is_peer ? wire::tag_value(member->meta(), share::kDigestTag) : "";
  if (is_peer && digest != share::kTakesNoRules) {
    sync_.on_sidecar(loop_.now(), name, digest);
  } else {
    sync_.on_other(loop_.now(), name);
  }
  tell_awaits();
  timer_.at(loop_.now());  // Defer pump(), so that it runs once when a join adds many members.
}

void RuleExchanges::on_query(std::uint64_t ref, const serf::QueryEvent& query) {
  const auto request = announce::decode_rule_page(query.payload.view());
  if (!request || !is_on_) return;
  std::array<std::uint8_t, announce::kPayloadBytesMax> memory;
  gossip_.answer(ref, announce::encode(sync_.answer(query.source.view(), *request), memory));
}

void RuleExchanges::on_announced(std::string_view node, const share::RulePage& page) {
  sync_.on_announced(loop_.now(), node, page);
  pump();
}

void RuleExchanges::set_on(bool is_on) {
  is_on_ = is_on;
  timer_.at(loop_.now());
}

std::string RuleExchanges::pick_task(Rng& rng) const {
  const serf::Members& members = gossip_.members();
  std::string_view picked;
  std::uint64_t seen = 0;
  for (const serf::Slot slot : members.slots()) {
    const serf::Member& member = members[slot];
    if (is_other_living(gossip_, member, "task") && runs_shoal(member) && rng.one_in(++seen)) {
      picked = member.name.view();
    }
  }
  return std::string(picked);
}

bool RuleExchanges::send(const share::RuleSync::Request& request) {
  const serf::Member* const member = gossip_.members().get(request.node);
  if (member == nullptr) return false;
  std::array<std::uint8_t, announce::kPayloadBytesMax> memory;
  const Bytes payload = announce::encode(request.page, memory);
  return client_.start({request.node, member->endpoint(), announce::kRulesQuery, payload, kExchangeWaits},
                       [this, node = request.node](std::optional<Bytes> answer) {
                         const auto page = answer ? announce::decode_rule_page(*answer) : std::nullopt;
                         sync_.on_answer(loop_.now(), node, page ? &*page : nullptr);
                         pump();
                       });
}

void RuleExchanges::pump() {
  if (!gossip_.started() || !gossip_.is_on()) return;
  while (const auto request = is_on_ ? sync_.poll(loop_.now()) : std::nullopt) {
    if (!send(*request)) sync_.on_answer(loop_.now(), request->node, nullptr);
  }
  timer_.at(is_on_ ? sync_.next_deadline() : kNever);
  tell_awaits();
}

void RuleExchanges::tell_awaits() {
  const bool awaits = is_on_ && sync_.awaits_rules();
  if (std::exchange(awaits_, awaits) != awaits && awaits_listener_) awaits_listener_(awaits);
}

}  // namespace shoal::app
