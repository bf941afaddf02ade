// Searches one directory of certificates again and again, and reads the files that have changed. A job does that, so a
// directory that hangs holds up nothing but its own news.
#pragma once

#include <functional>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "reactor/fs/file.h"
#include "reactor/process/background_job.h"

namespace shoal::app {

class CertificateScan {
 public:
  /// The arguments of CertificateFiles::search.
  struct Place {
    std::string directory;
    std::string skipped;
    int depth = 0;
  };
  /// The marks of a certificate's file and of its key's.
  struct Marks {
    reactor::FileMark file;
    reactor::FileMark key;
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
  /// The job asks this about each file that has stopped changing.
  using MustRead = std::function<bool(const std::string& file, const Marks& marks, bool retries)>;

  /// The first scan is hurried. `on_news` is called when there is something to `take`.
  CertificateScan(reactor::Loop& loop, Place place, MustRead must_read, std::function<void()> on_news);
  ~CertificateScan() { stop(); }
  CertificateScan(const CertificateScan&) = delete;
  CertificateScan& operator=(const CertificateScan&) = delete;

  /// The files are known to be complete: the next scan begins at once, retries, and does not wait for them to be
  /// steady.
  void hurry();
  /// The next scan reads the refused files again.
  void retry() { retries_ = true; }
  void stop();

  [[nodiscard]] bool has_news() const { return output_.has_value(); }
  /// Updates what the functions below return. No scan begins while there is news.
  [[nodiscard]] std::optional<Outcome> take();
  [[nodiscard]] bool has_answered() const { return has_answered_; }
  [[nodiscard]] const std::map<std::string, Marks>& found() const { return found_; }
  /// The directories that cannot be listed, and why.
  [[nodiscard]] const std::map<std::string, std::string>& unreadable() const { return unreadable_; }

 private:
  void start();
  [[nodiscard]] std::string scan(bool is_hurried, bool retries) const;
  void on_scanned(const Result<void>& scanned);

  reactor::Loop& loop_;
  const Place place_;
  MustRead must_read_;
  std::function<void()> on_news_;
  reactor::BackgroundJob job_;
  reactor::Timer timer_;
  std::optional<std::string> output_;
  std::map<std::string, Marks> found_;
  std::map<std::string, std::string> unreadable_;
  bool is_hurried_ = true;
  bool retries_ = false;
  bool has_answered_ = false;
};

/// Returns the text of `file`, and that of `key_file` unless that is empty.
[[nodiscard]] Result<std::vector<std::string>> read_certificate_texts(const std::string& file,
                                                                      const std::string& key_file);

}  // namespace shoal::app
