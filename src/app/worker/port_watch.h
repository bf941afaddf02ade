// PortWatch watches a serving worker (the user's server process) for as long as it serves on a port of its own choice.
// It does the I/O for task::PortReview, and remembers the other ports of a task's workers for the next start.
//
// If the port comes into doubt during the worker's start, a task with a route "withholds" it, which keeps the task out
// of rotation. That lasts as long as the doubt. The next worker on that port inherits the doubt until its own start is
// over, because it would otherwise serve there until it opens the other port.
//
// While nothing changes, a look costs one query to the kernel. The worker's processes are scanned only after some
// program has opened or closed a listening socket, and its ports get requests only if it has several candidates.
#pragma once

#include <functional>
#include <optional>

#include "app/worker/port_scan.h"
#include "app/worker/worker_probe.h"
#include "base/log.h"
#include "status/task/port_guesses.h"
#include "status/task/worker_advice.h"
#include "task/port_review.h"

namespace shoal::app {

class PortWatch {
 public:
  /// `on_better` is asked to move the worker of that generation to the socket. It returns false if it cannot do so now.
  using OnBetter = std::function<bool(std::uint32_t generation, const ServiceSocket& socket)>;

  /// `on_withheld` is called when a look has changed the result of withholds().
  PortWatch(reactor::Loop& loop, const config::Config& config, Log& log, OnBetter on_better,
            std::function<void()> on_withheld);

  /// Returns true if start() was last called with these values, even if the watch has been stopped since.
  [[nodiscard]] bool has_begun(std::uint32_t generation, std::uint16_t port) const {
    return generation == generation_ && port == port_;
  }
  /// Starts to watch a worker that serves on `port`. `started` is the time of that worker's start.
  void start(std::uint32_t generation, ScannedWorker worker, std::uint16_t port, Instant started);
  void stop();
  [[nodiscard]] std::uint32_t generation() const { return generation_; }
  [[nodiscard]] const task::SidePorts& side_ports() const { return side_ports_; }
  [[nodiscard]] bool withholds(std::uint32_t generation, std::uint16_t port) const {
    return doubt_ && has_begun(generation, port);
  }
  /// REQUIRES: withholds() is true.
  [[nodiscard]] const status::WorkerTrouble& doubt() const { return doubt_->trouble; }
  void describe(status::PortFacts& out) const;

 private:
  struct Question {
    std::uint16_t port = 0;
    std::uint32_t results = 0;
    task::PortAnswers answers{.protocol = task::PortAnswers::Protocol::kSilent};
  };
  struct Move {
    std::uint16_t from = 0;
    std::uint16_t to = 0;
    bool is_from_worse = false;  // This is false if the worker has merely closed the old port.
  };

  struct Doubt {
    std::vector<std::uint16_t> rivals;
    status::WorkerTrouble trouble;
    std::uint32_t generation = 0;  // This identifies the worker that has opened the competing ports.
  };

  void look();
  void scan();
  void ask(const task::OpenPort& port);
  void on_result();
  void act_on(const task::PortReview::Verdict& verdict);
  /// Returns true if the task is moving to a better port.
  [[nodiscard]] bool move(const task::PortReview::Verdict& verdict, bool is_news);
  void update_doubt(const task::PortReview::Verdict& verdict, bool moves);

  reactor::Loop& loop_;
  const config::Config& config_;
  Log& log_;
  OnBetter on_better_;
  std::function<void()> on_withheld_;
  WorkerProbe root_;
  WorkerProbe metrics_;
  reactor::Timer timer_;
  std::uint32_t generation_ = 0;
  std::uint16_t port_ = 0;
  ScannedWorker worker_;
  Instant started_{};
  Instant start_ends_at_{};
  Instant scanned_at_{};
  std::optional<task::PortReview> review_;
  std::optional<std::uint64_t> listeners_;  // This was the digest of the host's listening sockets at the last scan.
  std::optional<Question> question_;
  std::vector<std::uint16_t> rivals_;
  std::optional<Doubt> doubt_;  // This concerns `port_`.
  Move move_;                   // This is the last move that was asked for.
  task::SidePorts side_ports_;
};

}  // namespace shoal::app
