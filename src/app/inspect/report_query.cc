#include "app/inspect/report_query.h"

#include <utility>

namespace shoal::app {
namespace {

constexpr std::size_t kMaxAnswerBytes = std::size_t{4} << 20U;

bool is_full_or_complete(std::string_view text) {
  return text.size() == kMaxAnswerBytes || haproxy::is_report_complete(text);
}

}  // namespace

ReportQuery::ReportQuery(reactor::Loop& loop, const config::RuntimeSocket& socket, Done done)
    : done_(std::move(done)),
      request_(loop, socket,
               {.line = haproxy::report_request(socket.is_master),
                .timeout = kTimeout,
                .reply_bytes_max = kMaxAnswerBytes,
                .is_complete = is_full_or_complete},
               [this](HaproxyRequest::Reply& reply) { on_reply(reply); }) {}

void ReportQuery::on_reply(HaproxyRequest::Reply& reply) {
  std::optional<haproxy::ProcessReport> report = haproxy::parse_report(reply.text);
  std::string().swap(reply.text);  // Free the buffer, because these replies are rare and can be large.
  if (!report) return done_(std::nullopt);
  done_(RunningHaproxy{std::move(*report), reply.listener});
}

}  // namespace shoal::app
