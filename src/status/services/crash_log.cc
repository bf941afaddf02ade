#include "status/services/crash_log.h"

#include <algorithm>
#include <charconv>
#include <cstddef>
#include <utility>

#include "admin/servers.h"
#include "base/hash.h"
#include "base/no_backend.h"
#include "base/words.h"

namespace shoal::status {
namespace {

// These limits bound the memory. A task that has never been ready may name any backend.
constexpr std::size_t kCrashedBackendsMax = 1024;
constexpr std::size_t kCrashTimesMax = 100;

std::uint32_t restarts_of(const sidecar::TaskRecord& task, const sidecar::TagSource& tags) {
  const std::string_view text = tags.find(task, share::kCrashesTag).value_or("");
  std::uint32_t count = 0;
  std::from_chars(text.data(), text.data() + text.size(), count);
  return count;
}

std::string crash_text(const sidecar::TaskRecord& task, std::string_view failure, bool was_killed) {
  const std::string name(task.by_key ? to_text(task.endpoint()).view() : task.node.view());
  // A key in etcd does not tell how its task has ended.
  if (was_killed && task.by_key) return "the task at " + name + " has ended without a drain";
  if (was_killed && failure.empty()) return "the task " + name + " was killed, perhaps for lack of memory";
  return "the worker of " + name + " " + std::string(failure.empty() ? "crashed" : failure);
}

}  // namespace

std::string_view worker_failure_of(const sidecar::TaskRecord& task, const sidecar::TagSource& tags) {
  const std::string_view tag = tags.find(task, admin::kFailureTag).value_or("");
  return tag.substr(0, tag.rfind(" @"));
}

std::vector<std::string_view> backends_named_by(const sidecar::TaskRecord& task, const sidecar::TagSource& tags,
                                                std::string_view default_backend) {
  std::vector<std::string_view> out;
  std::string_view rest = tags.find(task, admin::kBackendsTag).value_or("");
  for (std::string_view name; !(name = take_word(rest)).empty();) {
    if (name != kNoBackend) out.push_back(name == admin::kDefaultBackend ? default_backend : name);
  }
  return out;
}

std::uint32_t CrashLog::Backend::recent(Instant now) const {
  const auto is_recent = [now](Instant at) { return now - at < kRecent; };
  return static_cast<std::uint32_t>(std::count_if(times.begin(), times.end(), is_recent));
}

void CrashLog::observe(Instant now, const sidecar::TaskRecord& task, const sidecar::TagSource& tags,
                       std::string_view default_backend) {
  if (!task.used || task.is_remembered()) return;
  if (seen_.size() <= task.index) seen_.resize(task.index + 1);
  Seen& seen = seen_[task.index];
  const std::uint64_t node = hash64(as_bytes(task.node.view()));
  const std::uint32_t restarts = restarts_of(task, tags);
  if (seen.node != node) seen = {.node = node, .first_restarts = restarts};
  seen.first_restarts = std::min(seen.first_restarts, restarts);

  // The tag with the failure lasts only until the next worker is ready, so gossip may skip it. The count of restarts
  // lasts, but leaves out a crash that ends the task.
  const std::string_view tag = tags.find(task, admin::kFailureTag).value_or("");
  const std::uint64_t failure = tag.empty() ? seen.failure : hash64(as_bytes(tag));
  const bool is_new_failure = std::exchange(seen.failure, failure) != failure;
  if (is_new_failure) ++seen.failures;
  const bool was_killed = task.crashes.has_died && !task.departs();
  const std::uint32_t crashes = std::max(seen.failures, restarts - seen.first_restarts) + (was_killed ? 1 : 0);
  const std::uint32_t more = crashes - std::min(crashes, std::exchange(seen.crashes, crashes));
  if (more == 0 && !is_new_failure) return;

  const std::string text = crash_text(task, worker_failure_of(task, tags), was_killed);
  if (task.announcement.exists()) return add(now, task.announcement->pool.view(), text, more);
  for (const std::string_view backend : backends_named_by(task, tags, default_backend)) add(now, backend, text, 0);
}

void CrashLog::add(Instant now, std::string_view backend, const std::string& text, std::uint32_t crashes) {
  if (backends_.size() >= kCrashedBackendsMax && !backends_.contains(backend)) return;
  Backend& entry = backends_[std::string(backend)];
  entry.last = text;
  entry.last_at = now;
  for (std::size_t i = 0; i < std::min<std::size_t>(crashes, kCrashTimesMax); ++i) {
    if (entry.times.size() == kCrashTimesMax) entry.times.erase(entry.times.begin());
    entry.times.push_back(now);
  }
}

void CrashLog::prune(Instant now, const std::function<bool(const std::string&)>& is_needed) {
  std::erase_if(backends_,
                [&](const auto& one) { return now - one.second.last_at >= kRecent && !is_needed(one.first); });
}

}  // namespace shoal::status
