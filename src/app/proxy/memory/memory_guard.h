// MemoryGuard keeps `shoal proxy` within its budget of memory (proxy/memory/budget.h). Each round has these steps:
//
//   1. Measure the proxy's processes, and end old ones if necessary.
//   2. Ask HAProxy for `show info` and for its last refusal, unless it has been idle.
//   3. Ask for the backends' loads if there are many requests, and for the requests themselves if memory is critical.
//   4. Send the new limits, and end stalled transfers.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "admin/exposition.h"
#include "admin/findings.h"
#include "app/proxy/haproxy/cli_session.h"
#include "app/proxy/haproxy/loader_driver.h"
#include "app/proxy/memory/proxy_processes.h"
#include "proxy/memory/admission.h"

namespace shoal::app {

class MemoryGuard {
 public:
  /// All references must outlive this object.
  MemoryGuard(reactor::Loop& loop, const config::Config& config, Log& log, const sidecar::Core& core,
              const LoaderDriver& reloads);

  /// Call this after each iteration of the event loop.
  void poll();
  void close();

  [[nodiscard]] std::uint32_t old_processes();
  void find_trouble(std::vector<admin::Finding>& out) const;
  void measure(admin::Exposition& out) const;

 private:
  /// Holds what the guard knows about the current HAProxy process.
  struct Steered {
    proxy::Admission admission;
    std::uint64_t pool_bytes = 0;  // This includes the parts of buffers that are not resident yet.
    std::uint64_t tasks = 0;       // Each connection and each request has a task.
    std::uint64_t connections = 0;
    std::uint64_t peak_pool_bytes = 0;  // The two peaks are those since the last trim.
    std::uint64_t peak_tasks = 0;
    Duration asked_processor_time{};  // These two are the values at the last question.
    std::uint64_t asked_used_bytes = 0;
    Instant since{};
    Instant silent_since = kNever;
    bool has_answered = false;
    std::vector<std::string> ended_sessions;  // These are the stalled transfers that the last round has chosen.
    bool has_loads = false;
    std::string refusal;  // This is the last reply to kShowRefusal.
    Instant refuses_until{};
    bool is_at_maxconn = false;
    bool holds_connections = false;
    Instant holds_since{};
  };
  struct Trouble {
    Instant until;
    Instant logged_at;
    admin::Finding finding;
  };
  using Step = void (MemoryGuard::*)(const std::vector<std::string>& replies);

  void begin_round();
  [[nodiscard]] bool has_freed_much() const;
  void trim_all();
  void end_old_processes();
  void ask(std::vector<std::string> commands, Step next);
  void on_silence(const Error& error);
  void restart_haproxy();
  void on_info(const std::vector<std::string>& replies);
  void check_connections(std::uint64_t limit);
  void on_refusal(std::string_view backend);
  void on_loads(const std::vector<std::string>& replies);
  void send_limits(const proxy::BackendLoads& loads, std::string_view sessions);
  void report_ended_transfers(const std::string& backend);
  void on_sent(const std::vector<std::string>& /*replies*/) { session_.close(); }
  [[nodiscard]] std::uint64_t used_bytes() const;
  [[nodiscard]] bool is_critical() const { return used_bytes() >= budget_.critical_bytes(); }
  [[nodiscard]] std::string usage_text() const;
  /// These two record a finding for `shoal doctor`, and return true if it is time to log it.
  bool record(const std::string& key, admin::Finding finding);
  bool note(const std::string& backend, const std::string& seen, std::string_view impact, std::string_view fix);

  reactor::Loop& loop_;
  const config::Config& config_;
  Log& log_;
  const sidecar::Core& core_;
  const LoaderDriver& reloads_;
  CliSession session_;
  reactor::Timer timer_;
  ProxyProcesses processes_;
  proxy::MemoryBudget budget_;
  proxy::ConnectionLimits connections_;
  Steered steered_;
  std::uint64_t last_used_bytes_ = 0;
  std::uint64_t socket_bytes_ = 0;
  Instant trimmed_at_{};
  bool has_limited_sockets_ = false;
  bool may_end_ = false;  // This is true if the round's measurement includes no memory that a trim would return.
  std::map<std::string, Trouble> troubles_;
};

}  // namespace shoal::app
