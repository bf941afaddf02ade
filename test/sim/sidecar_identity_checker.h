// IdentityChecker checks that requests do not reach the wrong service when an address is reused.
//
// A server is *misdirected* if it is in rotation and the program that listens at its address is not a worker of its
// backend. This is tolerated only while the sidecar cannot know about it. The sidecar can know once it has learned of a
// new member at the address, or has seen the server fail HAProxy's health check.
#pragma once

#include <map>
#include <string>
#include <utility>

#include "sim/sidecar_world.h"

namespace shoal::test {

class IdentityChecker final : public WorldObserver {
 public:
  /// `stale` is the maximum age of a response from HAProxy by the time the sidecar reads it.
  explicit IdentityChecker(Duration stale) : stale_(stale) {}
  void on_told(World& world, std::size_t node) override;
  void on_process_end(World& world, std::size_t host, HaproxyProcess& process) override;
  void on_second(World& world) override;

 private:
  struct Watched {
    Instant down_since = kNever;  // HAProxy's health check has been failing since this time.
    // Identifies, by its start time, the sidecar process that saw the health check fail after the server's task had
    // ended. A restarted sidecar does not inherit that knowledge.
    Instant seen_down_by = kNever;
    // Since this time, the sidecar has been able to detect and correct the misdirected server.
    Instant known_since = kNever;
  };
  struct Heard {
    std::size_t start = Node::kNoStart;
    Instant since{};
    bool is_asked = false;
    Instant responded{};  // At this time the task last responded to the sidecar, proving that it still has its address.
  };
  [[nodiscard]] bool has_heard_of_a_member_at(const World& world, const ModelServer& server, const Endpoint& place);
  [[nodiscard]] bool can_act(World& world, std::size_t host);
  void judge(World& world, std::size_t host, const ModelPool& pool, const ModelServer& server, bool can_act);

  Duration stale_;
  std::map<std::size_t, Heard> heard_;  // Maps each node to the run of its task that the sidecar knows about.
  // Maps each host to the time until which the sidecar may be unable to change its HAProxy.
  std::map<std::size_t, Instant> hindered_until_;
  std::map<std::pair<std::size_t, std::string>, Watched> watched_;
};

}  // namespace shoal::test
