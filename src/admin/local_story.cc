#include "admin/local_story.h"

#include <algorithm>
#include <array>

namespace shoal::admin {
namespace {

constexpr std::string_view kInRotation = "server in rotation";
constexpr std::string_view kProxyAwaited = "waiting for the proxy";

/// An event of level info that begins with `start` is a detail. If `retold` is not empty, that event takes its place.
struct Retelling {
  std::string_view start;
  std::string_view retold{};
};

constexpr std::array kRetellings = {
    Retelling{"task started", "starting the service"},
    Retelling{"not in rotation yet", kProxyAwaited},
    Retelling{"accepted", "the proxy sends requests"},
    Retelling{kInRotation, "task gets requests"},
    Retelling{"server out of rotation", "task gets no more requests"},
    Retelling{"server on standby", "task is on standby"},
    Retelling{"gossip address"},
    Retelling{"gossip encryption"},
    Retelling{"gossip stays on this machine"},
    Retelling{"gossip that was not used"},
    Retelling{"gossip messages dropped"},
    Retelling{"joined"},
    Retelling{"found the cluster again"},
    Retelling{"left the cluster"},
    Retelling{"there was no cluster to leave"},
    Retelling{"member joined"},
    Retelling{"member updated"},
    Retelling{"member leaving"},
    Retelling{"member left"},
    Retelling{"member forgotten"},
    Retelling{"control socket listens"},
    Retelling{"supervising HAProxy"},
    Retelling{"sidecar "},
    Retelling{"the last pool is "},
    Retelling{"task announced"},
    Retelling{"server added"},
    Retelling{"server drained"},
    Retelling{"server deleted"},
    Retelling{"slot free again"},
    Retelling{"out of rotation"},
    Retelling{"HAProxy's configuration file is written"},
    Retelling{"an old HAProxy process goes on"},
    Retelling{"old HAProxy process done"},
    Retelling{"HAProxy is away"},
};

// A retold event whose reason contains one of these is a warning. It stands in for HAProxy's alert about a backend
// without servers, which keeper/routine_lines hides when shoal itself has taken the last server out.
constexpr std::array<std::string_view, 4> kFailureWords = {"exited unexpectedly", "as failed",
                                                           "its host does not answer", "its task does not answer"};

std::string_view text_in(std::span<const Field> fields, std::string_view key) {
  const auto found = std::find_if(fields.begin(), fields.end(), [key](const Field& one) { return one.key == key; });
  return found == fields.end() ? std::string_view() : found->text;
}

void retell(Log& log, std::string_view event, std::span<const Field> fields) {
  std::vector<Field> kept;
  for (Field field : fields) {
    const bool is_empty = field.kind == Field::Kind::kText && field.text.empty();
    const bool is_inner = field.key == "sidecar" || field.key == "socket" || field.key.starts_with("proxies_");
    if (field.key == "pool") field.key = "backend";
    if (!is_empty && !is_inner) kept.push_back(field);
  }
  const std::string_view reason = text_in(fields, "reason");
  const bool has_failed = std::any_of(kFailureWords.begin(), kFailureWords.end(), [reason](std::string_view words) {
    return reason.find(words) != std::string_view::npos;
  });
  log.print(has_failed ? LogLevel::kWarn : LogLevel::kInfo, event, kept);
}

bool says_that_no_proxy_runs(std::string_view event, std::span<const Field> fields) {
  return event.starts_with("no sidecar is known") ||
         (event.starts_with("cannot reach a seed yet") && text_in(fields, "reason") == "connection refused");
}

}  // namespace

LocalStory::LocalStory(Log& log, std::function<void()> on_wait) : log_(log), on_wait_(std::move(on_wait)) {
  log.set_filter(
      [](void* self, LogLevel level, std::string_view event, std::span<const Field> fields) {
        return static_cast<LocalStory*>(self)->is_detail(level, event, fields);
      },
      this);
}

bool LocalStory::is_detail(LogLevel level, std::string_view event, std::span<const Field> fields) {
  const bool is_repeated = repeats_rotation(event, text_in(fields, "server"));
  if (level == LogLevel::kWarn && says_that_no_proxy_runs(event, fields)) {
    // At the level debug the warning is shown at once, so it must not be shown again.
    if (!log_.enabled(LogLevel::kDebug)) delay(event, fields);
    return true;
  }
  // A task may greet a proxy just before that has read HAProxy's servers. If HAProxy stays silent, another event says
  // so.
  if (event == "task not in rotation" && text_in(fields, "reason").ends_with("has not been read yet")) return true;
  if (level != LogLevel::kInfo) return false;
  if (event == "accepted") delayed_.clear();
  const auto* const row = std::find_if(kRetellings.begin(), kRetellings.end(),
                                       [event](const Retelling& one) { return event.starts_with(one.start); });
  if (row == kRetellings.end() || keeps_routine_) return false;
  if (!row->retold.empty() && !is_repeated) retell(log_, row->retold, fields);
  return true;
}

void LocalStory::delay(std::string_view event, std::span<const Field> fields) {
  if (delayed_.empty()) log_.print(LogLevel::kInfo, kProxyAwaited, {});
  auto& texts = delayed_[std::string(event)];
  texts.clear();
  for (const Field& field : fields) texts.emplace_back(field.key, field.text);
  on_wait_();
}

void LocalStory::end_wait(bool has_proxy) {
  if (has_proxy) delayed_.clear();
  for (const auto& [event, texts] : std::exchange(delayed_, {})) {
    std::vector<Field> fields;
    fields.reserve(texts.size());
    for (const auto& [key, text] : texts) fields.emplace_back(key, std::string_view(text));
    log_.print(LogLevel::kWarn, event, fields);
  }
}

/// After each reload of HAProxy, the sidecar reports every server as in rotation again. Returns true for such a line.
bool LocalStory::repeats_rotation(std::string_view event, std::string_view server) {
  constexpr std::size_t kServersMax = 1024;
  if (server.empty()) return false;
  if (in_rotation_.size() == kServersMax) in_rotation_.clear();
  if (event == kInRotation) return !in_rotation_.emplace(server).second;
  in_rotation_.erase(std::string(server));
  return false;
}

}  // namespace shoal::admin
