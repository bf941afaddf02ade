// AttachedServer monitors a server that shoal neither starts nor stops (task.attach), and that runs in shoal's network
// namespace. It does the I/O for task::Attachment. The rest of the task sees a single worker that never exits. If the
// server stops listening, it is treated like a suspended worker (see stopped_services()) until it is ready again.
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "app/worker/ready_probe.h"
#include "app/worker/worker.h"
#include "config/config.h"
#include "reactor/loop.h"
#include "reactor/process/reaper.h"
#include "task/attachment.h"

namespace shoal::app {

class AttachedServer final : public Worker {
 public:
  /// Construct this before the process starts any child process, because the constructor sets up the handling of
  /// SIGCHLD.
  AttachedServer(reactor::Loop& loop, const config::Config& config, Log& log, Rng rng, WorkerHandler& handler);

  [[nodiscard]] Result<void> open() override;
  void start(std::uint32_t generation, ServicePorts& ports, IpAddress advertised, bool own_port) override;
  void advertised_at(const IpAddress& address) override;
  void stop_watching() override;
  [[nodiscard]] std::uint32_t accepts(std::uint32_t generation) const override;
  [[nodiscard]] const status::WorkerTrouble& trouble() const override;
  [[nodiscard]] std::string_view why_not_ready() const override;
  [[nodiscard]] CheckContext& checks() override { return checks_; }
  [[nodiscard]] bool any_runs() const override { return ports_.front().attachment.listens(); }
  void fill_status(Instant now, std::uint32_t serving, bool is_ready, admin::TaskStatus& out) const override;
  [[nodiscard]] std::uint32_t stopped_services() const override { return is_away() ? 1 : 0; }
  [[nodiscard]] std::string_view why_stopped() const override;
  [[nodiscard]] std::string_view fix_for_stopped() const override;
  void end_all() override;
  [[nodiscard]] bool has_left_early() const override;

 private:
  struct Port {
    std::unique_ptr<ReadyProbe> probe;
    task::Attachment attachment{};
    // This is the address that HAProxy connects to. It is set only if HAProxy reaches the socket directly, without NAT.
    std::optional<IpAddress> for_proxies{};
    // This explains why no usable listener was found. It is empty if there is a listener.
    status::WorkerTrouble absence{};
  };

  [[nodiscard]] bool is_away() const { return was_ready_ && !ports_.front().attachment.serves(); }
  void look();
  void look_at(std::size_t service);
  void note_absence(std::size_t service, status::WorkerTrouble absence, bool is_wrong);
  void on_ready(std::size_t service, task::ReadyBy by);
  void tell(std::size_t service);

  reactor::Loop& loop_;
  const config::Config& config_;
  Log& log_;
  WorkerHandler& handler_;
  CheckContext checks_;
  reactor::Reaper reaper_;  // Reaps check commands, and also orphans if shoal runs as PID 1.
  std::vector<Port> ports_;
  reactor::Timer timer_;
  std::uint32_t generation_ = 0;
  bool is_watching_ = false;
  bool was_ready_ = false;
};

}  // namespace shoal::app
