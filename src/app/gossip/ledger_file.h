// LedgerFile keeps a proxy's trust::Ledger on disk. It writes in the background, and retries after a failure.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "admin/findings.h"
#include "base/log.h"
#include "reactor/loop.h"
#include "reactor/process/background_job.h"
#include "trust/ledger.h"

namespace shoal::app {

class LedgerFile {
 public:
  /// `log` and `ledger` must outlive this object.
  LedgerFile(reactor::Loop& loop, Log& log, trust::Ledger& ledger, std::string path);

  /// Fails if the file exists and cannot be used, because the proxy would then accept revoked tokens.
  [[nodiscard]] Result<void> load();
  /// Begins to write the ledger if it has changed.
  void follow();
  /// Waits until the last change is written.
  void close();

  [[nodiscard]] bool is_saved() const { return saved_changes_ == ledger_.file_changes(); }
  /// Returns why the last attempt to write has failed, or an empty string.
  [[nodiscard]] const std::string& error() const { return error_; }
  void add_findings(std::vector<admin::Finding>& out) const;

 private:
  void on_written(const Result<void>& written);

  reactor::Loop& loop_;
  Log& log_;
  trust::Ledger& ledger_;
  const std::string path_;
  std::optional<std::uint64_t> saved_changes_;
  std::uint64_t writing_changes_ = 0;
  std::string error_;
  reactor::Timer pause_;
  reactor::BackgroundJob job_;
};

}  // namespace shoal::app
