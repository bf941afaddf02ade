// ConfigSync decides when to write HAProxy's configuration file, which is a template with the current servers filled
// in. The caller does the I/O:
//
//   1. At next_deadline(), call begin().
//   2. Write rendered() to a temporary file, run `haproxy -c` on it, and call on_checked().
//   3. Rename the file into place, and call on_written().
//
// Server changes are written once they have paused for 250 ms, and normally within 2 s. A new template is a
// "candidate" until HAProxy accepts it. A rejected candidate is retried, because the cause may be external, such as a
// missing file. Meanwhile, server changes are written with the last good template. Failures of the candidate, of the
// last good template and of the disk have separate back-offs, which only a new template or reset_backoff() cuts short.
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
    bool uses_socket = false;  // True if the sidecar changes servers through the runtime socket, and not by reloads.
  };
  enum class Check : std::uint8_t { kPassed, kRefused, kNoProgram };
  /// An error event has its message in `detail`, and is not repeated while that message stays the same.
  struct Event {
    enum class Kind : std::uint8_t {
      kWritten,
      // The file was written from the last good template, because the template on disk is faulty.
      kWrittenFromFallback,
      kWouldWrite,  // The file would have been written, but this is a dry run.
      kTemplateAccepted,
      kTemplateRecovered,  // Follows kTemplateAccepted if a fault of the template was reported before.
      kTemplateUnreadable,
      kTemplateInvalid,
      kRefused,
      kWriteFailed,
      kUnchecked,  // There is no haproxy program to check the file. This is reported only once.
      // The backend in `detail` has no `# shoal: servers` marker in the template, so its servers are left out. This is
      // reported once per backend.
      kNoMarker,
    };
    Kind kind = Kind::kWritten;
    std::string detail{};
  };

  /// Faults holds the current errors. An empty string means no error. reset_backoff() does not clear them.
  struct Faults {
    std::string of_template;       // The template on disk is unreadable, invalid or rejected by HAProxy.
    std::string of_last_good;      // HAProxy rejects the last good template with the current servers.
    std::string of_disk;           // The file cannot be written.
    std::string unmarked_backend;  // Names a backend that has tasks but no marker in the template.
  };

  ConfigSync(Options options, Rng rng) : options_(std::move(options)), rng_(rng) {}

  /// Call this with the configuration file's contents at startup, and whenever another program changes the file. If
  /// there is no good template yet, the file itself is used as the template. This method and on_template_read() both
  /// require !is_writing().
  void on_file_read(Instant now, const Result<std::string>& text);
  void on_template_read(Instant now, const Result<std::string>& text);
  void on_servers_changed(Instant now);
  /// Makes any unwritten server changes due now, although more may follow. This does not cut a back-off short.
  void hurry(Instant now);
  /// Writes that change only weights are rate-limited. This exempts the next one, because a user is waiting for a new
  /// traffic split to apply.
  void on_shares_changed() { weights_not_before_ = {}; }
  /// Retries every failed operation immediately. This is called on SIGHUP.
  void reset_backoff(Instant now);

  /// Returns when begin() should next be called.
  [[nodiscard]] Instant next_deadline() const;
  /// Renders the file. Returns true if the caller should write and check rendered(). REQUIRES: now >= next_deadline().
  [[nodiscard]] bool begin(Instant now, std::vector<haproxy::FileServer> wanted);
  /// Returns true if the caller should rename the temporary file into place.
  [[nodiscard]] bool on_checked(Instant now, Check result, const std::string& reason);
  void on_written(Instant now);
  /// Has the file checked and written at the next `begin`, even if its text stays the same.
  void check_again() { file_hash_ = 0; }
  /// Drops the write that is under way without blaming anything, so that `begin` can be called with other servers.
  void withdraw(Instant now) {
    writing_ = Source::kNone;
    due_ = now;
  }
  void on_write_failed(Instant now, const std::string& reason);

  [[nodiscard]] std::vector<Event> take_events() { return std::exchange(events_, {}); }
  [[nodiscard]] const Faults& faults() const { return faults_; }
  [[nodiscard]] bool is_writing() const { return writing_ != Source::kNone; }
  /// Returns true if a candidate template is being tried, or is due to be tried.
  [[nodiscard]] bool is_template_due(Instant now) const {
    return candidate_ && now >= candidate_retry_.not_before() && now >= disk_retry_.not_before();
  }
  /// Returns true if the file exists and no write is pending.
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
  std::uint64_t template_hash_ = 0;  // This is the hash of the template on disk, or 0 if that is unusable.
  std::string template_error_;       // Explains why the template on disk could not be read or parsed.
  bool is_fallback_ = false;         // True if a faulty template was reported, and no template has been accepted since.
  bool was_candidate_refused_ = false;  // True if HAProxy rejected the candidate in the last attempt.
  RetryState candidate_retry_, last_good_retry_, disk_retry_;

  std::uint64_t file_hash_ = 0;  // The hash is 0 if the file does not exist.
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
