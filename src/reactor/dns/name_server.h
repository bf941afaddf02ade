// One name server, asked through c-ares on the loop. c-ares builds and checks the packets, sends a query again while it
// is unanswered, and changes to TCP for a long answer.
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

/// What a server says to one query.
struct DnsReply {
  /// Of several reasons why a search has found nothing, the last one here is told.
  enum class Status : std::uint8_t {
    kOpen,
    kFound,
    kBadName,
    kNoSuchName,
    kNoRecord,  // The name exists.
    kTimedOut,
    kUnreachable,
    kFailed,
    kRefused,
  };
  Status status = Status::kOpen;
  int asked = 0;       // Times.
  std::string packet;  // With kFound.
};

struct SrvTarget {
  FixedString<255> host;
  std::uint16_t port = 0;
  bool is_preferred = false;  // It has the lowest priority.
};

using DnsAddresses = InlineVector<IpAddress, 128>;  // Of both families.

/// Adds the addresses in an answer to kA or kAaaa. False if it has none.
bool add_addresses_in(const std::string& packet, DnsType type, DnsAddresses& out);
/// The best `most` targets in an answer to kSrv: by priority, then by weight.
void srv_targets_in(const std::string& packet, std::size_t most, std::vector<SrvTarget>& out);
/// What /etc/hosts has for the name, or RFC 6761 for localhost.
void add_addresses_in_hosts_file(std::string_view name, DnsAddresses& out);

class NameServer {
 public:
  /// `wake` is made to fire when a reply may have changed.
  NameServer(Loop& loop, Timer& wake);
  ~NameServer();
  NameServer(const NameServer&) = delete;
  NameServer& operator=(const NameServer&) = delete;

  /// `address`: one of conf.servers. REQUIRES: not open.
  void open(const ResolvConf& conf, const std::string& address, std::uint16_t port);
  /// Writes to the replies that are still open.
  void close();
  [[nodiscard]] bool is_open() const { return is_open_; }

  /// `reply` has to last until `close`. It may be complete when the call returns.
  void ask(const std::string& full_name, DnsType type, DnsReply& reply);
  /// Sends again what is due. To be called a few times a second.
  void resend();

 private:
  struct Socket;
  void watch_socket(int fd, bool read, bool write);

  Loop& loop_;
  Timer& wake_;
  bool is_open_ = false;
  ares_channeldata* channel_ = nullptr;  // 74 kB with c-ares 1.18. Null: it could not be made.
  std::vector<std::unique_ptr<Socket>> sockets_;
};

}  // namespace shoal::reactor
