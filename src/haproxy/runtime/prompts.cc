#include "haproxy/runtime/prompts.h"

#include <algorithm>

namespace shoal::haproxy {
namespace {

constexpr std::string_view kWorkerEnd = "\n> ";
// In the master's prompt, kMasterEnd is followed by an optional kReloadFailed, an optional kExperimentalMark, and "> ".
constexpr std::string_view kMasterEnd = "\nmaster";
constexpr std::string_view kReloadFailed = "[ReloadFailed]";
constexpr std::string_view kExperimentalMark = "(x)";

}  // namespace

std::optional<Framing::End> Framing::find(std::string_view text, std::size_t from) const {
  if (!is_master) {
    const std::size_t at = text.find(kWorkerEnd, from);
    if (at == std::string_view::npos) return std::nullopt;
    return End{at, at + kWorkerEnd.size()};
  }
  for (std::size_t at = text.find(kMasterEnd, from); at != std::string_view::npos; at = text.find(kMasterEnd, at + 1)) {
    std::string_view rest = text.substr(at + kMasterEnd.size());
    if (rest.substr(0, kReloadFailed.size()) == kReloadFailed) rest.remove_prefix(kReloadFailed.size());
    if (rest.starts_with(kExperimentalMark)) rest.remove_prefix(kExperimentalMark.size());
    if (rest.substr(0, 2) == "> ") return End{at, text.size() - rest.size() + 2};
  }
  return std::nullopt;
}

std::size_t Framing::resume_at(std::string_view text, std::size_t from) const {
  const std::size_t overlap =
      is_master ? kMasterEnd.size() + kReloadFailed.size() + kExperimentalMark.size() + 1 : kWorkerEnd.size() - 1;
  return std::max(from, text.size() < overlap ? 0 : text.size() - overlap);
}

Greeting parse_greeting(std::string_view text) {
  if (text == kWorkerEnd) return Greeting::kWorker;
  std::string_view rest = text;
  if (rest.substr(0, kMasterEnd.size() - 1) != kMasterEnd.substr(1)) return Greeting::kIncomplete;
  rest.remove_prefix(kMasterEnd.size() - 1);
  if (rest.substr(0, kReloadFailed.size()) == kReloadFailed) rest.remove_prefix(kReloadFailed.size());
  return rest == "> " ? Greeting::kMaster : Greeting::kIncomplete;
}

bool ends_with_master_prompt(std::string_view text) {
  constexpr std::size_t kLongest = kMasterEnd.size() + kReloadFailed.size() + 1;
  text.remove_prefix(text.size() - std::min(text.size(), kLongest));
  const std::size_t at = text.rfind(kMasterEnd.substr(1));
  return at != std::string_view::npos && parse_greeting(text.substr(at)) == Greeting::kMaster;
}

bool is_no_such_worker(std::string_view reply) {
  // Skip a leading prompt, which is the master's response to the `experimental-mode on` that we send before some
  // commands.
  const std::size_t prompt = reply.starts_with("master") ? reply.find("> ") : std::string_view::npos;
  if (prompt != std::string_view::npos) reply.remove_prefix(prompt + 2);
  return reply.starts_with("Can't find the target PID ");
}

}  // namespace shoal::haproxy
