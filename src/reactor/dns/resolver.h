// Names to addresses, on the loop, without a thread: A and AAAA (/etc/hosts honoured), and SRV with its targets
// resolved. NameSearch says how the name servers are asked. When resolv.conf changes (a laptop's new network, a
// container's DNS that came late), open questions and all later ones are asked as the new file says.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <string_view>

#include "base/containers.h"
#include "base/endpoint.h"
#include "base/result.h"
#include "reactor/loop.h"

namespace shoal::reactor {

/// What became of one question.
struct Resolved {
  static constexpr std::size_t kEndpointsMax = 64;
  static constexpr std::string_view kNoAnswer = "no DNS server answered in time";
  std::uint64_t token = 0;
  /// Best first (addresses of one host as RFC 6724 orders them; SRV targets by priority, then weight), without doubles;
  /// more than the limit are left out.
  /// Empty exactly when `error` is not.
  InlineVector<Endpoint, kEndpointsMax> endpoints;
  /// So many of them, the first, are to be tried before the others: an SRV record's lowest priority. All of a host.
  std::size_t preferred = 0;
  /// In words, with the name: "seed.example: no such name".
  FixedString<384> error;
  /// DNS has said that there is no address, as opposed to saying nothing or failing.
  bool is_absent = false;
};

class Resolver {
 public:
  struct Options {
    std::string resolv_conf = "/etc/resolv.conf";
    std::uint16_t port = 53;  // Of the servers there, which have none.
    std::size_t questions_max = 32;
    std::size_t srv_targets_max = 16;  // Further targets of one SRV answer are left out.
  };
  using Handler = std::function<void(const Resolved& answer)>;

  Resolver(Loop& loop, Handler handler);
  Resolver(Loop& loop, Handler handler, const Options& options);
  ~Resolver();
  Resolver(const Resolver&) = delete;
  Resolver& operator=(const Resolver&) = delete;

  /// Addresses of a host, each with `port`. A literal address is answered without DNS.
  /// False when too many questions are open. The answer never comes inside the call, and always by the deadline or
  /// within the `timeout` times `attempts` of resolv.conf. A question that is open already is answered once.
  [[nodiscard]] bool resolve_host(std::uint64_t token, std::string_view host, std::uint16_t port,
                                  Instant deadline = kNever);
  /// Where an SRV record points: its targets' addresses with their ports.
  [[nodiscard]] bool resolve_srv(std::uint64_t token, std::string_view name, Instant deadline = kNever);

  /// Questions that are open.
  [[nodiscard]] std::size_t in_use() const;

  struct Impl;

 private:
  std::unique_ptr<Impl> impl_;
};

}  // namespace shoal::reactor
