#include "app/worker/service_socket.h"

#include <utility>

#include "reactor/net/connection_block.h"
#include "reactor/socket_address.h"

namespace shoal::app {
namespace {

constexpr int kListenBacklog = 1024;

/// Most servers bind all addresses, whichever one they are told, so a port that the kernel picks must be free on all.
Result<reactor::ServiceListener> reserve_for_worker(const Endpoint& local) {
  if (local.port == 0 && local.addr.is_loopback()) {
    auto everywhere = reactor::reserve_port({*IpAddress::parse("::"), 0});
    if (everywhere.ok()) {
      everywhere->bound.addr = local.addr;
      return everywhere;
    }
  }
  return reactor::reserve_port(local);
}

}  // namespace

ServiceSocket ServiceSocket::of_worker(const Endpoint& bound) {
  ServiceSocket socket(config::WorkerSocket::kReserveClose);
  socket.socket_->bound = bound;
  return socket;
}

Result<void> ServiceSocket::reopen_as(config::WorkerSocket how, bool is_gated) {
  const Endpoint local = bound();
  socket_->fd.reset();
  *this = of_worker(local);
  ServiceSocket other(how);
  Result<void> opened = other.open(local, is_gated);
  if (opened.ok()) *this = other;
  return opened;
}

Result<void> ServiceSocket::open(const Endpoint& local, bool is_gated) {
  if (is_attached()) {
    socket_->bound = local;
    return {};
  }
  auto opened = is_passed() ? reactor::listen_service(local, kListenBacklog, is_gated) : reserve_for_worker(local);
  if (!opened.ok()) return opened.error();
  *socket_ = std::move(opened.value());
  return {};
}

void ServiceSocket::open_gate() const {
  if (!is_gated()) return;
  reactor::set_signature(listener(), reactor::family_of(bound().addr), false);
  socket_->wants_signature = false;
}

void ServiceSocket::before_worker() {
  if (how_ == config::WorkerSocket::kReserveClose) socket_->fd.reset();
}

void ServiceSocket::stop_serving() {
  if (is_passed()) socket_->fd.reset();
}

std::string_view ServiceSocket::advice() const {
  switch (how_) {
    case config::WorkerSocket::kAuto:
      return "it must accept on the descriptor in SHOAL_LISTENER_FD, or listen on the port in PORT";
    case config::WorkerSocket::kPass: return "it must accept on the descriptor in SHOAL_LISTENER_FD";
    case config::WorkerSocket::kReserve:
      return "nothing is listening on its port: with worker.socket = reserve it must bind SHOAL_PORT itself, with "
             "SO_REUSEADDR; a program without that needs reserve-close";
    case config::WorkerSocket::kReserveClose:
      return "nothing is listening on its port: with worker.socket = reserve-close it must bind SHOAL_PORT itself";
    case config::WorkerSocket::kAttached: return "nothing is listening on its port; see task.attach_timeout";
  }
  SHOAL_UNREACHABLE();
}

}  // namespace shoal::app
