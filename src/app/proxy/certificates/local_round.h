// LocalRound is one run of the local authority's background job. It repairs the root, issues or deletes a batch of
// leaves, and looks for files that someone else has changed. It does blocking I/O, and changes nothing in memory, so
// all that it learns is in its Report.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/result.h"
#include "certificates/local_ca/local_leaves.h"
#include "certificates/local_ca/local_signer.h"
#include "proxy/proxy_config.h"
#include "reactor/fs/file.h"

namespace shoal::app {

struct LocalRound {
  /// Describes the root as a round has left it. While this still applies, a round needs no cryptography to check it.
  struct RootState {
    std::uint64_t hash = 0;  // The hash covers the root's two files and the scope.
    std::int64_t not_before_ms = 0;
    std::int64_t renew_at_ms = 0;
  };
  enum class Event : std::uint8_t {
    kKept,
    kIssued,
    kDeleted,
    kFailed,
    kChanged,  // Someone else has created or changed the file.
    kMissing,  // Someone else has deleted the file.
  };
  struct FileNews {
    std::string file;
    Event event = Event::kKept;
    reactor::FileMark mark;
    std::optional<certificates::Certificate> leaf;  // This is set for kKept and kIssued.
    std::string fault;                              // This is set for kFailed.
  };
  struct Report {
    RootState root;
    certificates::RootChange change = certificates::RootChange::kNone;
    std::string root_name;  // This is empty if the round had no reason to load the root.
    reactor::FileMark directory;
    std::vector<FileNews> news;

    [[nodiscard]] std::string pack() const;
    [[nodiscard]] static Report unpack(std::string_view bytes);
  };

  const proxy::Files& files;
  const certificates::LocalScope& scope;
  const certificates::LocalLeaves& leaves;
  const std::map<std::string, reactor::FileMark>& marks;  // Describes the leaves' files as they were last seen.
  RootState root;
  std::vector<std::string> batch;  // These files are to be examined.
  // If the leaves' directory still has this mark, the round skips comparing its files with `marks`.
  std::optional<reactor::FileMark> listed_directory;
  bool may_list = false;
  std::int64_t now_ms = 0;

  /// Fails if the root cannot be used. A leaf that cannot be written is only reported.
  [[nodiscard]] Result<Report> run() const;
};

[[nodiscard]] std::string local_root_file(const proxy::Files& files);
[[nodiscard]] Result<void> make_local_directories(const proxy::Files& files);

}  // namespace shoal::app
