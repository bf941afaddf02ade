#include "haproxy/runtime/reply_texts.h"

#include <algorithm>
#include <charconv>

#include "base/safe_text.h"
#include "haproxy/words.h"

namespace shoal::haproxy {

std::string_view without_severity(std::string_view reply) {
  constexpr std::string_view kEnd = "]: ";
  constexpr std::size_t kPrefixMax = std::string_view("[warning]: ").size();
  const std::size_t end = reply.substr(0, kPrefixMax).find(kEnd);
  if (!reply.starts_with('[') || end == std::string_view::npos) return reply;
  const bool is_severity =
      is_one_of(reply.substr(1, end - 1), "0 1 2 3 4 5 6 7 emerg alert crit err warning notice info debug");
  return is_severity ? reply.substr(end + kEnd.size()) : reply;
}

pid_t pid_in_info(std::string_view text) {
  constexpr std::string_view kKey = "Pid: ";
  for (std::size_t begin = 0; begin < text.size();) {
    const std::size_t end = text.find('\n', begin);
    if (end == std::string_view::npos) return 0;  // The line is incomplete, so more digits may follow.
    const std::string_view line = text.substr(begin, end - begin);
    begin = end + 1;
    if (line.substr(0, kKey.size()) != kKey) continue;
    pid_t pid = 0;
    const auto [rest, error] = std::from_chars(line.data() + kKey.size(), line.data() + line.size(), pid);
    return error == std::errc() && pid > 0 ? pid : 0;
  }
  return 0;
}

std::string reload_failure_in(std::string_view text) {
  if (const std::size_t alert = text.find("[ALERT]"); alert != std::string_view::npos) {
    const std::size_t words = text.find(" : ", alert);
    text.remove_prefix(words == std::string_view::npos ? alert : words + 3);
  }
  std::string out(text.substr(0, std::min(text.find('\n'), std::size_t{300})));
  for (char& c : out) c = c >= ' ' && c <= '~' ? c : '?';
  return out;
}

std::string refused_change_in(std::span<const std::string> replies) {
  for (std::string_view reply : replies) {
    reply.remove_prefix(std::min(reply.find_first_not_of("+ \n"), reply.size()));
    const auto has = [reply](std::string_view word) { return reply.find(word) != std::string_view::npos; };
    if (reply.empty() || has("Success!") || has("New empty") || has("Transaction") || has("deleted")) continue;
    return "HAProxy refuses a change: " + plain_text(reply.substr(0, std::min<std::size_t>(reply.find('\n'), 200)));
  }
  return "HAProxy does not show what it was sent";
}

std::vector<std::string> absolute_paths_in(std::string_view files) {
  std::vector<std::string> paths;
  while (!files.empty()) {
    const std::string_view path = files.substr(0, files.find(';'));
    if (path.empty() || path.front() != '/') return {};
    paths.emplace_back(path);
    files.remove_prefix(std::min(files.size(), path.size() + 1));
  }
  return paths;
}

}  // namespace shoal::haproxy
