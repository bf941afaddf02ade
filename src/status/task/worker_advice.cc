#include "status/task/worker_advice.h"

#include <algorithm>
#include <string>
#include <string_view>
#include <vector>

#include "config/placeholders.h"
#include "config/worker_socket.h"

namespace shoal::status {
namespace {

constexpr std::size_t kPlacesMost = 4;
constexpr char kWorkerNotReady[] = "the worker is not ready yet";
constexpr char kNoCheckPassed[] = "its ready check has not passed";
constexpr char kExitedEarly[] = "the worker exited before its ready check passed; see its output for the cause";
constexpr char kPortIsTaken[] =
    "it cannot bind SHOAL_PORT ({port}): with worker.socket = \"pass\", shoal listens on that port";
constexpr char kNeedsNoPort[] = "if it needs no port, as a job worker, set task.listen = \"off\"";
constexpr char kReserve[] = "set worker.socket = \"reserve\" and let it listen on SHOAL_PORT";

std::string places_of(const std::vector<std::string>& listeners) {
  std::string out;
  for (std::size_t i = 0; i < std::min(listeners.size(), kPlacesMost); ++i) {
    if (i > 0) out += ", ";
    out += listeners[i];
  }
  return out;
}

/// Returns true if worker.command mentions the service's port but not the inherited socket. Such a worker will try to
/// bind the port, which fails if shoal is already listening on it.
bool command_wants_port(const config::Worker& settings) {
  const auto& words = settings.command;
  const auto has = [&](auto&& f) { return std::any_of(words.begin(), words.end(), f); };
  const bool port = has([](const std::string& word) {
    return word.find("{port}") != std::string::npos || word.find("SHOAL_PORT") != std::string::npos;
  });
  return port && !has([](const std::string& word) {
           return config::names_fd(word) || word.find("SHOAL_LISTENER_FD") != std::string::npos;
         });
}

struct NotReadyCause {
  // This text is appended to kWorkerNotReady to form the log event's name. Do not reword the existing texts, because
  // users may filter their logs by event name.
  std::string event;
  std::string reason;  // This appears in the log's `reason` field and in `shoal doctor`.
  std::string fix;

  [[nodiscard]] WorkerTrouble trouble() const { return {kWorkerNotReady + (": " + reason), fix}; }
};

NotReadyCause cause_with_passed_socket(bool elsewhere, bool closed, bool wants_port, const std::string& claim) {
  const std::string or_reserve = std::string(", or ") + kReserve;
  if (elsewhere && closed) {
    return {
        ": it listens on a port of its own, since what started it has closed descriptor 3, the socket for it. "
        "npm and supervisord do so; start it without them (in a shell with `exec`)" +
            or_reserve,
        "it listens on a port of its own, because a launcher such as npm or supervisord closed the passed socket "
        "(descriptor 3)",
        "start the server directly (in a shell, with `exec`)" + or_reserve};
  }
  if (elsewhere) {
    return {
        ": it listens on a port of its own and not on descriptor 3, the socket that it was given; where a shell "
        "starts it, put `exec` before it" +
            or_reserve,
        "it listens on a port of its own instead of the passed socket (descriptor 3)",
        std::string(kReserve) + "; if it supports socket activation and a shell starts it, use `exec`"};
  }
  if (wants_port) {
    return {
        ": worker.command gives it SHOAL_PORT ({port}), where shoal itself listens while worker.socket is "
        "\"pass\"; set worker.socket = \"reserve\"",
        kPortIsTaken, "set worker.socket = \"reserve\""};
  }
  const std::string unused = "no process accepts connections on the passed socket (descriptor 3)";
  if (closed) {
    return {
        ": nobody accepts on descriptor 3, the socket that it was given, and its first process alone has it; where "
        "that is npm, supervisord or another that closes it, start the server without it" +
            or_reserve,
        unused + ", and its child processes did not inherit it",
        "if a launcher such as npm or supervisord starts the server, start it directly" + or_reserve};
  }
  if (!claim.empty()) {
    return {": " + claim + ", but nobody accepts on descriptor 3, the socket that it was given; let it accept there" +
                or_reserve,
            claim + ", but " + unused, "make the server accept on descriptor 3" + or_reserve};
  }
  return {"", kNoCheckPassed, ""};
}

NotReadyCause cause_with_reserved_port(bool elsewhere, const std::string& claim) {
  if (elsewhere) {
    return {
        ": it listens on another port than SHOAL_PORT; give it that one, with {port} in worker.command or from its "
        "environment",
        "it listens on the wrong port", "pass {port} in worker.command, or make the server read SHOAL_PORT"};
  }
  if (!claim.empty()) {
    return {": " + claim + ", but nobody listens on SHOAL_PORT", claim + ", but no process listens on SHOAL_PORT", ""};
  }
  return {"", kNoCheckPassed, ""};
}

}  // namespace

std::string advice_at_timeout(const config::Config& config, const WorkerTrouble& trouble,
                              std::string_view socket_advice) {
  if (config.task.is_portless) return trouble.seen;
  if (config.worker.ready == config::Ready::kHttp && !trouble.seen.empty()) return trouble.seen + "; " + trouble.fix;
  return std::string(socket_advice) + (config.task.attach ? "" : std::string("; ") + kNeedsNoPort);
}

WorkerTrouble say_not_ready(Log& log, const config::Worker& settings, const ReadyCheck& ready, const ProbedPort& port,
                            const task::NotReadyYet& late, const std::function<ListenerSurvey()>& survey) {
  if (late.http_status != 0) {
    log.warn("the worker is not ready yet: its answer is neither 2xx nor 3xx",
             {{"path", std::string_view(ready.path)}, {"status", late.http_status}, {"elapsed_ms", late.elapsed}});
    return {"the worker is not ready yet: " + ready.path + " returns " + std::to_string(late.http_status) +
                ", expected 2xx or 3xx",
            "check the worker's output, or set another path in worker.ready"};
  }
  if (ready.how == config::Ready::kHttp && port.accepts && !late.claims) {
    log.info("the worker is not ready yet: it accepts, and does not answer",
             {{"path", std::string_view(ready.path)}, {"elapsed_ms", late.elapsed}});
    return {"the worker is not ready yet: it accepts connections, but does not respond to " + ready.path, ""};
  }
  if (!port.is_passed && port.is_queued) {
    log.info("the worker is not ready yet: it listens on SHOAL_PORT, and does not accept",
             {{"shoal_port", port.number}, {"elapsed_ms", late.elapsed}});
    return {"the worker is not ready yet: it listens on SHOAL_PORT, but does not accept connections", ""};
  }
  const ListenerSurvey listeners = survey();
  const std::vector<std::string>& others = listeners.elsewhere;
  NotReadyCause cause;
  LogLevel level = LogLevel::kWarn;
  // shoal makes no test connection before the worker sends READY=1, so we do not know whether the socket works.
  if (ready.how == config::Ready::kNotify && !late.claims) {
    cause = {": it has not said READY=1, which worker.ready = \"notify\" waits for",
             "it has not sent READY=1 (worker.ready = \"notify\")", ""};
    level = LogLevel::kInfo;
  } else if (port.is_optional && !command_wants_port(settings) && (!late.claims || !others.empty())) {
    cause = {"", "it accepts connections neither on the port in PORT nor on the passed socket (descriptor 3)", ""};
    if (listeners.has_tcp_port) cause.reason = "shoal waits a few seconds for it to open more ports";
    if (!listeners.has_tcp_port) cause.fix = std::string("check the worker's output; ") + kNeedsNoPort;
    level = LogLevel::kInfo;
  } else if (listeners.is_ipv4_only) {
    cause = {": it listens for IPv4 alone; let it listen on [::], which takes IPv6", "it listens on IPv4 only",
             "make the server listen on [::]"};
  } else {
    std::string claim;
    if (late.claims) claim = ready.how == config::Ready::kDelay ? "its delay is over" : "it says READY=1";
    if (late.claims && ready.is_elsewhere()) claim = "its ready check passes";
    const bool wants_port = port.is_passed && command_wants_port(settings);
    cause = port.is_passed
                ? cause_with_passed_socket(!others.empty(), listeners.is_closed_by_launcher, wants_port, claim)
                : cause_with_reserved_port(!others.empty(), claim);
    if (others.empty() && !wants_port && !late.claims) level = LogLevel::kInfo;
  }
  const std::string event = kWorkerNotReady + cause.event;
  WorkerTrouble trouble = cause.trouble();
  if (others.empty()) {
    log.write(level, event, {{"shoal_port", port.number}, {"elapsed_ms", late.elapsed}, {"reason", cause.reason}});
    return trouble;
  }
  const std::string places = places_of(others);
  log.write(level, event,
            {{"pid", listeners.pid},
             {"listens_on", places},
             {"shoal_port", port.number},
             {"elapsed_ms", late.elapsed},
             {"reason", cause.reason}});
  trouble.seen += "; found " + places;
  if (!port.is_optional) trouble.seen += ", expected port " + std::to_string(port.number);
  return trouble;
}

WorkerTrouble say_check_fails(Log& log, const config::Service& service, std::string_view reason, Duration elapsed) {
  const std::string seen = "the worker is not ready yet: its ready check fails";
  log.warn(seen, {{"reason", reason}, {"service", std::string_view(service.name)}, {"elapsed_ms", elapsed}});
  return {(seen + ": ").append(reason), ""};
}

void say_nobody_accepts(Log& log, const config::Service& service, const ProbedPort& port, Duration elapsed) {
  log.warn(
      !port.is_passed && port.is_queued
          ? "nobody accepts at a service of the worker, and its backends get no requests; it listens there already"
      : port.is_passed
          ? "nobody accepts at a service of the worker, and its backends get no requests; let the worker accept on "
            "the descriptor in SHOAL_LISTENER_FD_NAME"
          : "nobody listens at a service of the worker, and its backends get no requests; let the worker listen on "
            "SHOAL_PORT_NAME",
      {{"service", std::string_view(service.name)},
       {"shoal_port", port.number},
       {"elapsed_ms", elapsed},
       {"reason", "the worker does not accept connections for this service, so the service stays out of rotation"}});
}

const char* fix_for_listener(const IpAddress& listener, const IpAddress& wanted) {
  if (wanted.is_loopback()) return "make the server listen on the address that HAProxy connects to";
  if (listener.is_loopback()) {
    return "make the server listen on all addresses, or on one machine start the proxy and the task with --local";
  }
  return listener.is_v4() && !wanted.is_v4() ? "make the server listen on [::] for IPv6"
                                             : "make the server listen on all addresses, or set gossip.advertise";
}

WorkerTrouble say_no_port_chosen(Log& log, const config::Worker& settings, const task::PortVerdict& verdict,
                                 const task::PortScan& look, const IpAddress& wanted) {
  using Kind = task::PortVerdict::Kind;
  std::vector<std::string> listeners;
  for (const task::OpenPort& port : look.ports) listeners.emplace_back(to_text(port.at).view());
  const std::string places = places_of(listeners);
  NotReadyCause cause{"", "", "make the server listen on the port in PORT, or set task.listen to its port"};
  // If the worker was told which port to bind, it probably found shoal listening there and took the next port, as
  // Jupyter and Vite do. worker.socket = "reserve" lets it bind the intended port.
  if (config::tells_port_to_bind(settings)) cause.fix = kReserve;
  if (verdict.kind == Kind::kSeveral) {
    cause.reason = "it listens on several ports (" + places + "), and shoal does not guess which one is for requests";
  } else if (verdict.kind == Kind::kUnfit) {
    cause.reason = "it listens on a port of its own (" + places + "), which may be random or not meant for requests";
  } else if (verdict.kind == Kind::kDoubtful) {
    cause.reason = "it listens on a port of its own (" + places + "), and shoal waits in case it opens another one";
  } else if (verdict.kind == Kind::kUnreachable) {
    const std::string address(to_text(wanted).view());
    cause.reason =
        "it listens on " + std::string(to_text(verdict.port.at).view()) + " only, but HAProxy connects to " + address;
    cause.fix = wanted.is_loopback() ? "make the server listen on " + address + "; localhost may mean another address"
                                     : fix_for_listener(verdict.port.at.addr, wanted);
  } else {
    return {};
  }
  log.write(verdict.kind == Kind::kDoubtful ? LogLevel::kInfo : LogLevel::kWarn, kWorkerNotReady,
            {{"listens_on", places}, {"reason", cause.reason}, {"fix", cause.fix}});
  return cause.trouble();
}

void say_ended_early(Log& log, const config::Worker& settings, bool had_port) {
  if (settings.socket == config::WorkerSocket::kAuto && had_port) {
    return log.info("the worker ended before it was ready",
                    {{"reason", kExitedEarly},
                     {"fix",
                      "if it said \"Address already in use\" about a port from shoal, set worker.socket = "
                      "\"reserve-close\""}});
  }
  if (settings.socket == config::WorkerSocket::kReserve) {
    return log.info(
        "the worker ended before it was ready; if it said \"Address already in use\", it binds SHOAL_PORT without "
        "SO_REUSEADDR: set worker.socket = \"reserve-close\"",
        {{"reason", kExitedEarly}});
  }
  if (!settings.gets_socket()) return;
  if (command_wants_port(settings)) {
    return log.warn(
        "the worker ended before it was ready: worker.command gives it SHOAL_PORT ({port}), where shoal itself "
        "listens while worker.socket is \"pass\" (\"Address already in use\"); set worker.socket = \"reserve\"",
        {{"reason", kPortIsTaken}});
  }
  log.info(
      std::string("the worker ended before it was ready; if it did not take descriptor 3, the socket that it was "
                  "given, but wanted a port (\"Address already in use\"): where a shell starts it, put `exec` before "
                  "it, or ") +
          kReserve + ", as below npm and supervisord, which close the descriptor",
      {{"reason", kExitedEarly}});
}

WorkerTrouble open_port_trouble(const config::Config& config, const config::Service& service, const Endpoint& place,
                                std::string_view obstacle) {
  const std::string seen = "the server listens on " + std::string(to_text(place).view()) +
                           ", and shoal cannot close that port: " + std::string(obstacle);
  if (config.task.attach) return {seen, "make the server listen on 127.0.0.1"};
  const std::string everywhere = "\"0.0.0.0:" + std::to_string(service.listen.port) + "\"";
  // node.local refuses a fixed port on all addresses.
  const std::string acceptance = config.node.local && service.listen.port != 0 ? "task.refuse_unsafe_port = false"
                                 : service.name.empty()                        ? "task.listen = " + everywhere
                                                        : "listen = " + everywhere + " for the service " + service.name;
  return {seen,
          "make the server listen only on the address that it gets as {addr} and SHOAL_ADDR; if a firewall "
          "closes the port, set " +
              acceptance};
}

}  // namespace shoal::status
