#include "app/control/renew_api.h"

#include <algorithm>
#include <array>

#include "admin/api_error.h"
#include "announce/renew_codec.h"
#include "announce/report_codec.h"
#include "config/private_ranges.h"

namespace shoal::app {
namespace {

/// These are the timeouts of a query's three attempts. Their sum must stay below the control socket's 12 s timeout, so
/// that the user sees "the task does not answer" instead of a generic timeout.
constexpr std::array<Duration, 3> kRenewWaits = {1s, 1s, 3s};
// The shared QueryClient allows 48 pending queries. SteerApi and ServersApi may need 41, and this limit fits into the
// rest.
constexpr std::size_t kRenewsPendingMax = 6;
constexpr std::size_t kRenewReportBytesMax = 32'768;

}  // namespace

RenewApi::RenewApi(const config::Config& config, GossipDriver& gossip, QueryClient& queries, admin::ApiDispatcher& api)
    : config_(config), gossip_(gossip), queries_(queries) {
  api.handle("/v1/renew", [this](const admin::ApiRequest& request, admin::ApiReply reply) {
    on_request(request.body_as<admin::RenewRequest>(), reply);
  });
}

void RenewApi::on_request(const admin::RenewRequest& request, admin::ApiReply reply) {
  if (!request.name.empty() && request.name != gossip_.name()) return fetch(request, {}, reply);
  if (handler_ == nullptr) return reply.fail(409, "this member is not a task");
  reply.json(to_json(handler_(request, gossip_.name())));
}

void RenewApi::fetch(const admin::RenewRequest& request, const std::string& received, admin::ApiReply reply) {
  if (request.action == admin::RenewAction::kReload) return reply.fail(400, "send a reload to the task's own socket");
  const serf::Member* const member = gossip_.members().get(request.name);
  // An unknown task is a temporary error (503), because this node may have just restarted and not yet learned of all
  // members. A task that gossip has declared failed is still queried, because gossip can be wrong about that.
  if (member == nullptr) return reply.fail(503, "the task is not in the member list");
  if (member->status == serf::Status::kLeft) {
    return reply.json(to_json(admin::RenewReport{admin::RenewState::kStopping, "the task has exited"}));
  }
  if (member->role() != MemberRole::kTask) return reply.fail(409, "this member is not a task");
  if (wire::tag_value(member->meta(), kShoalTag).empty())
    return reply.fail(409, admin::kMemberTooOld, ErrorKind::kTooOld);

  const auto done = [this, request, received, reply](std::optional<Bytes> payload) {
    --pending_;
    if (!payload) return reply.fail(504, "the task does not answer; `shoal members` shows its status");
    const auto part = announce::decode_report_part(*payload);
    // A task that refuses the command responds as to `shoal drain`.
    const auto refusal = part && part->is_report ? std::nullopt : announce::decode_steering_answer(*payload);
    if (refusal) return reply.fail(refusal->refusal == ErrorKind::kDenied ? 403 : 409, refusal->reason_text.view());
    if (!part || part->text.empty() || part->size > kRenewReportBytesMax) {
      return reply.fail(503, "the task's answer is malformed");
    }
    // Parts fetched at different times are consistent. Only the report of a finished renewal is long enough to be
    // split, and such a report does not change.
    const std::string text = received + part->text;
    text.size() < part->size ? fetch(request, text, reply) : reply.json(text);
  };
  const announce::RenewQuery query{static_cast<std::uint32_t>(request.action.value()), request.id,
                                   static_cast<std::uint32_t>(received.size())};
  std::array<std::uint8_t, announce::kPayloadBytesMax> memory;
  const announce::DirectQueries::Request sent{member->name.view(), member->endpoint(), announce::kSteerQuery,
                                              encode(query, memory), kRenewWaits};
  if (pending_ == kRenewsPendingMax || !queries_.start(sent, done)) return reply.fail(503, "too many pending commands");
  ++pending_;
}

bool RenewApi::on_query(std::uint64_t ref, const serf::QueryEvent& query) {
  if (handler_ == nullptr || query.name != announce::kSteerQuery) return false;
  const auto asked = announce::decode_renew_query(query.payload.view());
  if (!asked || asked->action >= static_cast<std::uint32_t>(admin::RenewAction::kUnknown)) return false;
  if (asked->action == static_cast<std::uint32_t>(admin::RenewAction::kReload)) return false;
  // Ignore a query from a member that this node has not yet learned of through gossip. The sender will retry.
  if (!query.ref.from_observer && gossip_.members().get(query.source.view()) == nullptr) return true;

  admin::RenewReport report =
      handler_({{}, static_cast<admin::RenewAction>(asked->action), asked->id}, query.source.view());
  // A worker's output may hold secrets, so it never travels to a public address without encryption.
  if (!config_.gossip.has_key() && config::is_public(query.ref.reply_to.addr)) report.output.lines.clear();
  const std::string text = to_json(report);
  const announce::ReportPart part{
      static_cast<std::uint32_t>(text.size()),
      text.substr(std::min<std::size_t>(asked->offset, text.size()), announce::ReportPart::kGossipBytesMax), true};
  std::array<std::uint8_t, announce::kServersBytesMax> memory{};
  gossip_.answer(ref, encode(part, memory));
  return true;
}

}  // namespace shoal::app
