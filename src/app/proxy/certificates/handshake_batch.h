// Checks a batch of hosts by their handshakes. This blocks on files and sockets, so it is the work of a BackgroundJob.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "certificates/handshake/handshake_judge.h"
#include "config/config.h"

namespace shoal::app {

/// Appends the file's certificates to `roots`. Returns why the file cannot be used, or an empty string.
std::string add_roots_of(const std::string& path, std::string& roots);

struct HandshakeBatch {
  std::string roots_fault;  // This says why proxy.roots_file cannot be used, or is empty.
  // The outcomes belong to the first requests. The other requests did not fit into the batch's time.
  std::vector<certificates::HandshakeOutcome> outcomes;

  /// Reads the trusted roots, checks the hosts, and returns the result for unpack(). REQUIRES: proxy.https is set.
  [[nodiscard]] static std::string run(const config::Config& config,
                                       const std::vector<certificates::HandshakeRequest>& requests);
  [[nodiscard]] static HandshakeBatch unpack(std::string_view packed);
};

}  // namespace shoal::app
