// Whether a server whose task is said to be gone may leave rotation: what its place answers, weighed against how
// much of its pool would stay. Pure.
//
// A sidecar that is starved, has a wrong key or is cut off sees its members fail one by one while their workers serve.
// So before a server leaves because its member failed, because no task claims it, or because it is announced unready,
// the sidecar connects to its place:
//
//   refused                 nobody listens there: it leaves at once, whatever the floor says
//   timed out               it leaves if enough of the pool stays in rotation, else after 5 minutes of time-outs
//   connected               it leaves if enough of the pool stays that answers too, else never
//
// Enough is `haproxy.removal_floor` of the pool, and never less than one server. The pool is what is wanted in
// rotation, and what has left or is held for these reasons without having been refused, so that it does not shrink
// while its members fail one after the other. Who departed or left is not asked about.
// A server whose endpoint has lapsed is not held (identity.h).
#pragma once

#include <cstddef>
#include <cstdint>

#include "base/time.h"
#include "sidecar/tasks/registry.h"

namespace shoal::sidecar {

inline constexpr Duration kAskAgainHeld = 5s;
inline constexpr Duration kAskAgainOut = 10s;       // While it is in maintenance: one that answers is not deleted.
inline constexpr Duration kSilentMost = 5min;       // Of time-outs, until a server leaves below the floor.
inline constexpr Duration kAnswerIsFreshFor = 15s;  // What was seen before says nothing of now.

inline constexpr std::uint32_t kSilencesForLapse = 3;  // Time-outs in a row that are more than lost packets.

/// A server that stops deletes its key first and exits soon after. Until that is seen it counts as missing, and the
/// next one that stops may be held for it. So for this long it is probed at `quick_probe_interval`.
inline constexpr Duration kKeyOwnerStopsWithin = 60s;
/// For one of so many servers; at most `usual`.
[[nodiscard]] Duration quick_probe_interval(std::size_t servers, Duration usual);

/// What has to be asked before a server leaves rotation.
enum class Ask : std::uint8_t {
  kNothing,
  kPlace,  // It leaves only if its place refuses.
  kFloor,  // The place, and then the floor.
};

/// What the place of a server that is asked to leave has answered since it is.
struct PlaceAnswer {
  std::uint64_t connect = 0;  // The one that will tell; 0 = none.
  bool answered = false;      // `result` and `at` hold something.
  ConnectResult result = ConnectResult::kConnected;
  Instant at;                     // Of the last result.
  Instant silent_since = kNever;  // The first of the time-outs without another result between them.
  std::uint32_t silences = 0;     // How many those are.

  void take(Instant now, ConnectResult said);
  [[nodiscard]] bool is_fresh(Instant now) const { return answered && now - at <= kAnswerIsFreshFor; }
  [[nodiscard]] bool connected() const { return answered && result == ConnectResult::kConnected; }
  [[nodiscard]] bool refused() const { return answered && result == ConnectResult::kRefused; }
};

/// One pool of one HAProxy, shoal's own servers alone.
struct PoolShare {
  std::uint32_t whole = 0;      // What the floor is a share of.
  std::uint32_t staying = 0;    // In rotation, HAProxy's own check included, and not on its way out.
  std::uint32_t answering = 0;  // Of these, those that nobody calls gone, and those whose place has connected.
  std::uint32_t alive = 0;      // Of these, those that nobody calls gone.
};

/// 1 for an empty pool too: the last one leaves only after kSilentMost.
[[nodiscard]] std::uint32_t least_staying(std::uint32_t whole, std::uint32_t floor_percent);

enum class Ruling : std::uint8_t {
  kWait,     // No answer of its place yet.
  kHold,     // Stays in rotation; asked again every kAskAgainHeld.
  kLeaves,   // Refused, or the floor has room.
  kGivenUp,  // Leaves although the floor has no room: silent for too long.
};

/// `others` is the pool without this server.
[[nodiscard]] Ruling rule(Instant now, Ask ask, const PlaceAnswer& answer, const PoolShare& others,
                          std::uint32_t least);

}  // namespace shoal::sidecar
