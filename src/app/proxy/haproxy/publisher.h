// Publisher delivers routes or certificates to HAProxy. It first saves them to the files that the next HAProxy process
// will read. It then updates the running process through the runtime socket: it queries what HAProxy has, sends the
// difference, and queries again until none is left. If the socket cannot do that, the owner is told, and may reload.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "admin/blockers.h"
#include "app/proxy/haproxy/cli_session.h"
#include "base/backoff.h"
#include "reactor/process/background_job.h"
#include "sidecar/core.h"

namespace shoal::app {

/// A Publication is an immutable snapshot of the routes or certificates.
class Publication {
 public:
  virtual ~Publication() = default;
  /// Writes the files. This runs in a forked child process, which is started right after the snapshot is made.
  [[nodiscard]] virtual Result<void> save() const = 0;
  [[nodiscard]] virtual std::vector<std::string> queries() const = 0;
  /// Given HAProxy's replies to queries(), returns the next commands that bring HAProxy up to date, or none if it
  /// already is. An error means that commands cannot do the rest.
  [[nodiscard]] virtual Result<std::vector<std::string>> commands(std::span<const std::string> replies) const = 0;
};

class Publisher {
 public:
  struct Handlers {
    std::function<std::shared_ptr<const Publication>()> make;  // Returns a snapshot of the current state.
    std::function<void()> on_change;                           // Runs when published() or fault() changes.
    std::function<void()> on_refused;                          // Runs once for each publication that HAProxy rejects.
    // This optional handler returns true while a reload is under way that will deliver what HAProxy has rejected. A
    // rejection is no fault until then.
    std::function<bool()> expects_reload{};
  };
  /// `file` is the path of the published file, for use in error messages.
  Publisher(reactor::Loop& loop, const config::Haproxy& settings, std::string file, Handlers handlers);

  /// Marks the state as changed, so that poll() publishes a new snapshot.
  void invalidate() { is_stale_ = true; }
  /// Call this at the end of each event loop iteration. Pass false for `may_send` during a reload, because the new
  /// process may have read the files already and would miss commands sent to the old process.
  void poll(const sidecar::Core& core, bool may_send);
  /// Blocks at shutdown until the current state is saved, unless the file system hangs.
  void close();

  /// Returns the latest publication that has reached every connected HAProxy, or null if none has yet.
  [[nodiscard]] const Publication* published() const { return published_.get(); }
  /// Returns the reason why publishing is failing, or an empty string. A failure to update HAProxy shows here only
  /// after several attempts.
  [[nodiscard]] const std::string& fault() const { return fault_; }
  void add_blocker(admin::Blockers& out, std::string_view matters) const;

 private:
  struct Process {
    std::uint64_t pid = 0;
    std::uint64_t replacements = 0;
    std::uint64_t publication = 0;  // This is the sequence number of the publication that the process has.
    friend bool operator==(const Process&, const Process&) = default;
  };

  void save();
  void on_saved(const Result<void>& saved);
  void ask(std::size_t socket, std::vector<std::string> commands);
  void on_replies(std::size_t socket, std::size_t changes, const CliSession::Replies& replies);
  void on_refused(const std::string& why);
  void fail(const std::string& why, bool is_of_disk);
  void set_fault(const std::string& fault);

  reactor::Loop& loop_;
  const config::Haproxy& settings_;
  const std::string file_;
  Handlers handlers_;
  Rng rng_;
  reactor::BackgroundJob saving_job_;
  CliSession session_;
  reactor::Timer timer_;  // This timer only wakes the event loop, so that poll() runs.
  std::shared_ptr<const Publication> saving_, saved_, sending_, published_;
  std::uint64_t saved_number_ = 0;
  std::uint64_t sending_number_ = 0;
  std::uint64_t refused_number_ = 0;
  std::vector<Process> synced_;  // Records, for each socket, which HAProxy process has which publication.
  Process asked_;
  Process refused_;  // This is the last attempt that HAProxy rejected. A different attempt need not wait for a retry.
  int rounds_ = 0;   // This counts the batches of commands in the current attempt.
  bool is_stale_ = false;
  bool is_disk_fault_ = false;
  std::uint32_t failures_ = 0;
  Instant retry_at_{};
  std::string fault_;
};

}  // namespace shoal::app
