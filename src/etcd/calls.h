// Declares Calls, the interface for making gRPC calls to an etcd cluster without dealing with connections. etcd::Client
// implements it.
#pragma once

#include <cstdint>

#include "base/containers.h"
#include "base/time.h"

namespace shoal::etcd {

enum class Method : std::uint8_t {
  // These methods send one request and get one response.
  kRange,
  kPut,
  kTxn,
  kLeaseGrant,
  kLeaseRevoke,
  kLeaseTimeToLive,
  kAuthenticate,
  kLeaseKeepAlive,
  // A watch sends one request, and gets responses until either side ends it.
  kWatch,
};

/// Code lists gRPC's status codes.
enum class Code : std::uint8_t {
  kOk = 0,
  kCancelled = 1,
  kUnknown = 2,
  kInvalidArgument = 3,
  kDeadlineExceeded = 4,
  kNotFound = 5,
  kAlreadyExists = 6,
  kPermissionDenied = 7,
  kResourceExhausted = 8,
  kFailedPrecondition = 9,
  kAborted = 10,
  kOutOfRange = 11,
  kUnimplemented = 12,
  kInternal = 13,
  kUnavailable = 14,
  kDataLoss = 15,
  kUnauthenticated = 16,
};

/// A CallEnd is the final status of a call.
struct CallEnd {
  Code code = Code::kUnknown;
  FixedString<200> text;  // This is a printable error message from the server or from us. It is empty on success.
};

using CallId = std::uint64_t;  // The value 0 means "no call".

/// A Lease describes an etcd lease that this process must keep renewing.
struct Lease {
  Instant end = kNever;  // This is the expiry time by our own clock, or kNever if there is no lease.
  Duration ttl{};
};

class CallHandler {
 public:
  /// Receives one complete response. `message` is valid only until this function returns.
  virtual void on_message(Instant now, CallId call, Bytes message) = 0;
  /// Receives the final status, after which the call has no more callbacks. If the connection broke, the code is
  /// kUnavailable, and etcd may or may not have executed the request.
  virtual void on_end(Instant now, CallId call, const CallEnd& end) = 0;
  /// Returns the lease that would expire if this handler's calls were delayed. The client shortens its timeouts and
  /// retry delays to fit into the lease's remaining time.
  [[nodiscard]] virtual Lease lease() const { return {}; }

 protected:
  ~CallHandler() = default;
};

class Calls {
 public:
  /// Starts a call and returns its ID, or 0 if too many calls are open. If there is no connection yet, a watch waits
  /// indefinitely, and other calls wait until their deadline. `request` is copied. `handler` must outlive the call, and
  /// is never invoked from within start().
  [[nodiscard]] virtual CallId start(Instant now, Method method, Bytes request, CallHandler& handler) = 0;
  /// Cancels a call without any further callback. It is safe to pass 0 or the ID of a finished call.
  virtual void cancel(CallId call) = 0;
  /// Ends all open calls and switches to the next etcd server. Use it when the current server is reachable, but its
  /// responses are unusable. The handlers get on_end() soon afterwards, but not from within this function.
  virtual void leave_endpoint(Instant now, std::string_view why) = 0;

 protected:
  ~Calls() = default;
};

}  // namespace shoal::etcd
