// SystemHost gives a command the real clock, sockets, signals and output.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "app/cli/client/host.h"
#include "reactor/signals.h"

namespace shoal::app {

class SystemHost final : public Host {
 public:
  [[nodiscard]] Instant now() override { return reactor::Loop().now(); }
  void pause(Duration time) override;
  [[nodiscard]] reactor::Loop& loop() override;

  [[nodiscard]] std::vector<Result<cli::ControlReply>> send(const std::vector<std::string>& sockets,
                                                            const std::string& request, Duration timeout) override;
  [[nodiscard]] LocalShoals find_shoals(const config::Loaded& settings) override;
  [[nodiscard]] pid_t process_at(const std::string& socket) override;

  void say_if_interrupted(const std::string& what_stays) override;
  void defer_signals() override;
  [[nodiscard]] int signal() override;
  void forget_signal() override { signal_ = 0; }

  [[nodiscard]] int print(const std::string& text) override;
  void print_problem(const std::string& line) override;

 private:
  // The loop is made on first use, so a short command needs few descriptors, and may still fork its observer.
  std::optional<reactor::Loop> loop_;
  std::optional<reactor::Signals> signals_;
  int signal_ = 0;
};

}  // namespace shoal::app
