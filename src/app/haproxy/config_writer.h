// HAProxy's configuration file, made from the operator's own (haproxy.template) and the servers that are wanted.
//
// A change is written after 250 ms of quiet, 2 s at the latest: beside the file, then `haproxy -c`, then in its place.
// What HAProxy refuses never takes the place of what it took: a template that turns out bad leaves the one before in
// force. Where no `haproxy` can be run (a sidecar in a container of its own) the file is written unchecked, and that is
// said: shoal's part of it is made of checked words, and HAProxy itself keeps its old process when it cannot load a
// file.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "app/haproxy/haproxy_reload.h"
#include "app/haproxy/short_command.h"
#include "base/log.h"
#include "config/config.h"
#include "haproxy/config_template.h"
#include "reactor/file.h"
#include "reactor/loop.h"
#include "reactor/reaper.h"
#include "sidecar/core.h"

namespace shoal::app {

class ConfigWriter {
 public:
  ConfigWriter(reactor::Loop& loop, const config::Config& config, Log& log);

  /// Writes what `core` wants from now on. It outlives this object's use.
  void follow(const sidecar::Core& core);
  /// At the end of each turn of the loop: something may have changed.
  void look();
  /// The template is read again, also when it looks the same (a file that it names may have come).
  void reread();
  void close();

  /// For the parent of HAProxy, before its first start, instead of `follow`: the file as the present template has it,
  /// with the servers that it had, or those of the last pool (haproxy.state_file). `done` is called once, whatever came
  /// of it, never inside this call.
  void prepare(std::function<void()> done);
  /// Only for who has a Reaper: false when the process is none of ours.
  [[nodiscard]] bool on_child_exit(pid_t pid, const reactor::ExitStatus& status) {
    return check_.on_child_exit(pid, status) || reload_.on_child_exit(pid, status);
  }

 private:
  void on_timer();
  void read_template();
  void read_file();
  void write_next();
  void on_checked(const ShortCommand::Answer& answer);
  void take_place();
  void template_is_good();
  void refuse(const std::string& why);
  void retry_later();
  void tell_fault(std::string_view words, const std::string& reason);
  void drop_unmarked(const haproxy::ConfigTemplate& source);
  void compare_with_haproxy();
  void hold_weights();
  void advise() const;
  void prepared();
  [[nodiscard]] std::vector<haproxy::FileServer> wanted_servers() const;
  [[nodiscard]] std::vector<haproxy::FileServer> last_pool() const;
  [[nodiscard]] std::string_view options_of(std::string_view pool) const;
  [[nodiscard]] std::vector<std::string> check_command() const;

  reactor::Loop& loop_;
  const config::Haproxy& haproxy_;
  const config::Config& config_;
  Log& log_;
  const sidecar::Core* core_ = nullptr;
  std::function<void()> prepared_;
  std::unique_ptr<reactor::Reaper> reaper_;
  ShortCommand check_;
  HaproxyReload reload_;
  reactor::StagedFile staged_;
  reactor::Timer timer_;

  std::optional<haproxy::ConfigTemplate> good_;  // HAProxy has taken it, or it is what stood in the file at the start.
  std::optional<haproxy::ConfigTemplate> next_;  // Read since; it is tried with the next write.
  reactor::FileMark template_mark_;
  reactor::FileMark file_mark_;
  std::uint64_t file_hash_ = 0;                // Of what stands in the file; 0 = none, or not ours.
  std::vector<haproxy::FileServer> standing_;  // The servers in it.

  haproxy::RenderedConfig rendered_;              // What is being tried.
  std::vector<haproxy::FileServer> in_rendered_;  // The servers in it.

  std::uint64_t reloaded_for_ = 0;  // The file's hash, when HAProxy's table differed and it was reloaded for that.
  std::uint64_t differs_told_ = 0;  // Likewise, when it differed all the same.
  std::uint64_t seen_changes_ = 0;
  Instant changed_since_ = kNever;
  Instant due_ = kNever;
  Instant look_at_files_ = kNever;
  Instant refresh_at_ = kNever;
  Instant weights_from_{};  // Until then a change of weights alone is not worth a file.
  Duration retry_after_{};
  std::string fault_told_;
  std::set<std::string> unmarked_told_;
  bool unchecked_told_ = false;
  bool advised_ = false;
};

}  // namespace shoal::app
