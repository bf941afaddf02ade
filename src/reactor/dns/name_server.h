// NameServer queries one DNS server from the event loop, using c-ares. c-ares builds and validates the packets, resends
// unanswered queries, and switches to TCP for long answers.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "base/containers.h"
#include "base/endpoint.h"
#include "base/time.h"
#include "reactor/dns/resolv_conf.h"
#include "reactor/loop.h"

struct ares_channeldata;

namespace shoal::reactor {

enum class DnsType : std::uint8_t { kA = 1, kAaaa = 28, kSrv = 33 };

/// Holds a server's reply to one query.
struct DnsReply {
  /// kOpen means that the reply is still pending. The order of the errors matters: if the queries for one name fail in
  /// different ways, the error with the highest value is reported.
  enum class Status : std::uint8_t {
    kOpen,
    kFound,
    kBadName,
    kNoSuchName,
    kNoRecord,  // The name exists, but has no record of the requested type.
    kTimedOut,
    kUnreachable,
    kFailed,
    kRefused,
  };
  Status status = Status::kOpen;
  int asked = 0;       // This is the number of times that the query was passed to NameServer::ask().
  std::string packet;  // The raw DNS response is valid only if the status is kFound.
};

struct SrvTarget {
  FixedString<255> host;
  std::uint16_t port = 0;
  bool is_preferred = false;  // This is true if the record has the best (numerically lowest) SRV priority.
};

using DnsAddresses = InlineVector<IpAddress, 128>;

/// Appends the addresses in an A or AAAA response to `out`. Returns false if the response has none.
bool add_addresses_in(const std::string& packet, DnsType type, DnsAddresses& out);
/// Fills `out` with the best targets of an SRV response, sorted by priority and then weight. `most` limits their
/// number.
void srv_targets_in(const std::string& packet, std::size_t most, std::vector<SrvTarget>& out);
/// Appends the name's addresses from /etc/hosts to `out`. "localhost" resolves even without an entry (RFC 6761).
void add_addresses_in_hosts_file(std::string_view name, DnsAddresses& out);

class NameServer {
 public:
  /// The NameServer fires the timer `wake` whenever a DnsReply may have changed.
  NameServer(Loop& loop, Timer& wake);
  ~NameServer();
  NameServer(const NameServer&) = delete;
  NameServer& operator=(const NameServer&) = delete;

  /// `address` is one of conf.servers. REQUIRES: !is_open().
  void open(const ResolvConf& conf, const std::string& address, std::uint16_t port);
  /// Cancels pending queries. This writes an error status to their DnsReply objects, which must still exist.
  void close();
  [[nodiscard]] bool is_open() const { return is_open_; }

  /// Sends a query. `reply` must stay valid until close(), and may already be filled in when this call returns.
  void ask(const std::string& full_name, DnsType type, DnsReply& reply);
  /// Resends queries that have timed out. Call this a few times per second.
  void resend();

 private:
  struct Socket;
  void watch_socket(int fd, bool read, bool write);

  Loop& loop_;
  Timer& wake_;
  bool is_open_ = false;
  // The channel takes 74 kB with c-ares 1.18. It is null while closed, or if it could not be created.
  ares_channeldata* channel_ = nullptr;
  std::vector<std::unique_ptr<Socket>> sockets_;
};

}  // namespace shoal::reactor
