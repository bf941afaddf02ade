// ReleaseLinks remembers the symlinks that led to a worker's files when it was started. A release is usually chosen by
// moving such a link:
//
//   ln -sfn releases/42 /srv/web/current
//
// The link may be the worker's directory, a parent of it, or part of a path in its command or variables. With the
// remembered links, a task can start the same release again, and can tell the operator how to put a link back.
#pragma once

#include <functional>
#include <string>
#include <string_view>
#include <vector>

namespace shoal::task {

struct LinkReader {
  std::function<std::string(const std::string& path)> target;  // This returns "" if the path is no symlink.
  std::function<bool(const std::string& path)> exists;

  /// Returns the absolute `path` without symlinks. Unlike realpath(3), this also works if the file is missing.
  [[nodiscard]] std::string resolve(const std::string& path) const;
};

struct ReleaseLink {
  std::string path;      // This is the link itself. Its parent directory is absolute, and has no symlinks.
  std::string target;    // This is the link's text.
  std::string resolved;  // The link led to this absolute path.
  std::string written;   // A word of the worker's settings spells the link like this. It is empty if none does.

  /// Returns the shell command that gives the link this target again.
  [[nodiscard]] std::string restoring_command() const;
};

/// A MovedLink has led to the last good release, and has then been pointed at another one.
struct MovedLink {
  ReleaseLink good;
  std::string rejected;  // The link led here when a renewal failed. This is empty after a refused reload.

  /// Returns true if the link still leads to the rejected release, and the good one is still there.
  [[nodiscard]] bool must_be_avoided(const LinkReader& reader) const {
    return !rejected.empty() && reader.resolve(good.path) == rejected && reader.exists(good.resolved);
  }
};

/// Returns a reader for which each link that must be avoided has its good target. It refers to both arguments.
[[nodiscard]] LinkReader avoiding(const std::vector<MovedLink>& moved, const LinkReader& reader);

class ReleaseLinks {
 public:
  /// Adds the links on the way to the absolute `path`.
  void add_path(const std::string& path, const LinkReader& reader);
  /// Adds the links in any path that `word` contains, as in `--config=/srv/current/app.ini` or a line for a shell.
  /// Relative paths begin at `directory`, and are ignored if that is empty.
  void add_word(std::string_view word, const std::string& directory, const LinkReader& reader);

  /// Replaces each link in `words` that has moved by the path to which it led, provided that this still exists.
  void pin(std::vector<std::string>& words, const LinkReader& reader) const;
  /// Returns the remembered link at `path`, or null.
  [[nodiscard]] const ReleaseLink* find(const std::string& path) const;
  /// A link occurs once for each spelling.
  [[nodiscard]] const std::vector<ReleaseLink>& all() const { return links_; }

 private:
  std::vector<ReleaseLink> links_;
};

}  // namespace shoal::task
