// NameSearch resolves one DNS name to A and AAAA records, or to SRV records. It tries each candidate (the name alone,
// and with each search domain appended) at each name server.
//
// glibc sends these queries one after another, so an unresponsive server costs a full timeout per search domain. We
// overlap the queries, and use the order of servers and candidates to choose between answers:
//
// - We start with the first server and add another every kStagger. After the first kStagger, we query all
//   candidates in parallel.
// - A positive answer from any server settles a candidate. After "no such name", we still wait for the servers that
//   resolv.conf lists earlier, because a public resolver may be listed after the one that knows private names.
// - A candidate's answer is used only after all earlier candidates have failed or turned out not to exist.
// - Once we have a routable IPv4 address, we wait at most kStagger for AAAA, because some servers drop AAAA queries.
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
  /// An unresponsive server delays the search by this long. That must be well below the 2 s in which shoal has to
  /// resolve and connect to an etcd host. A much shorter time would send needless queries while a healthy server is
  /// still answering.
  static constexpr Duration kStagger = 250ms;
  /// After one server's negative answer, we wait for the servers listed before it at most this long, counted from the
  /// start of the search. The value equals resolv.conf's default timeout.
  static constexpr Duration kBetterAnswerWait = 5s;

  enum class Kind : std::uint8_t { kHost, kSrv, kSrvTarget };
  struct Servers {
    /// Sends a query to the name server with index `server`.
    virtual void ask(std::size_t server, const std::string& full_name, DnsType type, DnsReply& reply) = 0;

   protected:
    ~Servers() = default;
  };

  /// `conf` must outlive this object.
  explicit NameSearch(const ResolvConf& conf) : conf_(conf) {}
  /// Starts a search, reusing the previous search's buffers. IP literals and names in /etc/hosts need no query.
  void begin(std::string_view name, Kind kind, Instant now);

  /// Sends any queries that are due. Returns true once the search has finished, which is at `deadline` at the latest.
  bool advance(Instant now, Instant deadline, Servers& servers);

  // The results below are valid once advance() has returned true.
  [[nodiscard]] DnsReply::Status status() const { return status_; }
  /// Returns the addresses. Those from DNS are in order of preference (RFC 6724): global IPv6, IPv4, other IPv6, and
  /// finally addresses to which this host has no route.
  [[nodiscard]] const DnsAddresses& addresses() const { return addresses_; }
  [[nodiscard]] const std::string& srv_packet() const { return srv_packet_; }

 private:
  /// Summarises the replies of all servers to one query.
  struct CombinedReply {
    DnsReply::Status status = DnsReply::Status::kBadName;
    const DnsReply* found = nullptr;
    bool may_change = false;  // This is true if the answer is negative but an earlier server has yet to reply.
  };
  CombinedReply poll(std::size_t candidate, DnsType type, Duration age, bool is_over, Servers& servers);
  bool take_addresses(const CombinedReply& v4, const CombinedReply& v6, Instant now);

  const ResolvConf& conf_;
  bool is_srv_ = false;
  Instant began_{};
  Instant v4_found_at_ = kNever;
  std::vector<std::string> candidates_;
  std::vector<DnsReply> replies_;  // This is a flattened array, indexed by [candidate][record type][server].
  DnsReply::Status status_ = DnsReply::Status::kOpen;
  DnsAddresses addresses_;
  std::string srv_packet_;
};

}  // namespace shoal::reactor
