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
/// A peer that takes nothing more is offered the rest again after this; its deadlines are the client's.
constexpr Duration kFullRetry = 20ms;
/// One address of several gets its share of the client's time for a connection, and no less than this.
constexpr Duration kAddressLeast = 500ms;
/// So long a name's answer is waited for when there are addresses to try without it.
constexpr Duration kLookupWait = 300ms;
/// Of one time without a cluster so many causes are told, each once: every member may have one of its own.
constexpr std::size_t kCausesMax = 16;

std::string authority_of(const config::EtcdEndpoint& endpoint) {
  const bool is_v6 = endpoint.host.find(':') != std::string::npos;
  return (is_v6 ? "[" + endpoint.host + "]" : endpoint.host) + ":" + std::to_string(endpoint.port);
}

/// A dot at the end keeps the search domains away; neither SNI nor a certificate has it (RFC 6066).
std::string certificate_name_of(const config::EtcdEndpoint& endpoint) {
  return endpoint.host.substr(0, endpoint.host.size() - (endpoint.host.ends_with('.') ? 1 : 0));
}

/// An address that this host has no way to says nothing about etcd, when another one was tried, too.
bool says_more(const Error& a, const Error& b) {
  const auto is_way = [](int code) { return code == ENETUNREACH || code == EHOSTUNREACH || code == EAFNOSUPPORT; };
  return !is_way(a.code) && is_way(b.code);
}

}  // namespace

// A connection begins with a name: its addresses are tried in turn, from the one behind the address that was used last,
// so that a name with all members behind it leads to another one after a loss.
//
// A lookup takes as long as resolv.conf allows, which may be longer than an attempt and than a lease. So it outlives
// the attempt, and each endpoint keeps its addresses until DNS gives others or says that there are none.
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

  // etcd::Calls. What a caller starts is seen to by the timer, which fires in this turn or comes at once in the next.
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

  /// Does what the client wants until it wants nothing. A handler in here may close the link.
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

  /// False when there is nothing to send, or no room for it.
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
    // The others too: they are needed when this name hangs, or when this member goes while DNS is away.
    for (std::size_t i = 0; i < known_.size(); ++i) {
      if (known_[i].empty()) ask_for(i);
    }
    address_timer_.at(loop_.now() + kLookupWait);
  }
  /// Where too many questions are open, the attempt goes on as if DNS were silent.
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
    is_trying_ = true;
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
    if (!failure_ || says_more(error, *failure_)) failure_ = error;
  }

  void on_address_late() {
    const std::string name(to_text(addresses_[next_address_ - 1]).view());
    stream_.close();
    note(Error{ETIMEDOUT, "cannot connect to " + name + ": timed out; check the firewall"});
    try_next_address();
    drive();
  }

  /// The attempt, or the connection, is over; the client hears why.
  void give_up(std::string_view why) {
    hang_up();
    client_->on_closed(loop_.now(), why);
  }
  void hang_up() {
    if (tls_ != nullptr) {
      // Farewell, or what was wrong with the peer: for its log.
      if (tls_->state() == tls::Client::State::kOpen) tls_->end();
      if (is_connected_ && stream_.is_open()) static_cast<void>(stream_.write(tls_->output()));
      retired_ = std::move(tls_);
    }
    stream_.close();
    address_timer_.stop();
    is_looking_up_ = false;
    is_trying_ = false;
    is_connected_ = false;
    has_heard_ = false;
  }

  // reactor::ClientStreamHandler
  void on_opened() override {
    address_timer_.stop();
    is_trying_ = false;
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
    has_heard_ = true;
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
    if (is_trying_) {
      note(why);
      try_next_address();
    } else {
      // The client names the endpoint as well; an address is only told where it is another word.
      const std::string name = authority_of(config_.endpoints[client_->endpoint()]) + ": ";
      const std::string what = why.message.rfind(name, 0) == 0 ? why.message.substr(name.size()) : why.message;
      const bool is_mute = tls_ != nullptr && !has_heard_;  // As a server is that has no TLS.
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
      told_.clear();
      const std::size_t index = client_->endpoint();
      log_.info("etcd answers", {{"endpoint", config_.endpoints[index].text}, {"addr", to_text(used_[index])}});
      return;
    }
    was_up_ = false;
    const std::string_view trouble = client_->trouble();
    if (trouble.empty() || told_.size() == kCausesMax) return;
    if (std::find(told_.begin(), told_.end(), trouble) != told_.end()) return;
    told_.emplace_back(trouble);
    log_.warn("no connection to etcd; tried again for ever", {{"reason", trouble}});
  }

  reactor::Loop& loop_;
  const config::Etcd& config_;
  Log& log_;
  Rng rng_;
  EtcdCredentials credentials_;
  std::unique_ptr<etcd::Client> client_;  // From open() on.
  Duration connect_deadline_{};
  bool started_ = false;

  bool is_looking_up_ = false;  // The attempt waits for its name's answer.
  bool is_trying_ = false;      // An address is tried.
  bool is_connected_ = false;   // TCP is.
  bool has_heard_ = false;      // Something came from the peer.
  Instant attempt_ends_{};
  std::vector<Endpoint> addresses_;  // Of the name, in the order of this attempt.
  std::size_t next_address_ = 0;
  std::optional<Error> failure_;              // Of the attempt's addresses so far, the one that says most.
  std::vector<Endpoint> used_;                // The last address of each endpoint.
  std::vector<std::vector<Endpoint>> known_;  // What each endpoint's name stood for last.

  bool was_up_ = false;
  bool had_old_password_ = false;
  std::vector<std::string> told_;  // Causes, since the cluster last answered.

  EtcdTls certificates_;
  std::unique_ptr<tls::Client> tls_;      // Of a connection to an https:// endpoint.
  std::unique_ptr<tls::Client> retired_;  // The last one: a handler that closes the link still reads what it gave.
  reactor::Resolver resolver_;
  reactor::ClientStream stream_;
  reactor::Timer timer_;          // The client's, and whatever waits to be sent.
  reactor::Timer address_timer_;  // The lookup, or the address that is tried, has had its share.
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
