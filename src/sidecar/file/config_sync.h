// Decides when HAProxy's configuration file is written, and from which template.
//
//   next_deadline -> begin -> the shell stages the text and runs `haproxy -c` -> on_checked -> renames -> on_written
//
// A change of servers is written after 250 ms of quiet, 2 s at the latest. A new template is a candidate until HAProxy
// has accepted it. While it is refused it is retried, since the cause may lie outside it, and the servers go on
// changing in the last good template. The candidate, the last good template and the disk each have a back-off of their
// own, which only a new template or reset_backoff shortens.
#pragma once

#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "base/result.h"
#include "base/retry_state.h"
#include "haproxy/config/config_template.h"

namespace shoal::sidecar {

class ConfigSync {
 public:
  struct Options {
    std::string server_prefix;
    haproxy::ConfigTemplate::OptionsOf server_options;
    bool dry_run = false;
  };
  enum class Check : std::uint8_t { kPassed, kRefused, kNoProgram };
  /// A fault comes once for each reason, which is its `detail`.
  struct Event {
    enum class Kind : std::uint8_t {
      kWritten,
      kWrittenFromFallback,  // From the last good template, which is not the one on disk.
      kWouldWrite,           // In a dry run.
      kTemplateAccepted,
      kTemplateRecovered,  // Follows kTemplateAccepted if a fault of the template was reported before.
      kTemplateUnreadable,
      kTemplateInvalid,
      kRefused,
      kWriteFailed,
      kUnchecked,  // Once.
      kNoMarker,   // Once for each backend, which is its `detail`.
    };
    Kind kind = Kind::kWritten;
    std::string detail{};
  };

  /// What is wrong now; each is empty otherwise. Unlike a back-off, a fault outlasts reset_backoff.
  struct Faults {
    std::string of_template;       // The one on disk is unreadable, invalid or refused.
    std::string of_last_good;      // HAProxy refuses the servers in the last good template.
    std::string of_disk;           // The file cannot be written.
    std::string unmarked_backend;  // One that has tasks and no marker.
  };

  ConfigSync(Options options, Rng rng) : options_(std::move(options)), rng_(rng) {}

  /// At the start, and when somebody else has changed the file. It serves as the last good template until there is one.
  /// REQUIRES, like on_template_read: !is_writing().
  void on_file_read(Instant now, const Result<std::string>& text);
  void on_template_read(Instant now, const Result<std::string>& text);
  void on_servers_changed(Instant now);
  /// Somebody waits for a new rule: the next change of weights is written at once.
  void on_shares_changed() { weights_not_before_ = {}; }
  /// SIGHUP: whatever has failed is tried again at once.
  void reset_backoff(Instant now);

  /// When `begin` is due.
  [[nodiscard]] Instant next_deadline() const;
  /// True: `rendered()` is to be staged and checked. REQUIRES: now >= next_deadline().
  [[nodiscard]] bool begin(Instant now, std::vector<haproxy::FileServer> wanted);
  /// True: the staged file is to replace the present one.
  [[nodiscard]] bool on_checked(Instant now, Check result, const std::string& reason);
  void on_written(Instant now);
  void on_write_failed(Instant now, const std::string& reason);

  [[nodiscard]] std::vector<Event> take_events() { return std::exchange(events_, {}); }
  [[nodiscard]] const Faults& faults() const { return faults_; }
  [[nodiscard]] bool is_writing() const { return writing_ != Source::kNone; }
  /// A new template is about to be tried, or being tried.
  [[nodiscard]] bool is_template_due(Instant now) const {
    return candidate_ && now >= candidate_retry_.not_before() && now >= disk_retry_.not_before();
  }
  /// There is a file, and no write is about to change it.
  [[nodiscard]] bool is_settled() const { return file_hash_ != 0 && !is_writing() && changed_since_ == kNever; }
  [[nodiscard]] const haproxy::RenderedConfig& rendered() const { return rendered_; }
  [[nodiscard]] const std::optional<haproxy::ConfigTemplate>& last_good() const { return last_good_; }
  [[nodiscard]] const std::vector<haproxy::FileServer>& file_servers() const { return file_servers_; }
  [[nodiscard]] std::uint64_t file_hash() const { return file_hash_; }

 private:
  enum class Source : std::uint8_t { kNone, kCandidate, kLastGood };

  [[nodiscard]] bool render(const haproxy::ConfigTemplate& source, const std::vector<haproxy::FileServer>& servers);
  void commit(Instant now, Event::Kind kind);
  void accept_candidate();
  void fail(Instant now, RetryState& retry, Event::Kind kind, const std::string& reason);

  Options options_;
  Rng rng_;
  std::vector<Event> events_;
  Faults faults_;

  std::optional<haproxy::ConfigTemplate> last_good_;
  std::optional<haproxy::ConfigTemplate> candidate_;
  std::uint64_t template_hash_ = 0;     // Of the template on disk; 0 if that cannot be used,
  std::string template_error_;          // for this reason.
  bool is_fallback_ = false;            // The template on disk has been reported as faulty, and none accepted since.
  bool was_candidate_refused_ = false;  // In the last attempt.
  RetryState candidate_retry_, last_good_retry_, disk_retry_;

  std::uint64_t file_hash_ = 0;  // 0: there is no file.
  std::vector<haproxy::FileServer> file_servers_;
  Source writing_ = Source::kNone;
  haproxy::RenderedConfig rendered_;
  std::vector<haproxy::FileServer> rendered_servers_;

  Instant due_{};
  Instant changed_since_ = kNever;
  Instant weights_not_before_ = Instant::min();
  std::set<std::string> backends_without_marker_;
  bool is_unchecked_reported_ = false;
};

}  // namespace shoal::sidecar
