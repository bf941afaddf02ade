// Follows the certificates in proxy.certificates and acme.dir. HAProxy never reads those files, since one bad file
// would keep it from starting. It gets a copy, once the file has stopped changing and `haproxy -c` has accepted it. A
// file that turns bad keeps its last good copy, also over a restart.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "app/haproxy/memory_files.h"
#include "app/proxy/certificate_scan.h"
#include "base/log.h"
#include "config/config.h"
#include "proxy/certificate_list.h"
#include "proxy/proxy_config.h"
#include "reactor/fs/file.h"
#include "reactor/process/background_job.h"
#include "reactor/process/subprocess.h"

namespace shoal::app {

class CertificateStore {
 public:
  struct Source {
    std::string file;   // Empty while only its copy from before the start is known.
    std::string copy;   // The last good one; empty if there is none.
    std::string fault;  // Of the file as it is now.

    CertificateScan::Marks read{};
    const CertificateScan* found_by = nullptr;
    bool is_missing = false;
  };

  /// `log` may be null. `on_settled` is called after each change of `list`, and once when the first is
  /// complete, or has waited some seconds for a directory that hangs.
  CertificateStore(reactor::Loop& loop, const config::Config& config, Log* log, std::function<void()> on_settled);

  /// `checks_copies`: the copies from before may have been accepted by another HAProxy.
  void start(bool checks_copies);
  /// The files are known to be complete: takes them without waiting.
  void reread();
  void close();

  /// Null before the first `on_settled`.
  [[nodiscard]] const std::shared_ptr<const proxy::CertificateList>& list() const { return list_; }
  [[nodiscard]] bool is_checking() const { return !candidates_.empty(); }
  [[nodiscard]] const std::map<std::string, Source>& sources() const { return sources_; }
  [[nodiscard]] bool has_refused(const std::string& file) const;
  /// Null unless HAProxy serves it for some name.
  [[nodiscard]] const proxy::Certificate* served(const Source& source) const;
  [[nodiscard]] const std::map<std::string, std::string>& unreadable_directories() const { return unreadable_; }

 private:
  struct Candidate {
    std::string source;
    proxy::Bundle bundle;
  };

  void add_scan(CertificateScan::Place place);
  void on_timer();
  [[nodiscard]] bool is_busy() const { return is_checking() || copying_.is_running(); }
  [[nodiscard]] bool must_read(const std::string& file, const CertificateScan::Marks& marks, bool retries) const;
  void take_scans();
  void take_scan(const CertificateScan& scan, const CertificateScan::Outcome& outcome);
  [[nodiscard]] bool has_scanned() const;
  void drop_missing(const CertificateScan& scan, bool at_once);
  void read_source(const std::string& id, Source& source, const Result<std::vector<std::string>>& texts);
  void on_copied(const Result<void>& copied);
  void check_candidates();
  void on_checked(const reactor::ProcessResult& answer);
  void refuse(Source& source, const std::string& fault);
  void give_up_round(const std::string& fault);
  void settle();
  void sweep_copies();

  reactor::Loop& loop_;
  const config::Config& config_;
  Log* const log_;
  std::function<void()> on_settled_;
  const proxy::Files files_;
  reactor::BackgroundJob copying_;
  MemoryFiles check_file_;
  reactor::Subprocess check_;
  reactor::Timer timer_;
  std::vector<std::unique_ptr<CertificateScan>> scans_;  // One for each directory, so that none waits for another.

  std::map<std::string, Source> sources_;        // By the hash of the file's name, with which its copies' names begin.
  proxy::CertificateList::ByFile accepted_;      // By copy.
  std::map<std::string, Candidate> candidates_;  // Likewise.
  std::map<std::string, std::string> unreadable_;
  std::shared_ptr<const proxy::CertificateList> list_;
  std::set<std::string> unused_copies_;  // At the last sweep.
  Instant sweep_at_{};
  Instant retry_at_ = kNever;       // For the files that were refused.
  Instant first_list_at_ = kNever;  // From then on, the list is made even if a directory has not answered.
  bool has_changed_ = true;
};

/// `key_file` may be empty.
[[nodiscard]] Result<proxy::Bundle> read_bundle_from(const std::string& file, const std::string& key_file);
/// Writes the crt-list and the map of the hosts that have a certificate.
[[nodiscard]] Result<void> save_certificate_list(const proxy::Files& files, const proxy::CertificateList& list);

}  // namespace shoal::app
