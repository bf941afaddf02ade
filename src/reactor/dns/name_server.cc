#include "reactor/dns/name_server.h"

#define CARES_NO_DEPRECATED  // We use deprecated functions, because c-ares 1.18 lacks their replacements.
#include <ares.h>
#include <arpa/nameser.h>
#include <net/if.h>
#include <netinet/in.h>

#include <algorithm>
#include <array>
#include <cstring>
#include <utility>

#include "base/bytes.h"
#include "base/containers.h"
#include "base/joined.h"
#include "reactor/fields.h"
#include "reactor/fs/stall_guard.h"
#include "reactor/handle.h"
#include "reactor/socket_address.h"

namespace shoal::reactor {
namespace {

constexpr int kResendFirstMs = 1000;  // The interval doubles after each resend.
constexpr int kSendsMax = 6;          // Six tries keep a query open beyond 30 s, resolv.conf's longest timeout.
constexpr int kAddressesInAnswerMax = 64;

/// Creates a c-ares channel that ignores resolv.conf. Returns null if memory runs out.
ares_channel make_channel(ares_options settings, int given) {
  char nothing[] = "/dev/null";
  settings.resolvconf_path = nothing;
  ares_channel channel = nullptr;
  return ::ares_init_options(&channel, &settings, given | ARES_OPT_RESOLVCONF) == ARES_SUCCESS ? channel : nullptr;
}

DnsReply::Status status_of_reply(int code, const unsigned char* packet, int size) {
  using Status = DnsReply::Status;
  // If neither the AA (authoritative) nor the RA (recursion available) flag is set, an empty answer is only a referral
  // to other servers, and does not prove that the record is missing.
  const bool is_referral = size >= NS_HFIXEDSZ && (packet[2] & 0x04) == 0 && (packet[3] & 0x80) == 0;
  switch (code) {
    case ARES_SUCCESS: return Status::kFound;
    case ARES_ENOTFOUND: return Status::kNoSuchName;
    case ARES_ENODATA: return is_referral ? Status::kRefused : Status::kNoRecord;
    case ARES_ETIMEOUT: return Status::kTimedOut;
    case ARES_ECONNREFUSED: return Status::kUnreachable;
    case ARES_EREFUSED: return Status::kRefused;
    case ARES_EBADNAME: return Status::kBadName;
    default: return Status::kFailed;
  }
}

void add_address(DnsAddresses& out, const void* raw, std::size_t size) {
  const auto addr = IpAddress::from_raw({static_cast<const std::uint8_t*>(raw), size});
  if (addr && !out.full()) out.push_back(*addr);
}

/// `address` may end with `%` and an interface, by name or number.
bool set_server(ares_channel channel, const std::string& address) {
  const std::size_t percent = address.find('%');
  if (percent == std::string::npos) return ::ares_set_servers_ports_csv(channel, address.c_str()) == ARES_SUCCESS;
  const char* const scope = address.c_str() + percent + 1;
  unsigned index = ::if_nametoindex(scope);
  if (index == 0 && !read_number(std::string_view(scope), index)) return false;
  char interface[IF_NAMESIZE] = {};
  if (::if_indextoname(index, interface) == nullptr) return false;
  const std::string_view bare = std::string_view(address).substr(0, percent);
#if ARES_VERSION >= 0x011a00
  const auto text = joined("[", bare, "]%", interface, std::string_view("\0", 1));
#else
  // c-ares before 1.26 cannot parse `%interface`, so bind to the interface instead. Before Linux 5.7 this needs
  // privileges.
  ::ares_set_local_dev(channel, interface);
  const auto text = joined(bare, std::string_view("\0", 1));
#endif
  return ::ares_set_servers_ports_csv(channel, text.view().data()) == ARES_SUCCESS;
}

}  // namespace

bool add_addresses_in(const std::string& packet, DnsType type, DnsAddresses& out) {
  const int size = static_cast<int>(packet.size());
  int count = kAddressesInAnswerMax;
  if (type == DnsType::kA) {
    ares_addrttl found[kAddressesInAnswerMax];
    if (::ares_parse_a_reply(as_bytes(packet).data(), size, nullptr, found, &count) != ARES_SUCCESS) count = 0;
    for (int i = 0; i < count; ++i) add_address(out, &found[i].ipaddr, sizeof found[i].ipaddr);
  } else {
    ares_addr6ttl found[kAddressesInAnswerMax];
    if (::ares_parse_aaaa_reply(as_bytes(packet).data(), size, nullptr, found, &count) != ARES_SUCCESS) count = 0;
    for (int i = 0; i < count; ++i) add_address(out, &found[i].ip6addr, sizeof found[i].ip6addr);
  }
  return count > 0;
}

void srv_targets_in(const std::string& packet, std::size_t most, std::vector<SrvTarget>& out) {
  out.clear();
  ares_srv_reply* records = nullptr;
  if (::ares_parse_srv_reply(as_bytes(packet).data(), static_cast<int>(packet.size()), &records) != ARES_SUCCESS) {
    return;
  }
  const auto before = [](const ares_srv_reply* a, const ares_srv_reply* b) {
    return a->priority != b->priority ? a->priority < b->priority : a->weight > b->weight;
  };
  InlineVector<const ares_srv_reply*, 64> sorted;
  for (const ares_srv_reply* r = records; r != nullptr && !sorted.full(); r = r->next) {
    // The target "." means that the service is not available (RFC 2782).
    if (r->host[0] == '\0' || std::strcmp(r->host, ".") == 0) continue;
    sorted.push_back(r);
    for (std::size_t i = sorted.size() - 1; i > 0 && before(sorted[i], sorted[i - 1]); --i) {
      std::swap(sorted[i], sorted[i - 1]);
    }
  }
  out.resize(std::min(sorted.size(), most));
  for (std::size_t i = 0; i < out.size(); ++i) {
    out[i].host.assign_cut(sorted[i]->host);
    out[i].port = sorted[i]->port;
    out[i].is_preferred = sorted[i]->priority == sorted[0]->priority;
  }
  ::ares_free_data(records);
}

namespace {

DnsAddresses with_those_in_hosts_file(std::string_view name, DnsAddresses out) {
  std::array<char, 256> terminated{};
  name.copy(terminated.data(), terminated.size() - 1);
  char file_alone[] = "f";
  ares_options settings{};
  settings.lookups = file_alone;
  if (ares_channel channel = make_channel(settings, ARES_OPT_LOOKUPS); channel != nullptr) {
    const auto take = [](void* found, int, int, ares_addrinfo* result) {
      if (result == nullptr) return;
      for (const ares_addrinfo_node* node = result->nodes; node != nullptr; node = node->ai_next) {
        sockaddr_storage storage{};
        std::memcpy(&storage, node->ai_addr, std::min<std::size_t>(node->ai_addrlen, sizeof storage));
        DnsAddresses& addresses = *static_cast<DnsAddresses*>(found);
        if (!addresses.full()) addresses.push_back(from_socket_address(storage).addr);
      }
      ::ares_freeaddrinfo(result);
    };
    const ares_addrinfo_hints both_families{};
    ::ares_getaddrinfo(channel, terminated.data(), nullptr, &both_families, take, &out);
    ::ares_destroy(channel);
  }
  return out;
}

}  // namespace

void add_addresses_in_hosts_file(std::string_view name, DnsAddresses& out) {
  if (name.ends_with('.')) name.remove_suffix(1);
  out = guarded_value("/etc/hosts", out, [&] { return with_those_in_hosts_file(name, out); });
  if (out.empty() && name == "localhost") {  // c-ares 1.18 does not resolve localhost if /etc/hosts is missing.
    out.push_back(IpAddress::v4(127, 0, 0, 1));
    add_address(out, &in6addr_loopback, sizeof in6addr_loopback);
  }
}

struct NameServer::Socket {
  explicit Socket(NameServer& owner) : server(owner), watch(owner.loop_, &on_ready, this) {}
  static void on_ready(void* self, Watch::Ready ready) {
    NameServer& server = static_cast<Socket*>(self)->server;
    const int fd = static_cast<Socket*>(self)->watch.fd();
    ::ares_process_fd(server.channel_, ready.read ? fd : ARES_SOCKET_BAD, ready.write ? fd : ARES_SOCKET_BAD);
    server.wake_.at(server.loop_.now());
  }
  NameServer& server;
  Watch watch;
};

NameServer::NameServer(Loop& loop, Timer& wake) : loop_(loop), wake_(wake) {}

void NameServer::open(const ResolvConf& conf, const std::string& address, std::uint16_t port) {
  is_open_ = true;
  ares_options settings{};
  settings.flags = ARES_FLAG_NOCHECKRESP | (conf.use_tcp ? ARES_FLAG_USEVC : 0) | (conf.use_edns ? ARES_FLAG_EDNS : 0);
  // Use the full timeout over TCP, which needs no resends. c-ares 1.18 abandons a TCP query at its first timeout.
  settings.timeout = conf.use_tcp ? static_cast<int>(to_ms(conf.timeout)) : kResendFirstMs;
  settings.tries = kSendsMax;
  settings.udp_port = settings.tcp_port = port;
  settings.sock_state_cb_data = this;
  settings.sock_state_cb = [](void* self, ares_socket_t fd, int read, int write) {
    static_cast<NameServer*>(self)->watch_socket(fd, read != 0, write != 0);
  };
  int given = ARES_OPT_FLAGS | ARES_OPT_TIMEOUTMS | ARES_OPT_TRIES | ARES_OPT_UDP_PORT | ARES_OPT_TCP_PORT |
              ARES_OPT_SOCK_STATE_CB;
#ifdef ARES_OPT_MAXTIMEOUTMS
  // Raise c-ares's default cap of 5 s on the resend interval, so that the interval keeps doubling.
  settings.maxtimeout = kResendFirstMs << kSendsMax;
  given |= ARES_OPT_MAXTIMEOUTMS;
#endif
  channel_ = make_channel(settings, given);
  if (channel_ != nullptr && !set_server(channel_, address)) ::ares_destroy(std::exchange(channel_, nullptr));
}

NameServer::~NameServer() { close(); }

void NameServer::close() {
  if (channel_ != nullptr) ::ares_destroy(std::exchange(channel_, nullptr));
  is_open_ = false;
}

void NameServer::ask(const std::string& full_name, DnsType type, DnsReply& reply) {
  ++reply.asked;
  reply.status = channel_ == nullptr ? DnsReply::Status::kUnreachable : DnsReply::Status::kOpen;
  if (channel_ == nullptr) return;
  const auto take = [](void* context, int code, int, unsigned char* packet, int size) {
    DnsReply& ended = *static_cast<DnsReply*>(context);
    ended.status = status_of_reply(code, packet, size);
    if (code == ARES_SUCCESS) ended.packet = as_text({packet, static_cast<std::size_t>(size)});
  };
  ::ares_query(channel_, full_name.c_str(), ns_c_in, static_cast<int>(type), take, &reply);
}

void NameServer::resend() {
  if (channel_ != nullptr) ::ares_process_fd(channel_, ARES_SOCKET_BAD, ARES_SOCKET_BAD);
}

void NameServer::watch_socket(int fd, bool read, bool write) {
  Socket* found = nullptr;
  for (const auto& socket : sockets_) {
    if (socket->watch.fd() == fd || (found == nullptr && !socket->watch.is_open())) found = socket.get();
  }
  if (found == nullptr) found = sockets_.emplace_back(std::make_unique<Socket>(*this)).get();
  if (!read && !write) return found->watch.close();  // c-ares closes the descriptor after this callback.
  // If the event loop cannot watch the socket, the query simply times out.
  if (found->watch.is_open() || found->watch.borrow(fd).ok()) found->watch.want(read, write);
}

}  // namespace shoal::reactor
