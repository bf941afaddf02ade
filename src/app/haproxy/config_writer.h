// ConfigWriter generates HAProxy's configuration file from a template and the current servers. It writes a temporary
// file, validates that with `haproxy -c`, and renames it into place. sidecar::ConfigSync decides when and what to
// write.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "app/haproxy/file_check.h"
#include "app/haproxy/haproxy_reload.h"
#include "base/log.h"
#include "config/config.h"
#include "haproxy/config/reduced_options.h"
#include "reactor/fs/file.h"
#include "reactor/loop.h"
#include "reactor/process/background_job.h"
#include "reactor/process/reaper.h"
#include "sidecar/core.h"
#include "sidecar/file/config_sync.h"
#include "status/haproxy_file/file_blockers.h"

namespace shoal::app {

class ConfigWriter {
 public:
  ConfigWriter(reactor::Loop& loop, const config::Config& config, Log& log);

  /// Starts keeping haproxy.config_file in sync with the servers in `core`, or does nothing if that setting is empty.
  /// Also starts reaping this process's children, because writing the file involves running `haproxy -c`. `core` must
  /// stay alive while this object is in use.
  void follow(const sidecar::Core& core);
  /// Checks whether the servers have changed. Call this after each iteration of the event loop.
  void poll();
  /// Handles SIGHUP: reads the template again, and immediately retries any failed step. If a parent shoal process runs
  /// HAProxy, the sidecar then signals to that parent whether to reload HAProxy.
  void reread();
  [[nodiscard]] bool is_rereading() const { return reread_ != Reread::kNone; }
  /// Returns the error that prevents generating the file from the current template, or an empty string.
  /// REQUIRES: `follow` has been called.
  [[nodiscard]] std::string_view template_fault() const;
  /// Returns true if the existing file was written by another tool and must not be overwritten yet. Its servers keep
  /// serving until shoal has discovered servers to replace them.
  [[nodiscard]] bool keeps_foreign_file();
  /// Returns null unless haproxy.mode is "reload".
  [[nodiscard]] const haproxy::Reloader* reloader() const { return reload_ ? &reload_->reloader() : nullptr; }
  void reply_to_parent(int signal) const;
  /// Receives the result, successful or not, of locating the configuration files that an HAProxy loads. The first write
  /// waits up to one second for this call, so that `haproxy -c` can check those files together with the new one.
  void on_config_read(const LocatedConfig& config);
  /// Writes the pending server changes at once, because the sidecar is stopping and the next HAProxy will start from
  /// this file. Calls `done` once, as soon as no write is due, and at `deadline` at the latest.
  void finish(Instant deadline, std::function<void()> done);
  void close();
  void add_blockers(admin::Blockers& out) const {
    if (blockers_) blockers_->add_to(out);
  }
  [[nodiscard]] bool awaits_first_servers() const { return blockers_ && blockers_->awaits_first_servers(); }
  /// Returns the servers that the generated file currently contains.
  [[nodiscard]] std::span<const haproxy::FileServer> servers() const;
  [[nodiscard]] std::uint64_t file_hash() const { return sync_ ? sync_->file_hash() : 0; }
  /// Returns false if the template is known to have no `# shoal: servers` line for this backend.
  [[nodiscard]] bool may_have_backend(std::string_view backend) const;
  /// Returns why the server weights from the latest share rules (traffic splits set by `shoal share`) have not yet
  /// reached HAProxy through the file. Returns an empty string if there is nothing to wait for.
  [[nodiscard]] std::string why_without_shares(std::string_view backend) const;

  /// Generates the file once, before HAProxy first starts. HAProxy's parent process calls this instead of `follow`. The
  /// servers come from the existing file, or else from haproxy.state_file. Calls `done` once, asynchronously, whether
  /// or not the write succeeded.
  void prepare(std::function<void()> done);

 private:
  enum class Reread : std::uint8_t { kNone, kRequested, kRendering };

  [[nodiscard]] bool awaits_table() const;
  void on_timer();
  /// Returns false if the write must be postponed because a file system hangs.
  [[nodiscard]] bool read_changed_files();
  [[nodiscard]] bool do_servers_name_files() const;
  void stage();
  void on_staged(const Result<void>& staged);
  void read_default_servers(const std::string& template_text);
  void on_checked(const reactor::ProcessResult& answer);
  [[nodiscard]] bool leave_out_refused_servers(const reactor::ProcessResult& answer, const std::string& reason);
  void on_replaced(const Result<void>& replaced);
  void compare();
  void flush();
  [[nodiscard]] bool is_write_due() const;
  void finish_reread();
  void handle(const sidecar::ConfigSync::Event& event);
  void advise() const;
  [[nodiscard]] std::vector<haproxy::FileServer> wanted_servers();
  [[nodiscard]] std::vector<haproxy::FileServer> known_servers();
  [[nodiscard]] std::vector<haproxy::FileServer> last_pool() const;
  [[nodiscard]] std::string_view options_of(std::string_view pool) const;

  reactor::Loop& loop_;
  const config::Haproxy& haproxy_;
  const config::Config& config_;
  Log& log_;
  const sidecar::Core* core_ = nullptr;
  std::function<void()> prepared_;
  std::function<void()> finished_;
  std::optional<sidecar::ConfigSync> sync_;       // `follow` or `prepare` sets this.
  std::optional<HaproxyReload> reload_;           // `follow` sets this if haproxy.mode is "reload".
  std::optional<status::FileBlockers> blockers_;  // Only `follow` sets this.
  std::unique_ptr<reactor::Reaper> reaper_;
  FileCheck check_;
  reactor::StagedFile staged_;
  reactor::BackgroundJob staging_;
  reactor::BackgroundJob replacing_;
  reactor::Timer timer_;
  reactor::Timer finish_timer_;

  // These hold each file's metadata, to detect changes. An empty value forces a read at the next poll.
  std::optional<reactor::FileMark> template_mark_, file_mark_;
  // Holds, per backend, shoal's default server options minus those that `default-server` sets.
  haproxy::OptionsByBackend reduced_options_;
  // The file has no servers for the backends in the first set. The second has those that were left out at any time.
  std::set<std::string, std::less<>> left_out_, logged_left_out_;
  std::uint64_t seen_changes_ = 0;
  std::uint64_t rendered_shares_ = 0;  // This is the value of ShareRules::changes() when the file was last rendered.
  std::uint64_t seen_shares_ = 0;      // This is the value of ShareRules::changes() at the last poll.
  // Weights set through the runtime socket must reach the file too, or a reload would undo them. why_without_shares()
  // reports that write as pending only until this time.
  Instant shares_due_at_{};
  Instant poll_at_{};
  Instant compare_at_{};
  Instant start_at_{};  // Nothing is written before this time.
  Instant table_due_at_{};
  Reread reread_ = Reread::kNone;
  bool advised_ = false;
};

}  // namespace shoal::app
