#include "app/etcd/etcd_link.h"

#include <algorithm>
#include <cerrno>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "app/etcd/etcd_files.h"
#include "app/etcd/etcd_tls.h"
#include "etcd/client.h"
#include "reactor/dns/resolver.h"
#include "reactor/net/client_stream.h"

namespace shoal::app {
namespace {

constexpr std::size_t kWriteBufferBytes = std::size_t{256} * 1024;
/// If the write buffer is full, sending is retried after this delay. A longer delay would limit throughput, since each
/// retry sends at most one buffer. etcd::Client times out a peer that never reads.
constexpr Duration kFullRetry = 20ms;
/// The 2 s connect timeout is divided among a host's addresses. Each address gets at least this long, because otherwise
/// a host with many addresses would leave too little time for any TCP handshake.
constexpr Duration kAddressLeast = 500ms;
/// If addresses from an earlier lookup are available, a connection attempt waits only this long for DNS. That leaves
/// most of the 2 s connect timeout for connecting.
constexpr Duration kLookupWait = 300ms;
/// At most this many distinct errors are logged per outage. Each etcd member may fail with a different error.
constexpr std::size_t kCausesMax = 16;

std::string authority_of(const config::EtcdEndpoint& endpoint) {
  const bool is_v6 = endpoint.host.find(':') != std::string::npos;
  return (is_v6 ? "[" + endpoint.host + "]" : endpoint.host) + ":" + std::to_string(endpoint.port);
}

/// Returns the host name without a trailing dot. The dot disables DNS search domains, but does not appear in SNI or in
/// certificates (RFC 6066).
std::string certificate_name_of(const config::EtcdEndpoint& endpoint) {
  return endpoint.host.substr(0, endpoint.host.size() - (endpoint.host.ends_with('.') ? 1 : 0));
}

/// Returns true if error `a` is more informative than `b`. An error such as "network unreachable" reveals nothing about
/// etcd, so any other error is preferred.
bool is_more_informative(const Error& a, const Error& b) {
  const auto is_unreachable = [](int code) {
    return code == ENETUNREACH || code == EHOSTUNREACH || code == EAFNOSUPPORT;
  };
  return !is_unreachable(a.code) && is_unreachable(b.code);
}

}  // namespace

// Each connection attempt resolves the endpoint's host name and tries the addresses in turn, starting after the address
// that was used last. If one name covers all etcd members, a reconnect therefore goes to a different member.
//
// A DNS lookup can take as long as resolv.conf allows, which may exceed both the connect timeout and a lease's TTL.
// Lookups therefore continue after an attempt has ended, and each endpoint's addresses stay cached until DNS returns
// new addresses or reports that there are none.
struct EtcdLink::Impl final : etcd::Calls, reactor::ClientStreamHandler {
  Impl(reactor::Loop& loop, const config::Config& config, Log& log, Rng rng)
      : loop_(loop),
        config_(config.etcd),
        log_(log),
        rng_(rng),
        credentials_(config_),
        used_(config.etcd.endpoints.size()),
        known_(config.etcd.endpoints.size()),
        certificates_(config_, log),
        resolver_(loop, [this](const reactor::Resolved& answer) { on_resolved(answer); }),
        stream_(loop, *this, {.write_buffer_bytes = kWriteBufferBytes}),
        timer_(loop, [this] { on_timer(); }),
        address_timer_(loop, [this] { is_looking_up_ ? on_lookup_late() : on_address_late(); }) {}

  Result<void> open(std::size_t more_calls) {
    etcd::Client::Options options;
    options.calls_max += more_calls;
    for (const config::EtcdEndpoint& endpoint : config_.endpoints) {
      options.endpoints.push_back(authority_of(endpoint));
      options.tls.push_back(endpoint.tls);
    }
    options.user = config_.user;
    if (auto checked = check_etcd_files(config_); !checked.ok()) return checked;
    auto password = read_etcd_password(config_);
    if (!password.ok()) return password.error();
    options.password = std::move(password.value());
    options.credentials = &credentials_;
    connect_deadline_ = options.connect_deadline;
    client_ = std::make_unique<etcd::Client>(std::move(options), rng_.fork(), loop_.now());
    return {};
  }

  void start() {
    started_ = true;
    timer_.at(loop_.now());
  }

  void close() {
    started_ = false;
    if (client_ != nullptr) client_->cancel_all();
    hang_up();
    timer_.stop();
  }

  // These methods implement etcd::Calls. They leave the I/O to `timer_`, which they set to fire immediately.
  etcd::CallId start(Instant now, etcd::Method method, Bytes request, etcd::CallHandler& handler) override {
    wake();
    return client_->start(now, method, request, handler);
  }
  void cancel(etcd::CallId call) override {
    wake();
    client_->cancel(call);
  }
  void leave_endpoint(Instant now, std::string_view why) override {
    wake();
    client_->leave_endpoint(now, why);
  }
  void wake() {
    if (started_) timer_.at(loop_.now());
  }

  void on_timer() {
    if (loop_.now() >= client_->next_deadline()) client_->on_deadline(loop_.now());
    drive();
  }

  /// Connects, closes and sends as the client requests, until nothing is left to do. A callback that runs during this
  /// function may close the link.
  void drive() {
    retired_.reset();
    bool is_full = false;
    while (started_) {
      const auto step = client_->next_step(loop_.now());
      if (step == etcd::Client::Step::kConnect) {
        look_up();
      } else if (step == etcd::Client::Step::kClose) {
        hang_up();
      } else if (!send_some(is_full)) {
        break;
      }
    }
    if (!started_) return;
    tell();
    timer_.at(is_full ? earlier(client_->next_deadline(), loop_.now() + kFullRetry) : client_->next_deadline());
  }

  /// Returns false if there is nothing to send or the write buffer is full.
  bool send_some(bool& is_full) {
    if (!is_connected_) return false;
    if (tls_ != nullptr && tls_->state() == tls::Client::State::kOpen && tls_->output().empty()) {
      if (const Bytes plain = client_->output(); !plain.empty()) client_->sent(tls_->write(plain));
    }
    const Bytes out = tls_ != nullptr ? tls_->output() : client_->output();
    if (out.empty()) return false;
    const std::size_t size = std::min(out.size(), kWriteBufferBytes - stream_.unsent());
    is_full = size == 0;
    if (is_full) return false;
    SHOAL_ASSERT(stream_.write(out.first(size)));
    if (tls_ != nullptr) {
      tls_->sent(size);
    } else {
      client_->sent(size);
    }
    return true;
  }

  void look_up() {
    hang_up();
    attempt_ends_ = loop_.now() + connect_deadline_;
    is_looking_up_ = true;
    ask_for(client_->endpoint());
    // Resolve the other endpoints in advance, in case this lookup hangs or this etcd member later fails while DNS is
    // down.
    for (std::size_t i = 0; i < known_.size(); ++i) {
      if (known_[i].empty()) ask_for(i);
    }
    address_timer_.at(loop_.now() + kLookupWait);
  }
  /// Starts a DNS lookup. If the resolver is at capacity, the connection attempt proceeds as if DNS had not responded.
  void ask_for(std::size_t endpoint) {
    static_cast<void>(
        resolver_.resolve_host(endpoint, config_.endpoints[endpoint].host, config_.endpoints[endpoint].port));
  }

  void on_resolved(const reactor::Resolved& answer) {
    std::vector<Endpoint>& known = known_[answer.token];
    if (!answer.endpoints.empty() || answer.is_absent) known.assign(answer.endpoints.begin(), answer.endpoints.end());
    if (!is_looking_up_ || answer.token != client_->endpoint()) return;
    known.empty() ? give_up(answer.error) : try_known_addresses();
    drive();
  }

  void on_lookup_late() {
    const auto has_some = [](const std::vector<Endpoint>& addresses) { return !addresses.empty(); };
    if (has_some(known_[client_->endpoint()])) {
      try_known_addresses();
    } else if (loop_.now() + kLookupWait + kAddressLeast < attempt_ends_ &&
               std::none_of(known_.begin(), known_.end(), has_some)) {
      address_timer_.at(loop_.now() + kLookupWait);
    } else {
      give_up(config_.endpoints[client_->endpoint()].host + ": " + std::string(reactor::Resolved::kNoAnswer));
    }
    drive();
  }

  void try_known_addresses() {
    is_looking_up_ = false;
    is_connecting_ = true;
    addresses_ = known_[client_->endpoint()];
    const auto last = std::find(addresses_.begin(), addresses_.end(), used_[client_->endpoint()]);
    if (last != addresses_.end()) std::rotate(addresses_.begin(), last + 1, addresses_.end());
    next_address_ = 0;
    failure_.reset();
    try_next_address();
  }

  void try_next_address() {
    while (next_address_ < addresses_.size()) {
      const Endpoint& place = addresses_[next_address_++];
      used_[client_->endpoint()] = place;
      if (const auto begun = stream_.connect(place); !begun.ok()) {
        note(begun.error());
        continue;
      }
      const auto left = static_cast<std::int64_t>(addresses_.size() - next_address_ + 1);
      const Duration share = std::max(kAddressLeast, (attempt_ends_ - loop_.now()) / left);
      address_timer_.at(left > 1 ? loop_.now() + share : kNever);
      return;
    }
    give_up(failure_->message);
  }
  void note(const Error& error) {
    if (!failure_ || is_more_informative(error, *failure_)) failure_ = error;
  }

  void on_address_late() {
    const std::string name(to_text(addresses_[next_address_ - 1]).view());
    stream_.close();
    note(Error{ETIMEDOUT, "cannot connect to " + name + ": timed out; check the firewall"});
    try_next_address();
    drive();
  }

  /// Ends the connection or connection attempt, and reports the reason to the client.
  void give_up(std::string_view why) {
    hang_up();
    client_->on_closed(loop_.now(), why);
  }
  void hang_up() {
    if (tls_ != nullptr) {
      // Send close_notify, or the pending TLS alert, so that the server can log why the connection ended.
      if (tls_->state() == tls::Client::State::kOpen) tls_->end();
      if (is_connected_ && stream_.is_open()) static_cast<void>(stream_.write(tls_->output()));
      retired_ = std::move(tls_);
    }
    stream_.close();
    address_timer_.stop();
    is_looking_up_ = false;
    is_connecting_ = false;
    is_connected_ = false;
    has_received_bytes_ = false;
  }

  void on_opened() override {
    address_timer_.stop();
    is_connecting_ = false;
    is_connected_ = true;
    const config::EtcdEndpoint& endpoint = config_.endpoints[client_->endpoint()];
    if (!endpoint.tls) {
      client_->on_connected(loop_.now());
    } else if (auto begun = certificates_.begin(certificate_name_of(endpoint)); begun.ok()) {
      tls_ = std::move(begun.value());
    } else {
      give_up(begun.error().message);
    }
    drive();
  }
  void on_bytes(Bytes bytes) override {
    has_received_bytes_ = true;
    if (tls_ == nullptr) {
      client_->on_bytes(loop_.now(), bytes);
    } else {
      decrypt(bytes);
    }
    drive();
  }
  void decrypt(Bytes bytes) {
    const bool was_open = tls_->state() == tls::Client::State::kOpen;
    tls_->on_bytes(bytes);
    Bytes plain = tls_->read();
    if (!was_open && tls_->state() == tls::Client::State::kOpen) client_->on_connected(loop_.now());
    while (tls_ != nullptr && !plain.empty()) {
      client_->on_bytes(loop_.now(), plain);
      if (tls_ != nullptr) plain = tls_->read();
    }
    if (tls_ == nullptr) return;  // A handler has closed the link.
    if (tls_->state() != tls::Client::State::kEnded) return;
    const std::string why = tls_->trouble();
    give_up(why.empty() ? "connection closed by peer" : why);
  }
  void on_closed(const Error& why) override {
    if (is_connecting_) {
      note(why);
      try_next_address();
    } else {
      // The client prefixes errors with the endpoint, so strip the address from the message if it would be a duplicate.
      const std::string name = authority_of(config_.endpoints[client_->endpoint()]) + ": ";
      const std::string what = why.message.rfind(name, 0) == 0 ? why.message.substr(name.size()) : why.message;
      // A server without TLS typically closes the connection without responding.
      const bool is_mute = tls_ != nullptr && !has_received_bytes_;
      give_up(is_mute ? what + "; if it does not use TLS, write http://" : what);
    }
    drive();
  }

  void tell() {
    const bool is_old = client_->uses_old_password();
    if (!std::exchange(had_old_password_, is_old) && is_old) {
      log_.warn("etcd rejects the new password; the previous one is used", {{"file", config_.password_file}});
    }
    if (client_->is_up()) {
      if (std::exchange(was_up_, true)) return;
      logged_errors_.clear();
      const std::size_t index = client_->endpoint();
      log_.info("etcd answers", {{"endpoint", config_.endpoints[index].text}, {"addr", to_text(used_[index])}});
      return;
    }
    was_up_ = false;
    const std::string_view trouble = client_->trouble();
    if (trouble.empty() || logged_errors_.size() == kCausesMax) return;
    if (std::find(logged_errors_.begin(), logged_errors_.end(), trouble) != logged_errors_.end()) return;
    logged_errors_.emplace_back(trouble);
    log_.warn("no connection to etcd; tried again for ever", {{"reason", trouble}});
  }

  reactor::Loop& loop_;
  const config::Etcd& config_;
  Log& log_;
  Rng rng_;
  EtcdCredentials credentials_;
  std::unique_ptr<etcd::Client> client_;  // This is null until open() succeeds.
  Duration connect_deadline_{};
  bool started_ = false;

  bool is_looking_up_ = false;  // True while the connection attempt waits for DNS.
  bool is_connecting_ = false;  // True while a TCP connect is in progress.
  bool is_connected_ = false;   // True if TCP is connected, even during the TLS handshake.
  bool has_received_bytes_ = false;
  Instant attempt_ends_{};
  std::vector<Endpoint> addresses_;  // The current attempt tries these addresses in order.
  std::size_t next_address_ = 0;
  std::optional<Error> failure_;              // This is the current attempt's most informative error.
  std::vector<Endpoint> used_;                // Holds the address last tried for each endpoint.
  std::vector<std::vector<Endpoint>> known_;  // Caches each endpoint's last DNS result.

  bool was_up_ = false;
  bool had_old_password_ = false;
  std::vector<std::string> logged_errors_;  // These errors have been logged during the current outage.

  EtcdTls certificates_;
  std::unique_ptr<tls::Client> tls_;  // This is null unless an https:// endpoint is connected.
  // Keeps the closed TLS session alive, because a callback that closes the link may still be reading the session's
  // buffer.
  std::unique_ptr<tls::Client> retired_;
  reactor::Resolver resolver_;
  reactor::ClientStream stream_;
  reactor::Timer timer_;          // Fires at the client's next deadline, or when there is data to send.
  reactor::Timer address_timer_;  // Times out the DNS lookup, or the connect to the current address.
};

EtcdLink::EtcdLink(reactor::Loop& loop, const config::Config& config, Log& log, Rng rng)
    : impl_(std::make_unique<Impl>(loop, config, log, rng)) {}
EtcdLink::~EtcdLink() = default;

Result<void> EtcdLink::open(std::size_t more_calls) { return impl_->open(more_calls); }
void EtcdLink::start() { impl_->start(); }
void EtcdLink::close() { impl_->close(); }
etcd::Calls& EtcdLink::calls() { return *impl_; }
bool EtcdLink::is_up() const { return impl_->client_ != nullptr && impl_->client_->is_up(); }
std::string_view EtcdLink::trouble() const { return impl_->client_ == nullptr ? "" : impl_->client_->trouble(); }

}  // namespace shoal::app
