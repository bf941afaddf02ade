// The search for one name: each of its full names, at each name server, for A and AAAA or for SRV.
//
// glibc asks these one after the other, so a silent server costs its timeout for every search domain. Here the order
// only says which answer counts; whatever is late does not hold up the other queries:
//
// - After each kStagger one more server is asked, and after the first, all full names are.
// - An address from any server counts at once. "No such name" ends the search only when the servers before that one
//   have failed or had their time: a public resolver may stand behind the one that knows the private names.
// - A full name counts when those before it do not exist or have failed.
// - With an IPv4 address that this host has a route to, AAAA is waited for only kStagger: some servers drop it.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include "base/endpoint.h"
#include "base/time.h"
#include "reactor/dns/name_server.h"
#include "reactor/dns/resolv_conf.h"

namespace shoal::reactor {

class NameSearch {
 public:
  static constexpr Duration kStagger = 250ms;
  /// The longest that a usable answer waits for one that may be better.
  static constexpr Duration kBetterAnswerWait = 5s;

  enum class Kind : std::uint8_t { kHost, kSrv, kSrvTarget };
  struct Servers {
    /// Sends a query to the server with this place in the order.
    virtual void ask(std::size_t server, const std::string& full_name, DnsType type, DnsReply& reply) = 0;

   protected:
    ~Servers() = default;
  };

  /// `conf` has to outlive this.
  explicit NameSearch(const ResolvConf& conf) : conf_(conf) {}
  /// Addresses and the names in /etc/hosts are answered without a query. The memory of the last search is reused.
  void begin(std::string_view name, Kind kind, Instant now);

  /// Asks what is due. True: it has ended, at `deadline` at the latest.
  bool advance(Instant now, Instant deadline, Servers& servers);

  // When it has ended.
  [[nodiscard]] DnsReply::Status status() const { return status_; }
  /// Those that this host has a route to come first; of them global IPv6 before IPv4 before other IPv6 (RFC 6724).
  [[nodiscard]] const DnsAddresses& addresses() const { return addresses_; }
  [[nodiscard]] const std::string& srv_packet() const { return srv_packet_; }

 private:
  /// What all servers together say to one query.
  struct CombinedReply {
    DnsReply::Status status = DnsReply::Status::kBadName;
    const DnsReply* found = nullptr;
    bool may_change = false;  // A server before the one that said no has yet to answer.
  };
  CombinedReply poll(std::size_t candidate, DnsType type, Duration age, bool is_over, Servers& servers);
  bool take_addresses(const CombinedReply& v4, const CombinedReply& v6, Instant now);

  const ResolvConf& conf_;
  bool is_srv_ = false;
  Instant began_{};
  Instant v4_found_at_ = kNever;
  std::vector<std::string> candidates_;
  std::vector<DnsReply> replies_;  // By candidate, type and server.
  DnsReply::Status status_ = DnsReply::Status::kOpen;
  DnsAddresses addresses_;
  std::string srv_packet_;
};

}  // namespace shoal::reactor
