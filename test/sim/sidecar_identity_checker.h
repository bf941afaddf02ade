// No request reaches another service. A server is misdirected while it is in rotation, something answers at its
// endpoint, and no worker of its backend is there. That may be so only while the sidecar cannot know it: it has neither
// heard of the member that is there now, nor been shown the server down by HAProxy's check.
#pragma once

#include <map>
#include <string>
#include <utility>

#include "sim/sidecar_world.h"

namespace shoal::test {

class IdentityChecker final : public WorldObserver {
 public:
  /// `stale`: how old an answer of HAProxy may be when the sidecar reads it.
  explicit IdentityChecker(Duration stale) : stale_(stale) {}
  void on_told(World& world, std::size_t node) override;
  void on_process_end(World& world, std::size_t host, HaproxyProcess& process) override;
  void on_second(World& world) override;

 private:
  struct Watched {
    Instant down_since = kNever;    // By its check.
    Instant seen_down_by = kNever;  // The start of the sidecar that has been shown that, while its task was gone.
    Instant known_since = kNever;   // It is misdirected, and a sidecar that can act has had reason to know.
  };
  struct Heard {
    std::size_t start = Node::kNoStart;
    Instant since{};
    bool is_asked = false;
    Instant responded{};  // When it last confirmed its endpoint.
  };
  [[nodiscard]] bool has_heard_of_a_member_at(const World& world, const ModelServer& server, const Endpoint& place);
  [[nodiscard]] bool can_act(World& world, std::size_t host);
  void judge(World& world, std::size_t host, const ModelPool& pool, const ModelServer& server, bool can_act);

  Duration stale_;
  std::map<std::size_t, Heard> heard_;             // By node: the start that the sidecar knows.
  std::map<std::size_t, Instant> hindered_until_;  // By host.
  std::map<std::pair<std::size_t, std::string>, Watched> watched_;
};

}  // namespace shoal::test
