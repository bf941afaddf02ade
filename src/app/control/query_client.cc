#include "app/control/query_client.h"

#include <string>
#include <utility>

#include "reactor/system.h"

namespace shoal::app {

QueryClient::QueryClient(reactor::Loop& loop, GossipDriver& gossip, std::size_t pending_max, std::uint8_t lane)
    : loop_(loop),
      gossip_(gossip),
      queries_(Rng(reactor::entropy_u64()), pending_max, lane),
      timer_(loop, [this] { on_deadline(); }) {}

bool QueryClient::start(const announce::DirectQueries::Request& request, Done done) {
  const auto token = queries_.start(loop_.now(), request);
  if (!token) return false;
  callbacks_.emplace(*token, std::move(done));
  send_due();
  return true;
}

bool QueryClient::start_survey(announce::DirectQueries::Request request, Done done) {
  if (silent_ == nullptr) return start(request, std::move(done));
  if (silent_->is_passed_over(loop_.now(), request.node)) request.waits = announce::SilentSidecars::kBriefWaits;
  return start(request, [this, node = std::string(request.node), done = std::move(done)](std::optional<Bytes> answer) {
    answer ? silent_->on_response(loop_.now(), node) : silent_->on_timeout(loop_.now(), node);
    done(answer);
  });
}

bool QueryClient::on_response(std::uint64_t token, std::string_view from, Bytes payload) {
  if (!queries_.has_given(token)) return false;
  if (silent_ != nullptr) silent_->forget(from);
  if (queries_.on_response(token, from)) callbacks_.extract(token).mapped()(payload);
  send_due();
  return true;
}

void QueryClient::on_deadline() {
  while (const auto token = queries_.poll_timeout(loop_.now())) callbacks_.extract(*token).mapped()(std::nullopt);
  send_due();
}

void QueryClient::send_due() {
  while (const auto query = queries_.poll_send(loop_.now())) gossip_.ask(*query);
  timer_.at(queries_.next_deadline());
}

}  // namespace shoal::app
