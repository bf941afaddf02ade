// One connection at a time to the worker's own port, for readiness and for health: a plain one, or a GET whose status
// is wanted. Deadlines are the caller's: `end` ends whatever is under way.
#pragma once

#include <functional>
#include <memory>
#include <string>

#include "base/containers.h"
#include "base/http_status.h"
#include "reactor/net/accepted.h"
#include "reactor/net/tcp_stream.h"
#include "task/health.h"
#include "tls/client.h"

namespace shoal::app {

class WorkerProbe final : private reactor::StreamHandler {
 public:
  enum class Result : std::uint8_t {
    kConnected,  // A plain connection stands; it stays until `end`.
    kAnswered,   // The GET's final status.
    kNoHttp,     // An answer that is none.
    kNoTls,      // TLS has failed before an answer; tls_failure() says why.
    kRefused,    // Nobody listens.
    kClosed,     // The other side closed it. A worker that did so has accepted it.
    kReset,      // The same, or the listener was closed while it waited in the queue.
    kTimedOut,   // The kernel gave up.
    kNotTried,   // No descriptor, no route: it says nothing about the worker.
  };
  /// `status`: with kAnswered. May begin the next probe.
  using Handler = std::function<void(Result result, int status)>;

  /// `path`: of the GETs; empty where there are none. `host`: their Host header; empty: the address and port.
  WorkerProbe(reactor::Loop& loop, std::string path, Handler handler, std::string host = {});

  /// Where the worker listens; of an address that stands for all of them, the loopback one is taken, and where nobody
  /// listens there `advertised`, at which a worker that binds the port itself may listen alone. `other_port`: not 0
  /// for another port than the listener's, which may also be bound to loopback alone.
  void aim(const Endpoint& listener, const IpAddress& advertised = {}, std::uint16_t other_port = 0);
  /// Replaces the path and the Host header, and adds these lines of headers. It takes effect at the next `aim`.
  void set_request(std::string path, std::string host, std::string headers);
  /// Sets whether the next GETs use TLS. Any certificate is accepted, because the peer is the task's own worker.
  void use_tls(bool uses_tls) { uses_tls_ = uses_tls; }
  /// Each new connection is signed if `is_gated` then returns true, so that it passes the PortGate.
  void sign_while(std::function<bool()> is_gated) { is_gated_ = std::move(is_gated); }
  /// Explains why TLS has failed in the last GET that had a result. It is empty if TLS has not failed there.
  [[nodiscard]] const std::string& tls_failure() const { return tls_failure_; }
  /// What was under way is ended. The result never comes inside these calls.
  void connect();
  void get();
  /// On a plain connection that stands: for a kernel that keeps silent ones back (TCP_DEFER_ACCEPT). `is_kept`: the
  /// begin of a request, which an HTTP server waits for the rest of; some close the connection after an empty line.
  void send_byte(bool is_kept = false);
  /// On a plain connection that stands: the GET after all; its result follows.
  void send_request();
  /// On a plain connection: nothing more will be sent. The worker finds it at its end as soon as it reads, and closes
  /// it. It also gets past TCP_DEFER_ACCEPT.
  void finish();
  void end();

  /// From now on the beginning of each response is kept, until the next GET.
  void keep_responses() { keeps_responses_ = true; }
  [[nodiscard]] std::string_view response() const { return response_; }

  /// Of the plain connection: what the kernel says, or that the worker took it and has closed it.
  [[nodiscard]] reactor::Accepted accepted() const { return accepted_socket().state; }
  [[nodiscard]] reactor::AcceptedSocket accepted_socket() const;
  /// It is under way, and known not to have been accepted.
  [[nodiscard]] bool is_waiting() const { return stream_ != nullptr && accepted() == reactor::Accepted::kWaiting; }
  /// The same, and it is established: somebody listens.
  [[nodiscard]] bool is_queued() const { return is_waiting() && stream_->is_open(); }

 private:
  void on_accepted(reactor::TcpStream& stream) override { stream.close(); }
  void on_connected(reactor::TcpStream& stream) override;
  void on_failed(reactor::TcpStream& stream, reactor::StreamEnd why) override;
  void on_bytes(reactor::TcpStream& stream, Bytes bytes) override;
  void on_end(reactor::TcpStream& stream) override;
  void on_written(reactor::TcpStream&) override { send_tls(); }
  void on_closed(reactor::TcpStream& stream, reactor::StreamEnd why) override;

  void begin(bool with_request);
  /// Returns false, after telling the result, if this shoal cannot speak TLS.
  [[nodiscard]] bool open_tls();
  void write_request();
  void send_tls();
  void on_tls_bytes(Bytes bytes);
  void on_plain_bytes(Bytes bytes);
  void fail_tls(std::string_view why);
  void point_at(std::size_t target);
  void close();
  void tell(Result result, int status = 0);

  reactor::Loop& loop_;
  std::string path_;
  std::string host_;
  std::string headers_;
  Handler handler_;
  std::function<bool()> is_gated_;
  reactor::StreamPool pool_;
  reactor::TcpStream* stream_ = nullptr;
  reactor::Timer linger_;
  reactor::Timer again_;  // The same at the next target.
  Endpoint target_;
  InlineVector<Endpoint, 4> targets_;  // Tried in turn while nobody listens.
  std::size_t target_index_ = 0;
  std::size_t tried_ = 0;
  bool was_refused_ = false;
  std::string request_;
  std::string response_;
  bool keeps_responses_ = false;
  HttpStatusReader reader_;
  bool with_request_ = false;
  bool told_ = false;  // The GET's result; what still comes is read and forgotten.
  bool was_taken_ = false;
  bool request_begun_ = false;  // Its first byte has been sent.
  std::size_t lingered_ = 0;
  bool uses_tls_ = false;
  std::unique_ptr<tls::Client> tls_;  // This exists from a connection's first byte of TLS until its end.
  tls::Client::Memory tls_memory_;
  std::string tls_sending_;              // The stream borrows these bytes while it writes them.
  std::size_t tls_request_written_ = 0;  // This many bytes of `request_` have been encrypted.
  std::string tls_failure_;
};

/// Why a check fails with this result; kNone where the result is no failure by itself.
[[nodiscard]] task::HealthFault fault_of(WorkerProbe::Result result);

}  // namespace shoal::app
