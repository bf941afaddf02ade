// The control socket: a request is read the same however it is cut, ends in an endpoint with a body or in an answer of
// 4xx or 5xx, and what a body says is taken or refused in words. Then the clients' side, which reads answers: the
// control socket's, the probe of a worker, ECS's task metadata, and an ACME authority's.
#include <algorithm>
#include <string>

#include "admin/api.h"
#include "admin/ecs_metadata.h"
#include "admin/http_client.h"
#include "admin/http_request.h"
#include "admin/output_lines.h"
#include "admin/status.h"
#include "base/check.h"
#include "base/http_status.h"
#include "base/safe_text.h"
#include "input.h"
#include "target.h"
#include "admin/api_error.h"

namespace {

using namespace shoal;
using namespace shoal::admin;
using State = HttpRequestParser::State;

template <typename Parser>
auto in_pieces(Parser& parser, Bytes all, std::size_t step) {
  auto state = parser.on_bytes(all.first(0));
  while (!all.empty()) {
    const std::size_t piece = std::min(step, all.size());
    state = parser.on_bytes(all.first(piece));
    all = all.subspan(piece);
  }
  return state;
}

void bodies(std::string_view text) {
  KeyRequest key;
  (void)read_request(text, key);
  ForceLeaveRequest leave;
  if (read_request(text, leave).empty()) {
    SHOAL_ASSERT(!leave.name.empty());
    ForceLeaveRequest again;
    if (read_request(to_json(leave), again).empty()) SHOAL_ASSERT(again.prune == leave.prune);
  }
  EventRequest event;
  if (read_request(text, event).empty()) {
    EventRequest again;
    SHOAL_ASSERT(read_request(to_json(event), again).empty());
    SHOAL_ASSERT(again.payload == event.payload && again.coalesce == event.coalesce);
  }
  SteerRequest steer;
  if (read_request(text, steer).empty()) SHOAL_ASSERT(!steer.name.empty() && !(steer.stop && steer.wish == "ready"));
  RenewRequest renew;
  if (read_request(text, renew).empty()) SHOAL_ASSERT(renew.id != 0 || renew.action == RenewAction::kCheck);
  RenewReport report;
  (void)from_json(text, report);
  for (const std::string& line : last_output_lines(text)) {
    SHOAL_ASSERT(line.size() <= kOutputLineBytesMax && line == plain_text(line));
  }
}

void requests(Bytes all) {
  static HttpRequestParser whole, pieces;
  whole.reset();
  const State state = whole.on_bytes(all);
  for (const std::size_t step : {std::size_t{1}, std::size_t{13}}) {
    pieces.reset();
    SHOAL_ASSERT(in_pieces(pieces, all, step) == state);
    switch (state) {
      case State::kReading: break;
      case State::kComplete:
        SHOAL_ASSERT(&pieces.endpoint() == &whole.endpoint() && pieces.body() == whole.body());
        break;
      case State::kFailed: SHOAL_ASSERT(pieces.error().status == whole.error().status); break;
    }
  }
  static HttpRequestParser anybody(HttpRequestParser::Asker::kAnybody);
  anybody.reset();
  if (anybody.on_bytes(all) == State::kComplete) SHOAL_ASSERT(anybody.endpoint().is_public && anybody.body().empty());
  if (state == State::kComplete) {
    SHOAL_ASSERT(whole.body().size() <= HttpRequestParser::kBodyMax);
    bodies(whole.body());
  }
  if (state == State::kFailed) {
    const HttpError& error = whole.error();
    SHOAL_ASSERT(error.status >= 400 && error.status < 600 && !error.message.empty());
    // The answer to it is one that our client reads.
    const HttpResponse read = read_http_response(http_response(error), kFromShoal).value().value_or(HttpResponse());
    SHOAL_ASSERT(read.status == error.status && !error_from_json(error.status, read.body).message.empty());
  }
}

/// Only a response with a length is complete, and further bytes do not change it or mend a broken one.
void answers(Bytes all) {
  const auto early = read_http_response(as_text(all.first(all.size() / 2)), kFromShoal);
  const auto late = read_http_response(as_text(all), kFromShoal);
  if (!early.ok()) SHOAL_ASSERT(!late.ok());
  if (early.ok() && early.value()) SHOAL_ASSERT(late.value() == early.value());
  if (late.ok() && late.value()) SHOAL_ASSERT(!late.value()->field("content-length").empty());
}

/// Further bytes do not change a complete response or mend a broken one, and the end of the connection always decides.
void short_responses(std::string_view text) {
  for (const bool is_for_head : {false, true}) {
    const auto early = read_http_response(text.substr(0, text.size() / 2), {.is_for_head = is_for_head});
    const auto late = read_http_response(text, {.is_for_head = is_for_head, .has_ended = true});
    if (!early.ok()) SHOAL_ASSERT(!late.ok());
    if (early.ok() && early.value()) SHOAL_ASSERT(late.value() == early.value());
    if (!late.ok()) continue;
    const std::optional<HttpResponse>& response = late.value();
    SHOAL_ASSERT(response && response->status >= 200 && response->body.size() <= kHttpResponseBytesMax);
    SHOAL_ASSERT(response->field("location").find_first_of("\r\n") == std::string_view::npos);
  }
}

/// What a probe reads of a worker's answer: the same however it is cut, and no other status than our client finds.
void statuses(Bytes all) {
  HttpStatusReader whole, pieces;
  const HttpStatusReader::State state = whole.on_bytes(all);
  SHOAL_ASSERT(in_pieces(pieces, all, 1) == state && pieces.status() == whole.status());
  if (state != HttpStatusReader::State::kComplete) return;
  SHOAL_ASSERT(whole.status() >= 101 && whole.status() <= 599);
}

/// Further bytes do not change what was read, and a URL cannot add a line to the request.
void ecs_metadata(const std::string& text) {
  if (const auto early = read_ecs_task(text.substr(0, text.size() / 2)); early.ok() && text.size() <= kEcsAnswerMax) {
    SHOAL_ASSERT(read_ecs_task(text).value() == early.value());
  }
  if (const auto task = read_ecs_task(text); task.ok()) {
    SHOAL_ASSERT((task.value().zone + task.value().revision).find_first_of(" ,=\n") == std::string::npos);
  }
  if (const auto request = ecs_task_request(text); request.ok()) {
    SHOAL_ASSERT(std::count(request.value().text.begin(), request.value().text.end(), '\n') == 4);
  }
}

void read_answers(std::string_view text) {
  Status status;
  if (from_json(text, status)) {
    Status again;
    SHOAL_ASSERT(from_json(to_json(status), again) && again.members == status.members);
    SHOAL_ASSERT(again.task.has_value() == status.task.has_value());
    if (status.task) SHOAL_ASSERT(again.task->sidecars.size() == status.task->sidecars.size());
    SHOAL_ASSERT(again.sidecar.has_value() == status.sidecar.has_value());
    if (status.sidecar) SHOAL_ASSERT(again.sidecar->proxies.size() == status.sidecar->proxies.size());
  }
  Health health;
  if (from_json(text, health)) {
    Health again;
    SHOAL_ASSERT(from_json(to_json(health), again) && again.healthy == health.healthy);
  }
  std::vector<Member> members;
  if (from_json(text, members)) {
    std::vector<Member> again;
    SHOAL_ASSERT(from_json(to_json(members), again) && again.size() == members.size());
  }
  KeysAnswer keys;
  if (from_json(text, keys)) {
    KeysAnswer again;
    SHOAL_ASSERT(from_json(to_json(keys), again) && again.complete() == keys.complete());
  }
  (void)error_from_json(409, text);
}

/// What our client says about this text arrives whole.
void round_trip(std::string_view text) {
  const std::string json = error_json(409, text);
  for (const ApiEndpoint& endpoint : kEndpoints) {
    HttpRequestParser parser;
    const bool post = endpoint.method == Method::kPost;
    SHOAL_ASSERT(parser.on_bytes(as_bytes(http_request(endpoint, post ? json : std::string()))) == State::kComplete);
    SHOAL_ASSERT(&parser.endpoint() == &endpoint && parser.body() == (post ? json : std::string()));
  }
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  const std::string text = fuzz::copy_of({data, size});
  requests(as_bytes(text));
  answers(as_bytes(text));
  short_responses(text);
  statuses(as_bytes(text));
  bodies(text);
  read_answers(text);
  ecs_metadata(text);
  if (size < 64) round_trip(text);
  return 0;
}
