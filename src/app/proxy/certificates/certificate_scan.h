// CertificateScan periodically scans one certificate directory, and reads the files that have changed. Scans run in a
// background job, so a hanging directory does not block the event loop or the scans of other directories.
//
// A normal scan reads a changed file only once it has been stable since the previous scan, to avoid half-written files.
// A "hurried" scan skips this precaution.
//
// A certificate may take its chain and its key from any other file in its directory. So whenever a directory changes,
// the scan reads all its files to see whose chain or key has changed.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "app/proxy/certificates/certificate_files.h"
#include "base/packed.h"
#include "reactor/fs/file.h"
#include "reactor/process/background_job.h"

namespace shoal::app {

class CertificateScan {
 public:
  struct Place {
    std::string directory;
    std::string skipped;
    int depth = 0;
  };
  /// Holds the metadata of a certificate file and its key file, to detect changes.
  struct Marks {
    reactor::FileMark file;
    reactor::FileMark key;
    std::uint64_t completion = 0;  // This is a hash of what other files contribute, or 0 if they contribute nothing.
    friend bool operator==(const Marks&, const Marks&) = default;
  };
  struct Reading {
    std::string file;
    Marks marks;
    Result<std::vector<std::string>> texts;
  };
  struct Outcome {
    std::vector<Reading> readings;
    bool is_hurried = false;
  };
  /// Returns true if the scan should read `file`, which has stopped changing. `retries` is true if previously rejected
  /// files should be read again. The callback runs in the background job.
  using MustRead = std::function<bool(const std::string& file, const Marks& marks, bool retries)>;

  /// Schedules the first scan, which is hurried. `on_news` is called whenever a result is ready for take().
  CertificateScan(reactor::Loop& loop, Place place, MustRead must_read, std::function<void()> on_news);
  ~CertificateScan() { stop(); }
  CertificateScan(const CertificateScan&) = delete;
  CertificateScan& operator=(const CertificateScan&) = delete;

  /// Starts a hurried scan as soon as possible, which also rereads rejected files. Call this when the files are known
  /// to be completely written.
  void hurry();
  /// Makes the next scan reread the files that were rejected as invalid.
  void retry() { retries_ = true; }
  void stop();

  [[nodiscard]] bool has_news() const { return output_.has_value(); }
  /// Returns the finished scan's result, if any, and updates has_answered(), found() and unreadable(). The next scan
  /// does not start until the result has been taken.
  [[nodiscard]] std::optional<Outcome> take();
  [[nodiscard]] bool has_answered() const { return has_answered_; }
  [[nodiscard]] const std::map<std::string, Marks>& found() const { return found_; }
  /// Returns a map from each directory that cannot be listed to the error message.
  [[nodiscard]] const std::map<std::string, std::string>& unreadable() const { return unreadable_; }

 private:
  void start();
  [[nodiscard]] std::string scan(bool is_hurried, bool retries) const;
  void scan_directory(const CertificateFiles::Directory& directory, bool is_changed, bool is_hurried, bool retries,
                      Packer& out) const;
  void on_scanned(const Result<void>& scanned);

  reactor::Loop& loop_;
  const Place place_;
  MustRead must_read_;
  std::function<void()> on_news_;
  reactor::BackgroundJob job_;
  reactor::Timer timer_;
  std::optional<std::string> output_;
  std::map<std::string, Marks> found_;
  std::map<std::string, std::uint64_t> stamps_;  // Maps each directory to a hash of its files' names and metadata.
  std::map<std::string, std::string> unreadable_;
  bool is_hurried_ = true;
  bool retries_ = false;
  bool has_answered_ = false;
};

/// Returns the contents of `file`, followed by the contents of `key_file` if a key file is given.
[[nodiscard]] Result<std::vector<std::string>> read_certificate_texts(const std::string& file,
                                                                      const std::string& key_file);

}  // namespace shoal::app
