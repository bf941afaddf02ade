// Reloads HAProxy after its configuration file has changed (haproxy.mode = "reload"): one reload at a time, and the
// next only when another process answers on the runtime socket. A signal that comes during a reload is lost, so two at
// once would leave HAProxy with the file before the last.
//
//   haproxy.reload_command          is run
//   else a socket of the master's   `reload`, on each of them
//   else shoal supervises HAProxy   SIGUSR2 to its master
//
// Each reload leaves an old process that goes on with its requests. While as many of them have some as the sidecar can
// ask (haproxy::kOldMax), the next reload waits a little, so that a stopping task is not called drained too early.
//
// A reload that changes nothing (the file cannot be loaded after all, a port is taken) leaves the old process serving.
// It is said once for each reason, and tried again after the next change or with a back-off.
#pragma once

#include <array>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "app/common/reload_signal.h"
#include "app/haproxy/short_command.h"
#include "base/log.h"
#include "base/rng.h"
#include "config/config.h"
#include "reactor/loop.h"
#include "sidecar/core.h"

namespace shoal::app {

class HaproxyReload {
 public:
  HaproxyReload(reactor::Loop& loop, const config::Config& config, Log& log);
  ~HaproxyReload();
  HaproxyReload(const HaproxyReload&) = delete;
  HaproxyReload& operator=(const HaproxyReload&) = delete;

  /// `core` sees HAProxy's processes come and go. It outlives this object's use.
  void follow(const sidecar::Core& core) { core_ = &core; }
  /// The file has changed since HAProxy was last told.
  void want();
  [[nodiscard]] bool is_wanted() const { return wanted_ || under_way_; }
  /// At the end of each turn of the loop: another process may answer.
  void look();
  void close();
  [[nodiscard]] bool on_child_exit(pid_t pid, const reactor::ExitStatus& status) {
    return command_.on_child_exit(pid, status);
  }

 private:
  class MasterLine;
  struct Process {
    std::uint64_t pid = 0;  // 0 = nobody answered.
    std::uint64_t start_time_sec = 0;
    friend bool operator==(const Process&, const Process&) = default;
  };
  void on_timer();
  void begin();
  void ask_master();
  void signal_master();
  void failed(std::string_view why);
  [[nodiscard]] Process process(std::size_t proxy) const;
  [[nodiscard]] bool is_replaced() const;
  [[nodiscard]] bool has_room_for_old() const;

  reactor::Loop& loop_;
  const config::Haproxy& haproxy_;
  Log& log_;
  Rng rng_;
  const sidecar::Core* core_ = nullptr;
  ShortCommand command_;
  ReloadSignal signal_;
  std::vector<std::unique_ptr<MasterLine>> masters_;
  reactor::Timer timer_;

  bool wanted_ = false;
  bool under_way_ = false;
  bool is_command_done_ = false;
  std::array<Process, config::kSocketsMax> before_;
  Instant begun_{};
  Instant not_before_{};
  Instant crowded_since_ = kNever;
  Duration retry_after_{};
  std::string fault_told_;
};

}  // namespace shoal::app
