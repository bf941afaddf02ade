#include "app/proxy/certificates/acme/account_registration.h"

#include <cerrno>
#include <optional>
#include <utility>
#include <vector>

#include "admin/http_client.h"
#include "certificates/acme/account_exchange.h"
#include "reactor/dns/resolver.h"
#include "reactor/net/client_stream.h"
#include "reactor/system.h"
#include "tls/client.h"

namespace shoal::app {

static_assert(AccountRegistration::kRefused == certificates::AccountExchange::kRefused);

// An Attempt sends each request of the exchange on a connection of its own. When it has ended, it fires the owner's
// timer, so that the owner can destroy it outside its callbacks.
class AccountRegistration::Attempt final : reactor::ClientStreamHandler {
 public:
  Attempt(reactor::Loop& loop, reactor::Timer& report_timer, Request request)
      : loop_(loop),
        report_timer_(report_timer),
        roots_{.ca = {std::move(request.roots_name), std::move(request.roots_pem)}, .certificate = {}, .key = {}},
        stream_(loop, *this),
        connect_timer_(loop, [this] { on_connect_late(); }),
        resolver_(loop, [this](const reactor::Resolved& answer) { on_resolved(answer); }) {
    const auto opened = exchange_.open({.server = std::move(request.server),
                                        .email = std::move(request.email),
                                        .key_id = std::move(request.key_id),
                                        .hmac_base64url = std::move(request.hmac_base64url),
                                        .fill_random = &reactor::fill_with_entropy});
    opened.ok() ? begin_request() : finish(opened.error());
  }

  /// Returns the result, or the error for the time limit if the attempt has not ended.
  [[nodiscard]] Result<std::string> outcome() const {
    return outcome_.value_or(Error{0, url().authority + " did not answer in time"});
  }

 private:
  /// The next address of a host is tried if this one has not accepted the connection within this time.
  static constexpr Duration kConnectWait = 5s;

  [[nodiscard]] const certificates::HttpsUrl& url() const { return exchange_.request().url; }

  void begin_request() {
    stream_.close();
    tls_.reset();
    received_.clear();
    has_sent_request_ = false;
    if (!resolver_.resolve_host(0, url().host, url().port)) fail("too many DNS lookups are open");
  }

  void on_resolved(const reactor::Resolved& answer) {
    addresses_.assign(answer.endpoints.begin(), answer.endpoints.end());
    next_address_ = 0;
    connect_error_ = answer.error.view();
    try_next_address();
  }

  void try_next_address() {
    while (next_address_ < addresses_.size()) {
      const auto begun = stream_.connect(addresses_[next_address_++]);
      if (begun.ok()) return connect_timer_.at(loop_.now() + kConnectWait);
      note_connect_error(begun.error());
    }
    finish(Error{0, connect_error_});
  }

  /// Keeps the latest error, unless it merely says that this host has no route, as is common with IPv6.
  void note_connect_error(const Error& error) {
    const bool lacks_route = error.code == ENETUNREACH || error.code == EAFNOSUPPORT || error.code == EADDRNOTAVAIL;
    if (connect_error_.empty() || !lacks_route) connect_error_ = error.message;
  }

  void on_connect_late() {
    stream_.close();
    const std::string address(to_text(addresses_[next_address_ - 1]).view());
    note_connect_error({ETIMEDOUT, "cannot connect to " + address + ": timed out; check the firewall"});
    try_next_address();
  }

  void on_opened() override {
    connect_timer_.stop();
    std::string host = url().host;
    if (host.ends_with('.')) host.pop_back();  // Neither SNI nor a certificate has the trailing dot.
    tls_ = std::make_unique<tls::Client>();
    const auto opened = tls_->open(roots_, {.host = std::move(host),
                                            .wall_seconds = reactor::wall_clock_ms() / 1000,
                                            .fill_random = &reactor::fill_with_entropy,
                                            .memory = &tls_memory_,
                                            .speaks_http1 = true});
    opened.ok() ? send_output() : finish(opened.error());
  }

  void on_bytes(Bytes bytes) override {
    const bool avoided_pss = tls_memory_.avoids_pss;
    tls_->on_bytes(bytes);
    for (Bytes plain = tls_->read(); !plain.empty(); plain = tls_->read()) received_ += as_text(plain);
    if (!avoided_pss && tls_memory_.avoids_pss) return begin_request();  // The next handshake uses the workaround.
    if (tls_->state() == tls::Client::State::kOpen && !std::exchange(has_sent_request_, true)) {
      Bytes rest = as_bytes(exchange_.request().text);
      while (!rest.empty() && tls_->state() == tls::Client::State::kOpen) rest = rest.subspan(tls_->write(rest));
    }
    send_output();
    read_response(tls_->state() == tls::Client::State::kEnded, tls_->trouble());
  }

  void on_closed(const Error& why) override {
    if (tls_ != nullptr) return read_response(true, why.code == 0 ? "" : why.message);
    note_connect_error(why);
    try_next_address();
  }

  void send_output() {
    // A request is far smaller than the stream's buffer. If it were not, the attempt would end at the time limit.
    const Bytes output = tls_->output();
    if (!output.empty() && stream_.write(output)) tls_->sent(output.size());
  }

  /// `trouble` is empty unless the connection has ended with an error.
  void read_response(bool has_ended, const std::string& trouble) {
    const auto response =
        admin::read_http_response(received_, {.is_for_head = exchange_.request().is_head, .has_ended = has_ended});
    if (!response.ok()) return fail(trouble.empty() ? response.error().message : trouble);
    const std::optional<admin::HttpResponse>& whole = response.value();
    if (!whole) return;
    if (const auto taken = exchange_.on_response(*whole); !taken.ok()) return finish(taken.error());
    exchange_.is_registered() ? finish(exchange_.key_pem()) : begin_request();
  }

  void fail(const std::string& why) { finish(Error{0, url().authority + ": " + why}); }

  void finish(Result<std::string> outcome) {
    outcome_ = std::move(outcome);
    stream_.close();
    connect_timer_.stop();
    report_timer_.at(loop_.now());
  }

  reactor::Loop& loop_;
  reactor::Timer& report_timer_;
  tls::Files roots_;
  certificates::AccountExchange exchange_;
  std::optional<Result<std::string>> outcome_;

  std::vector<Endpoint> addresses_;
  std::size_t next_address_ = 0;
  std::string connect_error_;
  tls::Client::Memory tls_memory_;
  std::unique_ptr<tls::Client> tls_;  // This is null until TCP is connected.
  bool has_sent_request_ = false;
  std::string received_;

  reactor::ClientStream stream_;
  reactor::Timer connect_timer_;
  reactor::Resolver resolver_;
};

AccountRegistration::AccountRegistration(reactor::Loop& loop)
    : loop_(loop), report_timer_(loop, [this] { report(); }) {}

AccountRegistration::~AccountRegistration() = default;

void AccountRegistration::start(Request request, Done done) {
  stop();
  done_ = std::move(done);
  report_timer_.at(loop_.now() + kTimeLimit);
  attempt_ = std::make_unique<Attempt>(loop_, report_timer_, std::move(request));
}

void AccountRegistration::stop() {
  attempt_.reset();
  report_timer_.stop();
  done_ = nullptr;
}

void AccountRegistration::report() {
  const Result<std::string> outcome = attempt_->outcome();
  const Done done = std::move(done_);
  stop();
  done(outcome);
}

}  // namespace shoal::app
