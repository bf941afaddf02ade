// Carries out what sidecar::ConfigSync decides: reads the template, stages the file, runs `haproxy -c`, renames.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "app/haproxy/file_check.h"
#include "app/haproxy/haproxy_reload.h"
#include "base/log.h"
#include "config/config.h"
#include "diagnosis/file_blockers.h"
#include "haproxy/config/reduced_options.h"
#include "reactor/fs/file.h"
#include "reactor/loop.h"
#include "reactor/process/background_job.h"
#include "reactor/process/reaper.h"
#include "sidecar/core.h"
#include "sidecar/file/config_sync.h"

namespace shoal::app {

class ConfigWriter {
 public:
  ConfigWriter(reactor::Loop& loop, const config::Config& config, Log& log);

  /// Writes what `core` wants from now on. It outlives this object's use. If there is a file to write, this also gives
  /// the loop its Reaper: only such a sidecar runs programs.
  void follow(const sidecar::Core& core);
  /// At the end of each turn of the loop: something may have changed.
  void poll();
  /// SIGHUP: reads the template again, and retries at once whatever has failed. A supervised sidecar then tells its
  /// parent whether to reload HAProxy.
  void reread();
  /// That is under way.
  [[nodiscard]] bool is_rereading() const { return reread_ != Reread::kNone; }
  /// Why the file is not made from the present template; empty if it is. REQUIRES: `follow` has been called.
  [[nodiscard]] std::string_view template_fault() const;
  void reply_to_parent(int signal) const;
  /// What a HAProxy loads, or that this is not known. The first write waits for it, for a second at most.
  void on_config_read(const LocatedConfig& config);
  void close();
  void add_blockers(admin::Blockers& out) const {
    if (blockers_) blockers_->add_to(out);
  }
  [[nodiscard]] bool awaits_first_servers() const { return blockers_ && blockers_->awaits_first_servers(); }
  /// Those that the file has.
  [[nodiscard]] std::span<const haproxy::FileServer> servers() const;
  [[nodiscard]] std::uint64_t file_hash() const { return sync_ ? sync_->file_hash() : 0; }
  /// False if the template is known to have no marker for it.
  [[nodiscard]] bool may_have_backend(std::string_view backend) const;
  /// Why HAProxy does not have the present rules' weights from its file yet; empty: it has, as far as can be seen.
  [[nodiscard]] std::string why_without_shares(std::string_view backend) const;

  /// For the parent of HAProxy, before its first start, instead of `follow`: the file as the present template has it,
  /// with the servers that it had, or those of the last pool (haproxy.state_file). `done` is called once, whatever came
  /// of it, never inside this call.
  void prepare(std::function<void()> done);

 private:
  enum class Reread : std::uint8_t { kNone, kRequested, kRendering };

  [[nodiscard]] bool keeps_foreign_file();
  [[nodiscard]] bool awaits_table() const;
  void on_timer();
  /// False if a stalled file system keeps it from writing.
  [[nodiscard]] bool read_changed_files();
  void stage();
  void on_staged(const Result<void>& staged);
  void read_default_servers(const std::string& template_text);
  void on_checked(const reactor::ProcessResult& answer);
  void on_replaced(const Result<void>& replaced);
  void compare();
  void flush();
  void finish_reread();
  void handle(const sidecar::ConfigSync::Event& event);
  void advise() const;
  [[nodiscard]] std::vector<haproxy::FileServer> wanted_servers();
  [[nodiscard]] std::vector<haproxy::FileServer> last_pool() const;
  [[nodiscard]] std::string_view options_of(std::string_view pool) const;

  reactor::Loop& loop_;
  const config::Haproxy& haproxy_;
  const config::Config& config_;
  Log& log_;
  const sidecar::Core* core_ = nullptr;
  std::function<void()> prepared_;
  std::optional<sidecar::ConfigSync> sync_;          // From `follow` or `prepare` on.
  std::optional<HaproxyReload> reload_;              // Only while following in mode "reload".
  std::optional<diagnosis::FileBlockers> blockers_;  // Only while following.
  std::unique_ptr<reactor::Reaper> reaper_;
  FileCheck check_;
  reactor::StagedFile staged_;
  reactor::BackgroundJob staging_;
  reactor::BackgroundJob replacing_;
  reactor::Timer timer_;

  std::optional<reactor::FileMark> template_mark_, file_mark_;  // None: to be read at the next poll.
  haproxy::OptionsByBackend reduced_options_;                   // See read_default_servers.
  std::uint64_t seen_changes_ = 0;
  std::uint64_t rendered_shares_ = 0;  // ShareRules::changes when the servers were last selected for a write.
  std::uint64_t seen_shares_ = 0;      // ShareRules::changes at the last poll.
  Instant shares_due_at_{};            // In mode `runtime`, a new rule waits for the file until then.
  Instant poll_at_{};
  Instant compare_at_{};
  Instant start_at_{};  // Nothing is written before.
  Instant table_due_at_{};
  Reread reread_ = Reread::kNone;
  bool advised_ = false;
};

}  // namespace shoal::app
