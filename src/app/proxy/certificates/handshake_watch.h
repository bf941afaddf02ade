// HandshakeWatch makes a TLS handshake with the proxy's own HAProxy for each routed host, verifies the certificate
// chain as a client would, and keeps the verdicts.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <string>
#include <string_view>

#include "base/log.h"
#include "certificates/certificate.h"
#include "certificates/handshake/handshake_verdict.h"
#include "config/config.h"
#include "reactor/loop.h"

namespace shoal::app {

class HandshakeWatch {
 public:
  /// `on_verdicts` is called after verdicts have changed. All references must outlive this object.
  HandshakeWatch(reactor::Loop& loop, const config::Config& config, Log& log, std::function<void()> on_verdicts);
  ~HandshakeWatch();
  HandshakeWatch(const HandshakeWatch&) = delete;
  HandshakeWatch& operator=(const HandshakeWatch&) = delete;

  /// Sets the hosts (names, IP addresses, and wildcards such as *.example.com), each with the certificate that HAProxy
  /// should serve for it. Call this on every change. A host that is new, or whose certificate has changed, loses its
  /// verdict and is checked at once. The pointers need to be valid only during the call.
  void set_hosts(const std::map<std::string, const certificates::Bundle*>& hosts);
  /// Checks all hosts again, and calls `done` when that has finished, or after 1.5 s at most. `done` is never called
  /// from within this call. Calls that follow each other closely share one round of checks.
  void refresh(std::function<void()> done);
  /// Returns null until the host has been checked.
  [[nodiscard]] const certificates::HandshakeVerdict* verdict(std::string_view host) const;
  /// Returns why proxy.roots_file cannot be used, or an empty string.
  [[nodiscard]] const std::string& roots_fault() const;
  void close();

 private:
  struct Impl;
  std::unique_ptr<Impl> impl_;
};

}  // namespace shoal::app
