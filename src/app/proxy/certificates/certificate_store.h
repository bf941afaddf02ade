// CertificateStore tracks the certificate files in proxy.certificates and acme.dir. HAProxy never reads the originals,
// because one invalid file would prevent it from starting. Instead it loads copies of files that have stopped changing
// and have passed `haproxy -c`. If an original becomes invalid, its last valid copy stays in use, even across restarts.
// So does the copy of an ordered certificate whose original is deleted, for as long as a host has no other.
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
#include "app/proxy/certificates/certificate_scan.h"
#include "base/log.h"
#include "certificates/certificate_list.h"
#include "config/config.h"
#include "proxy/proxy_config.h"
#include "reactor/fs/file.h"
#include "reactor/process/background_job.h"
#include "reactor/process/subprocess.h"

namespace shoal::app {

class CertificateStore {
 public:
  struct Source {
    // This is the original's path. It is empty if only a copy from an earlier run has been found so far.
    std::string file;
    std::string copy;   // This is the path of the last valid copy, if any.
    std::string fault;  // Explains why the current original was rejected, if it was.

    CertificateScan::Marks read{};
    const CertificateScan* found_by = nullptr;
    bool is_missing = false;
    bool is_file_to_blame = false;  // False if `fault` is the proxy's own, such as a full disk.

    [[nodiscard]] bool is_damaged() const { return !fault.empty() && is_file_to_blame; }
  };

  /// `log` may be null. `on_settled` is called whenever list() changes. The first call comes once all directories have
  /// been scanned, or after a few seconds if a directory hangs.
  CertificateStore(reactor::Loop& loop, const config::Config& config, Log* log, std::function<void()> on_settled);

  /// `hosts` returns the names that need a certificate. Until this is called, every name counts as needed.
  void set_needed_hosts(std::function<std::set<std::string>()> hosts) { needed_hosts_ = std::move(hosts); }
  /// Starts scanning. If `checks_copies` is true, copies from an earlier run are validated again, because HAProxy's
  /// version may have changed.
  void start(bool checks_copies);
  /// Rescans at once, without waiting for files to stop changing. Call this when they are known to be completely
  /// written.
  void reread();
  void close();

  /// Returns null until the first call of `on_settled`.
  [[nodiscard]] const std::shared_ptr<const certificates::CertificateList>& list() const { return list_; }
  [[nodiscard]] bool is_checking() const { return !candidates_.empty(); }
  [[nodiscard]] const std::map<std::string, Source>& sources() const { return sources_; }
  /// Returns the source's last valid version, or null.
  [[nodiscard]] const certificates::Bundle* accepted(const Source& source) const;
  /// Returns the source's certificate, or null if HAProxy does not use it for any host name.
  [[nodiscard]] const certificates::Certificate* served(const Source& source) const;
  [[nodiscard]] const std::map<std::string, std::string>& unreadable_directories() const { return unreadable_; }

 private:
  struct Candidate {
    std::string source;
    certificates::Bundle bundle;
  };

  void add_scan(CertificateScan::Place place);
  void on_timer();
  [[nodiscard]] bool is_busy() const { return is_checking() || copying_.is_running(); }
  [[nodiscard]] bool must_read(const std::string& file, const CertificateScan::Marks& marks, bool retries) const;
  void take_scans();
  void take_scan(const CertificateScan& scan, const CertificateScan::Outcome& outcome);
  [[nodiscard]] bool has_scanned() const;
  [[nodiscard]] std::set<std::string> names_without_original() const;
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
  std::function<std::set<std::string>()> needed_hosts_;
  const proxy::Files files_;
  reactor::BackgroundJob copying_;
  MemoryFiles check_file_;
  reactor::Subprocess check_;
  reactor::Timer timer_;
  // Each directory has its own scan, so that a hanging directory delays no other.
  std::vector<std::unique_ptr<CertificateScan>> scans_;
  const CertificateScan* acme_scan_ = nullptr;

  // The key is a hash of the original's path. The file names of its copies begin with the same hash.
  std::map<std::string, Source> sources_;
  certificates::CertificateList::ByFile accepted_;  // Holds the validated certificates, keyed by the copy's path.
  // Holds the certificates awaiting validation, keyed by the copy's path.
  std::map<std::string, Candidate> candidates_;
  std::map<std::string, std::string> unreadable_;
  std::shared_ptr<const certificates::CertificateList> list_;
  std::set<std::string> unused_copies_;  // These copies were unused at the last sweep_copies().
  Instant sweep_at_{};
  Instant retry_at_ = kNever;       // Rejected files are read again at this time.
  Instant first_list_at_ = kNever;  // After this time, the first list is built even if a scan has not finished.
  bool has_changed_ = true;
};

/// Reads a certificate chain and its key. `key_file` may be empty if `file` contains the key.
[[nodiscard]] Result<certificates::Bundle> read_bundle_from(const std::string& file, const std::string& key_file);
/// Writes the crt-list and the map of the hosts that have a certificate. HAProxy can be reloaded at any moment of this.
[[nodiscard]] Result<void> save_named_certificates(const proxy::Files& files,
                                                   const certificates::CertificateList& list);
/// Writes the crt-list of the default certificate, if there is one, and restores lost or damaged copies of
/// certificates. Call this before a template that depends on `list` is written.
[[nodiscard]] Result<void> prepare_certificates_for_reload(const proxy::Files& files,
                                                           const certificates::CertificateList& list);
/// Writes all files of the list, for a start. The template must be written afterwards, and must name the result of
/// saved_default_certificate().
[[nodiscard]] Result<void> save_certificate_list(const proxy::Files& files, const certificates::CertificateList& list);

}  // namespace shoal::app
