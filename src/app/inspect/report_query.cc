#include "app/inspect/report_query.h"

#include <utility>

namespace shoal::app {
namespace {

constexpr std::size_t kMaxAnswerBytes = std::size_t{4} << 20U;

}  // namespace

ReportQuery::ReportQuery(reactor::Loop& loop, const config::RuntimeSocket& socket, Done done)
    : loop_(loop),
      socket_(socket),
      done_(std::move(done)),
      stream_(loop, *this, {.write_buffer_bytes = 64, .read_buffer_bytes = 4096}),
      timer_(loop, [this] { finish(); }) {}

void ReportQuery::start() {
  using Kind = config::RuntimeSocket::Kind;
  stream_.close();
  answer_.clear();
  listener_.reset();
  const bool is_tcp = socket_.kind == Kind::kTcp;
  const Result<void> begun =
      is_tcp ? stream_.connect(socket_.place) : stream_.connect(socket_.name, socket_.kind == Kind::kAbstract);
  timer_.at(loop_.now() + (begun.ok() ? kTimeout : Duration{}));
  if (!begun.ok() || is_tcp) return;
  if (const Result<pid_t> peer = stream_.peer_pid(); peer.ok()) listener_ = peer.value();
  on_opened();
}

void ReportQuery::on_opened() {
  static_cast<void>(stream_.write(as_bytes(haproxy::report_request(socket_.is_master))));
}

void ReportQuery::on_bytes(Bytes bytes) {
  answer_ += as_text(bytes);
  if (answer_.size() > kMaxAnswerBytes || haproxy::is_report_complete(answer_)) finish();
}

void ReportQuery::finish() {
  timer_.stop();
  stream_.close();
  std::optional<haproxy::ProcessReport> report = haproxy::parse_report(answer_);
  std::string().swap(answer_);
  if (!report) return done_(std::nullopt);
  done_(RunningHaproxy{std::move(*report), listener_});
}

}  // namespace shoal::app
