// Brings routes or certificates to HAProxy: first into its files, which the next process reads, and then through the
// socket into the running one. It asks what HAProxy has, sends the difference, and asks again.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "admin/blockers.h"
#include "app/proxy/cli_session.h"
#include "base/backoff.h"
#include "reactor/process/background_job.h"
#include "sidecar/core.h"

namespace shoal::app {

/// One state of what is published. It does not change.
class Publication {
 public:
  virtual ~Publication() = default;
  /// Runs as a BackgroundJob, in the turn in which the publication was made.
  [[nodiscard]] virtual Result<void> save() const = 0;
  [[nodiscard]] virtual std::vector<std::string> queries() const = 0;
  /// From the replies to those. None: HAProxy has it all.
  [[nodiscard]] virtual Result<std::vector<std::string>> commands(std::span<const std::string> replies) const = 0;
};

class Publisher {
 public:
  struct Handlers {
    std::function<std::shared_ptr<const Publication>()> make;  // Of the present state.
    std::function<void()> on_change;                           // Of `published` or `fault`.
    std::function<void()> on_refused;                          // Once for a publication that the socket does not take.
  };
  /// `file` names it for people.
  Publisher(reactor::Loop& loop, const config::Haproxy& settings, std::string file, Handlers handlers);

  /// The state has changed.
  void invalidate() { is_stale_ = true; }
  /// At the end of each turn. `may_send` is false while a reload may have read the files already.
  void poll(const sidecar::Core& core, bool may_send);
  /// For the way out: waits until the present state is in the files, unless they hang.
  void close();

  /// The last that all HAProxies have got; null before the first.
  [[nodiscard]] const Publication* published() const { return published_.get(); }
  /// Why HAProxy does not get the present state; empty unless that has failed.
  [[nodiscard]] const std::string& fault() const { return fault_; }
  void add_blocker(admin::Blockers& out, std::string_view matters) const;

 private:
  struct Process {
    std::uint64_t pid = 0;
    std::uint64_t replacements = 0;
    std::uint64_t publication = 0;  // Its number.
    friend bool operator==(const Process&, const Process&) = default;
  };

  void save();
  void on_saved(const Result<void>& saved);
  void ask(std::size_t socket, std::vector<std::string> commands);
  void on_replies(std::size_t socket, std::size_t changes, const CliSession::Replies& replies);
  void fail(const std::string& why, bool is_of_disk);
  void set_fault(const std::string& fault);

  reactor::Loop& loop_;
  const config::Haproxy& settings_;
  const std::string file_;
  Handlers handlers_;
  Rng rng_;
  reactor::BackgroundJob saving_job_;
  CliSession session_;
  reactor::Timer timer_;  // Only makes a turn of the loop.
  std::shared_ptr<const Publication> saving_, saved_, sending_, published_;
  std::uint64_t saved_number_ = 0;
  std::uint64_t sending_number_ = 0;
  std::uint64_t refused_number_ = 0;
  std::vector<Process> synced_;  // By socket.
  Process asked_;
  bool is_stale_ = false;
  bool is_disk_fault_ = false;
  std::uint32_t failures_ = 0;
  Instant retry_at_{};
  std::string fault_;
};

}  // namespace shoal::app
