// What the announcer wants done, and what it has to tell.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string_view>
#include <variant>

#include "announce/member.h"
#include "announce/message_outbox.h"
#include "announce/messages.h"
#include "base/endpoint.h"
#include "base/time.h"

namespace shoal::announce {

/// Send this query and give the first answer back as `on_response` with the same token.
struct SendQuery {
  std::uint64_t token = 0;
  NodeName sidecar;
  Endpoint to;             // The sidecar's gossip address.
  std::string_view query;  // kAnnounceQuery or kDepartQuery.
  Bytes payload;           // In the outbox's arena.
  Duration timeout{};      // The query's Timeout field.
  Route route = Route::kDirectUdp;
};
/// The answer to a solicit.
struct AnswerSolicit {
  std::uint64_t query_ref = 0;
  Bytes payload;  // In the outbox's arena.
};

/// This sidecar has put what we said last into force. Told once for each statement and life of the sidecar.
struct Accepted {
  NodeName sidecar;
  ServerName server;  // Empty from a Go sidecar.
  std::uint32_t proxies_up = 0;
  std::uint32_t proxies_total = 0;
};
/// Told when the reason is not the one told before.
struct Refused {
  NodeName sidecar;
  Reason reason = Reason::kNone;
  ReasonText text;
  Duration next_try_in{};
  bool by_operator = false;
};
/// Heard and wanted, and not in rotation yet for this reason; nobody has to mend anything. Told once for each reason.
struct Pending {
  NodeName sidecar;
  ReasonText text;
};
/// Out of rotation in every HAProxy of this sidecar; `in_flight` requests are still served.
struct Departed {
  NodeName sidecar;
  std::uint32_t in_flight = 0;
};
struct Drained {
  NodeName sidecar;
};
/// This sidecar no longer counts for the drain although it never said `drained`.
struct NotDrained {
  enum class Why : std::uint8_t {
    kNeverAnswers,  // A Go sidecar or a stock agent: three tries.
    kFailed,        // Confirmed dead.
    kLeft,          // It said goodbye itself.
  };
  NodeName sidecar;
  Why why = Why::kFailed;
};
/// Told once: no sidecar is left to wait for; or, not `confirmed`, one that is here cannot say `drained` and has to be
/// told by the leave. Its HAProxy may have requests for us until then, and nobody says when they have ended.
struct AllDrained {
  bool confirmed = true;
};
/// This sidecar takes lifelines (lifelines.h). Told with each of its answers.
struct LifelineOffered {
  NodeName sidecar;
  Endpoint at;
};
/// Ready, and no sidecar is known to be here: nobody will send requests. Told once each time that it becomes so.
struct NoSidecar {};
/// This sidecar is a member, and yet neither datagrams nor a TCP connection brought an answer. Told once until it
/// answers.
struct NoAnswer {
  NodeName sidecar;
  Endpoint to;
};
/// The table is full of sidecars that are here; this one is not talked to.
struct SidecarTableFull {
  NodeName sidecar;
};

using AnnouncerEffect = std::variant<SendQuery, AnswerSolicit, Accepted, Refused, Pending, Departed, Drained,
                                     NotDrained, AllDrained, LifelineOffered, NoSidecar, NoAnswer, SidecarTableFull>;

class AnnouncerOutbox final : public MessageOutbox<AnnouncerEffect> {
 public:
  /// A call makes for each sidecar at most one query and two events, and besides at most one answer and two events.
  static constexpr std::size_t effects_max(std::size_t sidecars_max) { return 3 * sidecars_max + 3; }
  explicit AnnouncerOutbox(std::size_t sidecars_max) : MessageOutbox(sidecars_max + 1, effects_max(sidecars_max)) {}
};

}  // namespace shoal::announce
