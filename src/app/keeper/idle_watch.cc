#include "app/keeper/idle_watch.h"

#include <utility>
#include <vector>

#include "app/haproxy/haproxy_program.h"
#include "reactor/net/tcp_table.h"
#include "reactor/process/process_info.h"

namespace shoal::app {
namespace {

// This timeout is generous because HAProxy's list of sessions can be large. Each open WebSocket adds 2 kB.
constexpr Duration kReportTimeout = 5s;
// Up to this many unacknowledged bytes do not count as an undelivered response. This allows for HTTP/2's GOAWAY frame,
// which stays in the send queue if an idle client has vanished.
constexpr std::uint32_t kGoawayBytesMax = 256;

}  // namespace

IdleWatch::IdleWatch(reactor::Loop& loop, const config::Config& config, std::function<void()> on_idle)
    : loop_(loop),
      config_(config),
      on_idle_(std::move(on_idle)),
      stream_(loop, *this, {.write_buffer_bytes = std::size_t{64} << 10, .read_buffer_bytes = std::size_t{16} << 10}),
      timer_(loop, [this] { ask(); }) {}

void IdleWatch::start(pid_t master) {
  master_ = master;
  ask_later();
}

void IdleWatch::stop() {
  stream_.close();
  timer_.stop();
}

void IdleWatch::ask() {
  stream_.close();
  const std::vector<pid_t> workers = reactor::children_of(master_);
  report_ = keeper::StopReport(workers.size());
  const bool is_asked =
      stream_.connect(master_socket_of(config_)).ok() && stream_.write(as_bytes(keeper::stop_question(workers)));
  is_asked ? timer_.at(loop_.now() + kReportTimeout) : ask_later();
}

void IdleWatch::ask_later() { timer_.at(loop_.now() + pause_.take()); }

void IdleWatch::on_closed(const Error& /*why*/) {
  if (!report_.is_idle() || has_undelivered_response()) return ask_later();
  stop();
  on_idle_();
}

/// Returns true if a client's socket still has response data in its send queue. The kernel may hold megabytes of a
/// download that HAProxy considers finished. If HAProxy exits and the client then sends anything, as every HTTP/2
/// client does, the kernel resets the connection and discards that data.
bool IdleWatch::has_undelivered_response() const {
  bool is_found = false;
  for (const std::optional<Endpoint>& listener : {config_.proxy.http, config_.proxy.https}) {
    if (!listener || is_found) continue;
    const reactor::Binds binds = listener->addr.empty() ? reactor::Binds{} : reactor::Binds{{listener->addr}};
    static_cast<void>(reactor::each_connection_at(listener->port, binds, [&](const reactor::TcpConnection& connection) {
      is_found = is_found || (connection.inode != 0 && connection.unsent > kGoawayBytesMax);
      return !is_found;
    }));
  }
  return is_found;
}

}  // namespace shoal::app
