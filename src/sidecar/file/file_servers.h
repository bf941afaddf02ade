// What is to stand in HAProxy's configuration file next: from what the core says of each server and what stands there
// now. Sans I/O.
//
//   said: serves, or is about to                   in the file
//   said: as it was                                stays if it stands there
//   said: no                                       goes
//   not said, and not everybody had his say yet    stays
//   not said, and HAProxy has been looked at       goes
//   its task is gone, and no HAProxy to be asked   its endpoint is probed, and floor.h decides
//
// For the last line this does what RemovalFloor does for a HAProxy's table. One that is silent kSilencesForLapse times
// goes whatever the floor says: no check of HAProxy's shows that only the sidecar is cut off, and another service may
// get the address (identity.h).
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "haproxy/config/config_template.h"
#include "sidecar/core.h"
#include "sidecar/policy/floor.h"
#include "sidecar/tasks/connects.h"

namespace shoal::sidecar {

class FileServers {
 public:
  /// `standing`: the servers of the present file.
  [[nodiscard]] std::vector<haproxy::FileServer> select(Instant now, const Core& core,
                                                        const std::vector<haproxy::FileServer>& standing);

  /// Those that the floor has begun to hold since the last call.
  [[nodiscard]] std::vector<haproxy::FileServer> take_newly_held() { return std::exchange(newly_held_, {}); }

  /// Appends at most `room` probes that are due. Each is to be answered.
  void take_probes(Instant now, std::size_t room, std::vector<Connect>& out);
  /// True: `select` may give something else now.
  [[nodiscard]] bool on_probe_result(Instant now, std::uint64_t id, ConnectResult result);
  /// When the next probe is due.
  [[nodiscard]] Instant next_deadline() const { return probes_.empty() ? kNever : probes_.begin()->first; }

 private:
  using Name = std::pair<std::string, std::string>;  // Backend and server.
  /// A server whose task is said to be gone.
  struct Gone {
    haproxy::FileServer line;
    Ask ask = Ask::kFloor;
    Instant since{};
    PlaceAnswer answer{};
    bool is_standing = false;
    bool is_probed = false;  // A probe is in `probes_` or `open_`.
    bool is_held = false;
    std::uint64_t id = 0;  // Tells this absence from an earlier one.
  };
  struct Probe {
    Name name;
    std::uint64_t of = 0;  // Gone::id
  };

  Gone& note(Instant now, const haproxy::FileServer& line);
  void apply_floor(Instant now, std::uint32_t floor_percent, std::vector<haproxy::FileServer>& out);
  [[nodiscard]] Gone* find(const Probe& probe);

  std::map<Name, Gone> gone_;
  std::multimap<Instant, Probe> probes_;
  std::map<std::uint64_t, Probe> open_;
  std::vector<haproxy::FileServer> newly_held_;
  std::uint64_t last_id_ = 0;
};

}  // namespace shoal::sidecar
