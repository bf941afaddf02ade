#include "app/control/notice_sender.h"

#include <array>
#include <cstddef>
#include <optional>
#include <utility>

namespace shoal::app {
namespace {

// Each QueryClient in a process needs its own lane, which is a range of query ids.
constexpr std::uint8_t kNoticeLane = 4;
constexpr std::size_t kNoticesPendingMax = 16;
constexpr std::size_t kNoticesQueuedMax = 10'000;
/// A notice (a one-way message to another member) is tried up to three times, with these timeouts. Longer timeouts
/// would let unresponsive members delay the queued notices, because only kNoticesPendingMax can be in flight.
constexpr std::array<Duration, 3> kNoticeWaits = {500ms, 500ms, 2s};

}  // namespace

bool is_notice_from(MemberRole role, const GossipDriver& gossip, const serf::QueryEvent& query) {
  const serf::Member* const member = gossip.members().get(query.source.view());
  return member != nullptr && member->role() == role && same_host(member->endpoint().addr, query.ref.reply_to.addr);
}

void NoticeSender::send(std::string_view name, std::string_view node, std::string payload) {
  if (queries_ == nullptr) queries_ = std::make_unique<QueryClient>(loop_, gossip_, kNoticesPendingMax, kNoticeLane);
  if (queue_.size() < kNoticesQueuedMax) queue_.insert({name, std::string(node), std::move(payload)});
  send_queued();
}

void NoticeSender::send_queued() {
  for (; !queue_.empty(); queue_.erase(queue_.begin())) {
    const Notice& notice = *queue_.begin();
    const serf::Member* const member = gossip_.members().get(notice.node);
    if (member == nullptr || member->status != serf::Status::kAlive) continue;
    const announce::DirectQueries::Request request{notice.node, member->endpoint(), notice.name,
                                                   as_bytes(notice.payload), kNoticeWaits};
    if (!queries_->start(request, [this](std::optional<Bytes>) { send_queued(); })) return;
  }
}

}  // namespace shoal::app
