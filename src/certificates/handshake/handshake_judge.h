// HandshakeJudge checks a batch of hosts, one after the other. It shakes hands with HAProxy over a connection that the
// caller provides, and judges the certificates that it receives.
//
// If the handshake is impossible for a reason that need not affect real clients, the judge examines the certificates
// that HAProxy should serve instead.
#pragma once

#include <cstdint>
#include <limits>
#include <memory>
#include <string>
#include <string_view>

#include "base/bytes.h"
#include "base/packed.h"
#include "certificates/handshake/handshake_verdict.h"

namespace shoal::certificates {

/// A blocking connection to HAProxy's HTTPS port, with a deadline.
class HandshakeLink {
 public:
  virtual ~HandshakeLink() = default;
  /// Replaces the previous connection with a new one. Returns false on failure.
  [[nodiscard]] virtual bool connect() = 0;
  virtual void send(Bytes bytes) = 0;
  /// Returns 0 if the connection has ended or its deadline has passed.
  [[nodiscard]] virtual std::size_t receive(MutableBytes to) = 0;
  [[nodiscard]] virtual bool has_timed_out() const = 0;
};

struct HandshakeRequest {
  std::string host;
  std::string chain;  // HAProxy should serve these certificates, which are a list of DER.
  // This avoids a handshake that is known to fail, since HAProxy would log each attempt.
  bool skips_handshake = false;
};

struct HandshakeOutcome {
  /// Says for which hosts a handshake is impossible although real clients may succeed.
  enum class Obstacle : std::uint8_t { kNone, kThisHost, kAllHosts };

  HandshakeVerdict verdict;
  Obstacle obstacle = Obstacle::kNone;
  bool may_be_transient = false;  // This is true for a fault that a start or reload of HAProxy could explain.
  // At this Unix time, a certificate expires or becomes valid.
  std::int64_t changes_at_ms = std::numeric_limits<std::int64_t>::max();

  void pack(Packer& out) const;
  [[nodiscard]] static HandshakeOutcome unpack(Unpacker& in);
};

class HandshakeJudge {
 public:
  struct Options {
    std::string roots;              // These trusted certificates are a list of DER.
    bool judges_trust = true;       // If this is false, a chain need not lead to one of the roots.
    bool has_custom_lines = false;  // The user's lines in haproxy.cfg may turn away connections from this machine.
    void (*fill_random)(MutableBytes) = nullptr;
  };

  /// `link` must outlive this object.
  HandshakeJudge(Options options, HandshakeLink& link);
  ~HandshakeJudge();

  [[nodiscard]] HandshakeOutcome check(const HandshakeRequest& request, std::int64_t now_ms);
  /// Returns true if the port is down. Further checks then take no time, and have the same outcome.
  [[nodiscard]] bool has_met_outage() const;

 private:
  struct Impl;
  std::unique_ptr<Impl> impl_;
};

/// Returns the certificates in a file as a list of DER, which is empty if it has none. The file is PEM or DER.
[[nodiscard]] std::string certificates_in(std::string_view file);

}  // namespace shoal::certificates
