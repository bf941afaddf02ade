#include "task/release_links.h"

#include <algorithm>
#include <utility>

#include "base/ascii.h"

namespace shoal::task {
namespace {

// These characters end a path inside an argument, a list such as PATH, or a line for a shell.
constexpr std::string_view kPathSeparators = " \t\n\"'=:;,&|()<>";
constexpr int kLinksFollowedMax = 40;  // Linux has the same limit, which ends a loop of links.
constexpr std::size_t kLinksKeptMax = 256;
// These limits keep a long script in `sh -c` from delaying the worker's start.
constexpr int kPathsInWordMax = 64;
constexpr std::size_t kPathBytesMax = 4096;

class LinkWalk {
 public:
  LinkWalk(const LinkReader& reader, std::vector<ReleaseLink>& found) : reader_(reader), found_(found) {}

  /// Returns where `path` leads from the directory `at`. In both, the root is spelled as an empty string.
  std::string follow(std::string at, std::string_view path, bool is_written) {
    if (path.starts_with('/') || at == "/") at.clear();
    for (std::size_t begin = 0, end = 0; begin < path.size(); begin = end + 1) {
      end = std::min(path.find('/', begin), path.size());
      const std::string_view name = path.substr(begin, end - begin);
      if (name == ".." && !at.empty()) at.erase(at.rfind('/'));
      if (name.empty() || name == "." || name == "..") continue;
      std::string next = at;
      next.append("/").append(name);
      // Links such as /dev/stdout mean something else in the worker.
      const bool is_skipped = next.starts_with("/proc/") || next.starts_with("/dev/");
      std::string target = is_skipped ? "" : reader_.target(next);
      if (target.empty() || --links_left_ < 0) {
        at = std::move(next);
        continue;
      }
      at = follow(at, target, false);
      keep({std::move(next), std::move(target), at.empty() ? "/" : at,
            std::string(is_written ? path.substr(0, end) : "")});
    }
    return at;
  }

 private:
  void keep(ReleaseLink link) {
    const auto is_same = [&link](const ReleaseLink& one) {
      return one.path == link.path && one.written == link.written;
    };
    if (found_.size() < kLinksKeptMax && std::none_of(found_.begin(), found_.end(), is_same))
      found_.push_back(std::move(link));
  }

  const LinkReader& reader_;
  std::vector<ReleaseLink>& found_;
  int links_left_ = kLinksFollowedMax;
};

std::string shell_argument(const std::string& path) {
  const auto is_plain = [](char c) {
    return is_ascii_letter(c) || (c >= '0' && c <= '9') || std::string_view("/._-+:@,=").find(c) != std::string::npos;
  };
  std::string word = path.starts_with('-') ? "./" + path : path;
  if (std::all_of(word.begin(), word.end(), is_plain)) return word;
  std::string quoted = "'";
  for (const char c : word) c == '\'' ? quoted.append("'\\''") : quoted.append(1, c);
  return quoted + "'";
}

void replace_path_start(std::string& word, const std::string& from, const std::string& to) {
  const auto is_separator = [](char c) { return kPathSeparators.find(c) != std::string_view::npos; };
  for (std::size_t at = word.find(from); at != std::string::npos; at = word.find(from, at + 1)) {
    const std::size_t end = at + from.size();
    if (at > 0 && !is_separator(word[at - 1])) continue;
    if (end < word.size() && word[end] != '/' && !is_separator(word[end])) continue;
    word.replace(at, from.size(), to);
    at += to.size() - 1;
  }
}

}  // namespace

std::string LinkReader::resolve(const std::string& path) const {
  std::vector<ReleaseLink> unused;
  const std::string resolved = LinkWalk(*this, unused).follow({}, path, false);
  return resolved.empty() ? "/" : resolved;
}

std::string ReleaseLink::restoring_command() const {
  return "ln -sfn " + shell_argument(target) + " " + shell_argument(path);
}

LinkReader avoiding(const std::vector<MovedLink>& moved, const LinkReader& reader) {
  const auto target = [&moved, &reader](const std::string& path) {
    for (const MovedLink& link : moved) {
      if (link.good.path == path && link.must_be_avoided(reader)) return link.good.target;
    }
    return reader.target(path);
  };
  return {target, reader.exists};
}

void ReleaseLinks::add_path(const std::string& path, const LinkReader& reader) {
  LinkWalk(reader, links_).follow({}, path, false);
}

void ReleaseLinks::add_word(std::string_view word, const std::string& directory, const LinkReader& reader) {
  const auto add = [&](std::string_view path) {
    if (path.size() > kPathBytesMax) return;
    if (path.starts_with('/') || !directory.empty()) LinkWalk(reader, links_).follow(directory, path, true);
  };
  // A path may itself contain separators, such as spaces, if it fills the word or the value of an option.
  if (word.find_first_of(kPathSeparators) != std::string_view::npos) add(word);
  if (const std::size_t equals = word.find('='); equals != std::string_view::npos) add(word.substr(equals + 1));
  for (int paths = 0; paths < kPathsInWordMax && !word.empty(); ++paths) {
    word.remove_prefix(std::min(word.find_first_not_of(kPathSeparators), word.size()));
    const std::string_view path = word.substr(0, word.find_first_of(kPathSeparators));
    add(path);
    word.remove_prefix(path.size());
  }
}

void ReleaseLinks::pin(std::vector<std::string>& words, const LinkReader& reader) const {
  for (const ReleaseLink& link : links_) {
    if (link.written.empty() || reader.resolve(link.path) == link.resolved || !reader.exists(link.resolved)) continue;
    for (std::string& word : words) replace_path_start(word, link.written, link.resolved);
  }
}

const ReleaseLink* ReleaseLinks::find(const std::string& path) const {
  const auto found =
      std::find_if(links_.begin(), links_.end(), [&path](const ReleaseLink& link) { return link.path == path; });
  return found == links_.end() ? nullptr : &*found;
}

}  // namespace shoal::task
