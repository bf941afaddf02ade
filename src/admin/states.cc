#include "admin/states.h"

#include <cstddef>
#include <iterator>

namespace shoal::admin {

std::span<const std::string_view> words_of(ServerState) {
  static constexpr std::string_view kWords[] = {"serving",  "held", "standby", "waiting", "refused",
                                                "draining", "out",  "ejected", "gone"};
  static_assert(std::size(kWords) == static_cast<std::size_t>(ServerState::kUnknown));
  return kWords;
}

std::span<const std::string_view> words_of(ServerSource) {
  static constexpr std::string_view kWords[] = {"gossip", "etcd", "gossip and etcd", "last pool"};
  static_assert(std::size(kWords) == static_cast<std::size_t>(ServerSource::kUnknown));
  return kWords;
}

std::span<const std::string_view> words_of(Severity) {
  static constexpr std::string_view kWords[] = {"info", "warning", "error"};
  static_assert(std::size(kWords) == static_cast<std::size_t>(Severity::kUnknown));
  return kWords;
}

std::span<const std::string_view> words_of(MemberState) {
  static constexpr std::string_view kWords[] = {"alive", "leaving", "left", "failed"};
  static_assert(std::size(kWords) == static_cast<std::size_t>(MemberState::kUnknown));
  return kWords;
}

std::span<const std::string_view> words_of(TaskState) {
  static constexpr std::string_view kWords[] = {"idle",     "spawning", "starting",    "ready",    "unhealthy",
                                                "changing", "ending",   "backing off", "draining", "leaving first",
                                                "stopping", "killing",  "leaving",     "done"};
  static_assert(std::size(kWords) == static_cast<std::size_t>(TaskState::kUnknown));
  return kWords;
}

std::span<const std::string_view> words_of(ServiceState) {
  static constexpr std::string_view kWords[] = {"ready", "closed", "unhealthy"};
  static_assert(std::size(kWords) == static_cast<std::size_t>(ServiceState::kUnknown));
  return kWords;
}

std::span<const std::string_view> words_of(RouteState) {
  static constexpr std::string_view kWords[] = {"active",      "empty", "adding",     "removing",
                                                "unavailable", "held",  "maintenance"};
  static_assert(std::size(kWords) == static_cast<std::size_t>(RouteState::kUnknown));
  return kWords;
}

std::span<const std::string_view> words_of(Verdict) {
  static constexpr std::string_view kWords[] = {"serving", "maintenance", "degraded", "down"};
  static_assert(std::size(kWords) == static_cast<std::size_t>(Verdict::kUnknown));
  return kWords;
}

}  // namespace shoal::admin
