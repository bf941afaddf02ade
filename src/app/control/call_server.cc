#include "app/control/call_server.h"

#include <algorithm>
#include <array>
#include <utility>

#include "admin/api_error.h"
#include "announce/codec.h"
#include "announce/report_codec.h"
#include "app/control/packed_text.h"

namespace shoal::app {
namespace {

constexpr std::size_t kCallsMax = 256;
constexpr std::size_t kCallsBytesMax = announce::ReportAssembly::kBytesMax;
// A caller that is still waiting after this time is told so, and asks again. It gives up on a proxy that is silent.
constexpr Duration kCallHoldTime = 400ms;
// A response is kept for longer than the caller's retries take, so that a repeated request is not carried out twice.
constexpr Duration kCallKeptFor = 5s;

}  // namespace

CallServer::CallServer(reactor::Loop& loop, Log& log, GossipDriver& gossip, admin::ApiDispatcher& api,
                       trust::Directory directory)
    : loop_(loop), log_(log), gossip_(gossip), api_(api), directory_(std::move(directory)), timer_(loop, [this] {
        on_deadline();
      }) {}

void CallServer::on_query(std::uint64_t ref, const serf::QueryEvent& query) {
  const std::optional<announce::CallRequest> request = announce::decode_call_request(query.payload.view());
  if (!request || query.ref.session == 0) return;
  const auto known = std::find_if(calls_.begin(), calls_.end(), [&](const Call& call) {
    return call.session == query.ref.session && call.id == request->call;
  });
  if (known != calls_.end() && !known->response.empty()) return send_part(*known, ref, request->offset);
  if (request->offset > 0) {
    std::array<std::uint8_t, announce::kServersBytesMax> memory{};
    gossip_.answer(ref, encode(announce::ReportPart{.is_report = false}, memory));
    return;
  }
  const Instant until = loop_.now() + kCallHoldTime;
  timer_.at(earlier(timer_.deadline(), until));
  if (known != calls_.end()) {
    known->waiting = ref;
    known->until = until;
    return;
  }
  const Result<trust::Grant> grant =
      gossip_.trust()->drive([&query](trust::Guard& guard, Instant) { return guard.grant_of(query.ref); });
  const trust::TokenId token = grant.ok() ? grant.value().id : trust::Refusal::kNoToken;
  const Call call{++last_number_, query.ref.session, request->call, {}, ref, until, token};
  calls_.push_back(call);
  trim(token);
  begin(call, *request, query, grant);
}

void CallServer::trim(trust::TokenId token) {
  const auto drop_oldest = [this](const auto& counts, std::size_t parts) {
    std::size_t calls = 0;
    std::size_t bytes = 0;
    for (const Call& call : calls_) {
      calls += counts(call) ? 1 : 0;
      bytes += counts(call) ? call.response.size() : 0;
    }
    for (; calls > 1 && (calls > kCallsMax / parts || bytes > kCallsBytesMax / parts); --calls) {
      const auto oldest = std::find_if(calls_.begin(), calls_.end(), counts);
      bytes -= oldest->response.size();
      calls_.erase(oldest);
    }
  };
  drop_oldest([token](const Call& call) { return call.token == token; }, 2);
  drop_oldest([](const Call&) { return true; }, 1);
}

void CallServer::begin(const Call& call, const announce::CallRequest& request, const serf::QueryEvent& query,
                       const Result<trust::Grant>& grant) {
  const admin::ApiReply reply(*this, call.number);
  const admin::ApiEndpoint* const endpoint = admin::find_endpoint(request.path);
  if (endpoint == nullptr) return reply.fail(404, admin::kNoSuchPath, ErrorKind::kTooOld);
  const std::string refusal = grant.ok() ? trust::refusal_of_request(grant.value(), *endpoint, request.body, directory_)
                                         : grant.error().message;
  const std::string token = grant.ok() ? trust::id_text(grant.value().id) : "";
  // A command that waits repeats its request many times.
  const bool is_logged = !refusal.empty() || trust::is_change(*endpoint, request.body);
  const std::string mark = token + request.path + request.body + refusal;
  if (is_logged && std::exchange(last_logged_, mark) != mark) {
    log_.write(
        refusal.empty() ? LogLevel::kInfo : LogLevel::kWarn,
        refusal.empty() ? "a command with a token is carried out" : "a command with a token is refused",
        {{"token", token}, {"request", request.path}, {"from", to_text(query.ref.reply_to)}, {"reason", refusal}});
  }
  refusal.empty() ? api_.dispatch(*endpoint, {request.body}, reply) : reply.fail(403, refusal);
}

void CallServer::respond(std::uint64_t request_id, int status, std::string_view body, admin::Content /*content*/) {
  const auto call =
      std::find_if(calls_.begin(), calls_.end(), [request_id](const Call& one) { return one.number == request_id; });
  if (call == calls_.end() || !call->response.empty()) return;
  call->response = pack_text(std::to_string(status).append(body));
  send_part(*call, std::exchange(call->waiting, 0), 0);
  trim(call->token);
}

void CallServer::send_part(Call& call, std::uint64_t ref, std::uint32_t offset) {
  const std::string& text = call.response;
  const announce::ReportPart part{
      static_cast<std::uint32_t>(text.size()),
      text.substr(std::min<std::size_t>(offset, text.size()), announce::ReportPart::kGossipBytesMax)};
  std::array<std::uint8_t, announce::kServersBytesMax> memory{};
  gossip_.answer(ref, encode(part, memory));
  call.until = loop_.now() + kCallKeptFor;
  timer_.at(earlier(timer_.deadline(), call.until));
}

void CallServer::on_deadline() {
  for (Call& call : calls_) {
    if (call.waiting != 0 && loop_.now() >= call.until) send_part(call, std::exchange(call.waiting, 0), 0);
  }
  std::erase_if(calls_, [this](const Call& call) { return loop_.now() >= call.until; });
  Instant next = kNever;
  for (const Call& call : calls_) next = earlier(next, call.until);
  timer_.at(next);
}

}  // namespace shoal::app
