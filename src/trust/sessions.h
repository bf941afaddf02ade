// A session authenticates the queries between a proxy and one other process, in both directions. The other process is
// the caller, and opens the session with a hello (hello_verifier.h).
//
//   request    session id (8 bytes), counter (8), payload, MAC (16)
//   response   1, payload, MAC (16)
//              0                       if the receiver does not know the session
//
// The key depends on the token's secret and on a random number from each side, so a recorded message is worthless in
// any other session. Within a session, a request's counter is accepted once, and a response is bound to that counter.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <string>
#include <string_view>

#include "base/endpoint.h"
#include "base/time.h"
#include "trust/grant.h"
#include "wire/hmac.h"

namespace shoal::trust {

using SessionId = std::uint64_t;
using PeerId = std::uint64_t;

/// An Identity is what the handshake has established about the other side of a session.
struct Identity {
  Grant grant;
  std::uint64_t run = 0;  // Each start of a process draws this at random.
  std::string name{};
  Endpoint address{};
};

/// ReplayWindow accepts each counter once. Like that of IPsec, it tolerates requests that overtake each other.
class ReplayWindow {
 public:
  [[nodiscard]] bool accept(std::uint64_t counter);

 private:
  std::uint64_t highest_ = 0;
  std::uint64_t seen_ = 1;  // Bit n stands for the counter highest_ - n.
};

class Session {
 public:
  struct Request {
    std::uint64_t counter = 0;
    Bytes payload;
  };
  /// The receiver of a request sends this instead of a response if it does not know the session.
  static constexpr std::string_view kUnknown{"\0", 1};

  Session(SessionId id, const wire::Digest& token_secret, std::uint64_t nonce, bool is_caller, Identity other);

  /// Returns 0 if the request is too short.
  [[nodiscard]] static SessionId id_in(Bytes request) { return ByteReader(request).u64(); }
  [[nodiscard]] std::string seal_request(std::string_view query, Bytes payload);
  [[nodiscard]] std::uint64_t last_counter() const { return sent_; }
  /// Returns nullopt if the request is forged or replayed.
  [[nodiscard]] std::optional<Request> open_request(std::string_view query, Bytes sealed);
  [[nodiscard]] std::string seal_response(std::uint64_t counter, Bytes payload) const;
  [[nodiscard]] std::optional<Bytes> open_response(std::uint64_t counter, Bytes sealed) const;

  [[nodiscard]] SessionId id() const { return id_; }
  [[nodiscard]] const Identity& other() const { return other_; }

  PeerId peer = 0;  // This is 0 until the other side is in the Roster.
  // A guest is a command that is no member of the cluster. It never gets into the Roster.
  bool is_guest = false;
  bool has_ticket = false;  // True if the caller has shown that it was admitted before its token expired.
  Instant used_at{};

 private:
  [[nodiscard]] wire::Mac response_mac(bool by_caller, std::uint64_t counter, Bytes payload) const;

  SessionId id_;
  wire::Digest key_;
  bool is_caller_;
  Identity other_;
  std::uint64_t sent_ = 0;
  ReplayWindow window_;
};

/// Sessions owns all sessions. Those of a peer end when the Roster says so, and the others when they fall idle.
class Sessions {
 public:
  /// Returns null if the id is taken.
  Session* add(Instant now, Session session);
  [[nodiscard]] Session* find(SessionId id);
  void erase(SessionId id) { sessions_.erase(id); }
  void end_idle(Instant now);

 private:
  void end_oldest_loose(TokenId token);

  std::map<SessionId, Session> sessions_;
  // These sessions of each token had no peer when they were last checked. The oldest comes first.
  std::map<TokenId, std::deque<SessionId>> loose_;
  std::size_t loose_count_ = 0;
};

/// Returns the eight bytes of a number, for use in a MAC.
[[nodiscard]] std::array<std::uint8_t, 8> big_endian(std::uint64_t number);

}  // namespace shoal::trust
