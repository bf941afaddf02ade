#include "gossip/questions.h"

#include <span>
#include <utility>

#include "base/check.h"

namespace shoal::gossip {

void Questions::ask(Instant now, const Question& question, serf::Node& node, serf::Outbox& out) {
  switch (question.route) {
    case announce::Route::kDirectUdp: return send_direct(now, question, serf::Route::kDatagram, node, out);
    case announce::Route::kDirectTcp: return send_direct(now, question, serf::Route::kStream, node, out);
    case announce::Route::kPushPullThenUdp: return defer(now, question, node, out);
    case announce::Route::kBroadcast: return broadcast(now, question, node, out);
  }
}

void Questions::send_direct(Instant now, const Question& question, serf::Route route, serf::Node& node,
                            serf::Outbox& out) {
  const serf::QueryParams params{.name = question.query, .payload = question.payload, .timeout = question.timeout};
  const serf::QueryToken query =
      node.query_direct(now, node.destination(question.node, question.to), route, params, out);
  if (query != 0) return add_open(query, question.token);
  if (!failed_.full()) failed_.push_back(question.token);
}

void Questions::defer(Instant now, const Question& question, serf::Node& node, serf::Outbox& out) {
  if (deferred_.full() || question.payload.size() > announce::kPayloadBytesMax) {
    return send_direct(now, question, serf::Route::kDatagram, node, out);
  }
  Deferred& deferred = deferred_.emplace_back();
  deferred.question = question;
  deferred.node = serf::NodeName(std::exchange(deferred.question.node, {}));
  SHOAL_ASSERT(deferred.payload.assign(question.payload));
  node.sync_with(now, question.node, question.to, out);
}

void Questions::broadcast(Instant now, const Question& question, serf::Node& node, serf::Outbox& out) {
  const std::span<const std::string_view> nodes(&question.node, question.node.empty() ? 0 : 1);
  const serf::QueryParams params{
      .name = question.query, .payload = question.payload, .timeout = question.timeout, .nodes = nodes};
  add_open(node.query(now, params, out), question.token);
}

void Questions::add_open(serf::QueryToken query, std::uint64_t token) {
  if (open_.full()) open_.erase(0);
  open_.push_back({query, token});
}

std::size_t Questions::find_deferred(const Endpoint& to) const {
  std::size_t index = 0;
  while (index < deferred_.size() && !same_place(deferred_[index].question.to, to)) ++index;
  return index;
}

void Questions::send_deferred(Instant now, const Endpoint& to, serf::Node& node, serf::Outbox& out) {
  const std::size_t index = find_deferred(to);
  Question question = deferred_[index].question;
  question.node = deferred_[index].node.view();
  question.payload = deferred_[index].payload.view();
  send_direct(now, question, serf::Route::kDatagram, node, out);
  deferred_.swap_erase(index);
}

std::optional<std::uint64_t> Questions::take_answered(serf::QueryToken query) {
  for (std::size_t i = 0; i < open_.size(); ++i) {
    if (open_[i].query != query) continue;
    const std::uint64_t token = open_[i].token;
    open_.erase(i);
    return token;
  }
  return std::nullopt;
}

std::uint64_t Questions::take_failed() {
  const std::uint64_t token = failed_.back();
  failed_.pop_back();
  return token;
}

}  // namespace shoal::gossip
