#include "app/observer/call_client.h"

#include <array>
#include <charconv>

#include "admin/api.h"
#include "app/control/control_server.h"
#include "app/control/packed_text.h"
#include "reactor/system.h"

namespace shoal::app {
namespace {

// Each QueryClient in a process needs its own lane, which is a range of query ids.
constexpr std::uint8_t kCallsLane = 5;
constexpr std::size_t kCallQueriesMax = 64;
constexpr std::size_t kPartsAtOnce = 16;
// These are the timeouts of a query's three attempts. A proxy holds a query for at most 400 ms.
constexpr std::array<Duration, 3> kCallWaits = {600ms, 600ms, 1s};
constexpr Duration kCallRetryAfter = 100ms;
constexpr std::size_t kStatusDigits = 3;

}  // namespace

CallClient::CallClient(reactor::Loop& loop, GossipDriver& gossip, admin::ApiDispatcher& api)
    : loop_(loop),
      gossip_(gossip),
      queries_(loop, gossip, kCallQueriesMax, kCallsLane),
      timer_(loop, [this] { advance(); }) {
  api.set_gate([this](const admin::ApiEndpoint& endpoint, const admin::ApiRequest& request, admin::ApiReply reply) {
    if (endpoint.right == admin::Right::kOwnHost) return false;
    begin(endpoint, request.body, reply);
    return true;
  });
}

void CallClient::begin(const admin::ApiEndpoint& endpoint, std::string_view body, admin::ApiReply reply) {
  const announce::CallRequest request{reactor::entropy_u64(), std::string(endpoint.path), std::string(body)};
  if (announce::encoded(request).empty()) return reply.fail(400, "the request is too long to be sent to a proxy");
  // The proxy encrypts its response with the key that it is told to use.
  admin::DecodedKey key;
  if (endpoint.path == "/v1/keys/use" && read_request(body, key).empty())
    gossip_.decrypt_also_with(as_bytes(key.bytes));
  // The command must get this process's error before the control socket's own timeout.
  calls_.emplace(request.call, Call{request, reply, loop_.now() + ControlServer::kAnswerMost - 500ms});
  advance();
}

/// Returns the first live proxy whose name follows that of the last silent one, so that all get their turn.
std::string CallClient::choose_proxy() const {
  std::optional<std::pair<bool, std::string_view>> best;
  const serf::Members& members = gossip_.members();
  for (const serf::Slot slot : members.slots()) {
    const serf::Member& member = members[slot];
    if (member.status != serf::Status::kAlive || member.role() != MemberRole::kSidecar) continue;
    const std::pair rank(member.name.view() <= last_silent_, member.name.view());
    if (!best || rank < *best) best = rank;
  }
  return best ? std::string(best->second) : "";
}

void CallClient::advance() {
  for (auto next = calls_.begin(); next != calls_.end();) {
    Call& call = (next++)->second;
    if (loop_.now() >= call.deadline) {
      call.reply.fail(504, "no proxy answers; check that one is running, and that its gossip port is open");
      calls_.erase(call.request.call);
    } else if (call.proxy.empty()) {
      call.proxy = choose_proxy();
      ask_for_parts(call);
    }
  }
  timer_.at(calls_.empty() ? kNever : loop_.now() + kCallRetryAfter);
}

void CallClient::start_again(Call& call) {
  last_silent_ = std::exchange(call.proxy, {});
  call.parts = {};
  ++call.attempt;
}

void CallClient::ask_for_parts(Call& call) {
  while (!call.proxy.empty() && call.parts.requested() < kPartsAtOnce) {
    const std::optional<std::uint32_t> offset = call.parts.take_offset();
    if (!offset) return;
    ask_for_part(call, *offset);
  }
}

void CallClient::ask_for_part(Call& call, std::uint32_t offset) {
  const serf::Member* const proxy = gossip_.members().get(call.proxy);
  const std::string payload =
      announce::encoded(offset == 0 ? call.request : announce::CallRequest{call.request.call, {}, {}, offset});
  const auto done = [this, id = call.request.call, attempt = call.attempt, offset](std::optional<Bytes> response) {
    const auto known = calls_.find(id);
    if (known != calls_.end() && known->second.attempt == attempt) on_part(known->second, offset, response);
  };
  if (proxy == nullptr ||
      !queries_.start({call.proxy, proxy->endpoint(), announce::kCallQuery, as_bytes(payload), kCallWaits}, done)) {
    start_again(call);
  }
}

void CallClient::on_part(Call& call, std::uint32_t offset, std::optional<Bytes> payload) {
  const std::optional<announce::ReportPart> part = payload ? announce::decode_report_part(*payload) : std::nullopt;
  if (!part || !part->is_report) return start_again(call);
  if (part->size == 0) return ask_for_part(call, offset);  // The proxy is still at work.
  if (!call.parts.add(offset, *part)) return start_again(call);
  if (!call.parts.is_complete()) return ask_for_parts(call);
  const std::string response = unpack_text(call.parts.text()).value_or("");
  int status = 0;
  const std::string_view digits = std::string_view(response).substr(0, kStatusDigits);
  if (std::from_chars(digits.begin(), digits.end(), status).ec != std::errc() || status < 200) return start_again(call);
  call.reply.send(status, std::string_view(response).substr(kStatusDigits), admin::Content::kJson);
  calls_.erase(call.request.call);
}

}  // namespace shoal::app
