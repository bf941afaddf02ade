#include "app/task/task_drain.h"

#include <algorithm>
#include <cerrno>
#include <utility>

#include "app/task/service_binds.h"
#include "reactor/process/worker_sockets.h"

namespace shoal::app {

using task::Drain;
using task::Evidence;

namespace {

constexpr std::string_view kTraceFix =
    "use worker.socket = pass, or allow shoal to trace the worker (Linux 5.6, CAP_SYS_PTRACE)";

}  // namespace

TaskDrain::TaskDrain(const TaskParts& task)
    : loop_(task.loop),
      config_(task.config),
      log_(task.log),
      announcements_(task.announcements),
      etcd_(task.etcd),
      services_(task.services),
      workers_(task.workers),
      supervisor_(task.supervisor),
      timer_(loop_, [this] { check_ports(); }) {}

void TaskDrain::follow(bool is_paused) {
  follow_former();
  drain_.set_phase(loop_.now(), is_paused ? Drain::Phase::kNone : supervisor_.drain_phase());
  // If an HAProxy cannot be told of the drain, shoal blocks new connections so that HAProxy's health check fails. After
  // the final drain, never lift that block. The worker may continue to accept for a while after its stop signal, and a
  // passing check would put it back into rotation.
  if (supervisor_.is_stopping() && supervisor_.drain_phase() == Drain::Phase::kNone) block_.make_final();
  keeps_block_ = supervisor_.awaits_old_workers_end();
  update_block();
  const bool is_draining = is_paused || drain_.next_port_check() != kNever;
  if (!std::exchange(is_draining_, is_draining) && is_draining) {
    generation_ = supervisor_.generation();
    successor_ = workers_.processes_of(supervisor_.successor());
    criteria_ = {};
    doubt_logged_ = false;
    ports_.clear();
    const std::vector<pid_t> processes = workers_.processes_of(generation_);
    for (std::size_t i = 0; i < services_.size(); ++i) {
      const ServiceSocket& socket = services_.sockets()[i];
      ports_.emplace_back(socket.bound().port, binds_of(socket, services_.announced_addresses(i), processes),
                          socket.listener(), config_.task.services[i].speaks_tls());
    }
  }
  if (is_draining && supervisor_.successor() == 0) successor_.clear();
}

void TaskDrain::follow_former() {
  if (std::exchange(former_, supervisor_.former()) == supervisor_.former()) return;
  former_left_ = count_former(Evidence::kOpen);
  former_ports_.clear();
  for (std::size_t i = 0; former_ != 0 && i < services_.size(); ++i) {
    if (services_.port_of(former_, i) == services_.port_of(supervisor_.generation(), i)) continue;
    const ServiceSocket& socket = services_.sockets_of(former_)[i];
    former_ports_.emplace_back(socket.bound().port,
                               binds_of(socket, services_.announced_addresses(i), workers_.processes_of(former_)),
                               socket.listener(), config_.task.services[i].speaks_tls());
  }
}

std::optional<Drain::Outcome> TaskDrain::poll() {
  if (const auto confirmed = announcements_.take_drained()) drain_.on_sidecars_drained(*confirmed);
  const announce::SidecarHistory& history = announcements_.history();
  const bool are_all_lost = history.has_lost() && announcements_.sidecars_here() == 0;
  const bool awaits_sidecar = announcements_.drain() == announce::Announcer::Drain::kWaiting;
  const auto verdict = drain_.poll(loop_.now(), {.sidecars_aside = announcements_.is_aside() && !are_all_lost,
                                                 .sidecar_awaited = awaits_sidecar,
                                                 .sidecar_silent = announcements_.in_flight().sidecars_silent > 0,
                                                 .sidecar_lost = history.has_lost(),
                                                 .sidecar_unsure = history.is_unsure(),
                                                 .uses_etcd = etcd_.is_on(),
                                                 .etcd_says_draining = etcd_.is_json(),
                                                 .etcd_aside = etcd_.is_aside(),
                                                 .etcd_left = etcd_.is_over()});
  update_block();
  timer_.at(drain_.next_port_check());
  if (verdict == Drain::Outcome::kPortsIdle) {
    log_.info("nobody is connected to the service port any more", {{"port", services_.first().bound().port}});
  }
  return verdict;
}

void TaskDrain::check_ports() {
  const Instant now = loop_.now();
  criteria_ = drain_.criteria(now);
  Drain::Traffic traffic = count(criteria_);
  if (criteria_.is_decisive && !traffic.has_long_request) {
    for (WorkerRequests& port : ports_) {
      if (port.is_in_doubt(now, block_)) traffic.requests = std::max<std::uint64_t>(traffic.requests, 1);
    }
  }
  const bool waits_for_close = criteria_.from_others == Evidence::kOpen && traffic.requests > 0;
  if (waits_for_close && announcements_.history().is_unsure() && !std::exchange(doubt_logged_, true)) {
    log_.info("a sidecar cannot ask an old HAProxy process; the drain waits until all connections are closed",
              {{"connections", traffic.requests}});
  }
  drain_.on_port_check(now, traffic);
}

Drain::Traffic TaskDrain::count(const Drain::Criteria& criteria, Connections* open) {
  const reactor::WorkerSockets of_successor(successor_);
  const auto evidence_of = [&](const reactor::TcpConnection& connection) -> std::optional<Evidence> {
    if (of_successor.holds(connection.inode) == reactor::Holds::kYes) return std::nullopt;
    return announcements_.history().covers(connection.peer) ? criteria.from_live_sidecars : criteria.from_others;
  };
  Drain::Traffic traffic;
  for (WorkerRequests& port : ports_) port.count(loop_.now(), criteria.from_others, evidence_of, traffic, open);
  // Stopping the task also stops a replaced worker that is still running. Count that worker's connections here, because
  // the sidecars may not include its WebSockets in the task's count.
  if (supervisor_.is_stopping()) add_former(Evidence::kOpen, traffic, open);
  return traffic;
}

void TaskDrain::add_former(Evidence evidence, Drain::Traffic& traffic, Connections* open) {
  const auto evidence_of = [evidence](const reactor::TcpConnection&) { return std::optional(evidence); };
  for (WorkerRequests& port : former_ports_) port.count(loop_.now(), evidence, evidence_of, traffic, open);
}

Drain::Traffic TaskDrain::look(Connections* open) { return count({Evidence::kLikely, Evidence::kLikely}, open); }

std::uint64_t TaskDrain::count_former(Evidence evidence) {
  Drain::Traffic traffic;
  add_former(evidence, traffic, nullptr);
  return traffic.requests;
}

std::uint64_t TaskDrain::on_former_cut_short() {
  ++drains_cut_;
  requests_cut_ += former_left_;
  return former_left_;
}

std::uint64_t TaskDrain::on_cut_short() {
  const announce::Announcer::InFlight reported = announcements_.in_flight();
  Drain::Criteria criteria = criteria_;
  // If a sidecar is gone or unresponsive, estimate the requests from each connection's TCP activity. That sidecar has
  // reported no count, and counting all open connections would include its HAProxy's idle ones.
  const bool is_uncounted = reported.sidecars_silent > 0 || announcements_.history().has_lost();
  if (is_uncounted && !announcements_.history().is_unsure()) criteria = {Evidence::kLikely, Evidence::kLikely};
  const std::uint64_t requests = std::max(reported.requests, count(criteria).requests);
  ++drains_cut_;
  requests_cut_ += requests;
  return requests;
}

void TaskDrain::update_block() {
  const bool blocks = drain_.blocks_connections() || (is_blocking_ && keeps_block_);
  if (std::exchange(is_blocking_, blocks) == blocks) return;
  if (!is_blocking_) return block_.clear();
  for (const ServiceSocket& socket : services_.sockets()) {
    const Field port{"port", socket.bound().port};
    const std::optional<BlockFailure> failure = block(socket);
    if (!failure) {
      log_.info("a HAProxy cannot be told of the drain; new connections are dropped so that its check fails", {port});
      continue;
    }
    drain_.on_block_failed();
    if (socket.is_attached()) {
      log_.info("a HAProxy cannot be told of the drain, and may send requests to the attached server until it stops",
                {port});
      continue;
    }
    log_.info(failure->needs_tracing
                  ? "a HAProxy cannot be told of the drain, and new connections cannot be dropped; use worker.socket = "
                    "pass, or allow shoal to trace the worker (CAP_SYS_PTRACE)"
                  : "a HAProxy cannot be told of the drain, and new connections cannot be dropped; requests may fail",
              {port, {"reason", failure->reason}, {"fix", failure->fix}});
  }
}

std::optional<TaskDrain::BlockFailure> TaskDrain::block(const ServiceSocket& socket) {
  std::optional<BlockFailure> failure;
  const auto add = [&](int listener) {
    const Result<void> added = block_.add(listener);
    if (added.ok()) return;
    const bool needs_privilege = added.error().code == EPERM;
    failure = {added.error().message,
               needs_privilege ? "give shoal CAP_NET_ADMIN" : "restart that HAProxy's sidecar before you stop tasks"};
  };
  if (socket.is_passed()) {
    add(socket.listener());
    return failure;
  }
  bool is_found = false;
  const reactor::WorkerSockets sockets(workers_.processes_of(generation_));
  for (const reactor::ListeningSocket& listener : sockets.listeners(0)) {
    if (listener.at.port != socket.bound().port) continue;
    is_found = true;
    Result<reactor::OwnedFd> copy = reactor::copy_descriptor(listener.pid, listener.descriptor);
    if (copy.ok()) {
      add(copy->get());
    } else {
      failure = {"cannot reach the worker's listener: " + copy.error().message, kTraceFix, true};
    }
  }
  if (is_found) return failure;
  if (!sockets.are_all_seen()) return BlockFailure{"cannot see the worker's sockets", kTraceFix, true};
  return BlockFailure{"the worker does not listen on the port", "use worker.socket = pass"};
}

}  // namespace shoal::app
