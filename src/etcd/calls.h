// What the cores of this folder ask of an etcd cluster: calls, without a word about connections. Client carries them
// out.
#pragma once

#include <cstdint>

#include "base/containers.h"
#include "base/time.h"

namespace shoal::etcd {

enum class Method : std::uint8_t {
  // One request, one answer.
  kRange,
  kPut,
  kTxn,
  kLeaseGrant,
  kLeaseRevoke,
  kLeaseTimeToLive,
  kAuthenticate,
  kLeaseKeepAlive,
  // One request, and answers until somebody ends it.
  kWatch,
};

/// gRPC's status codes, as far as etcd uses them.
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

/// How a call ended.
struct CallEnd {
  Code code = Code::kUnknown;
  FixedString<200> text;  // For people, from the server or ours; printable. Empty where all went well.
};

using CallId = std::uint64_t;  // 0 = none.

/// A lease that its holder has to renew.
struct Lease {
  Instant end = kNever;  // By the holder's clock. kNever: there is none.
  Duration ttl{};
};

class CallHandler {
 public:
  /// One whole answer; `message` is borrowed until the call returns.
  virtual void on_message(Instant now, CallId call, Bytes message) = 0;
  /// Nothing follows for this call. A call whose connection broke ends with kUnavailable: what became of its request is
  /// not known.
  virtual void on_end(Instant now, CallId call, const CallEnd& end) = 0;
  /// What is lost if its calls are held up: see `within_lease`.
  [[nodiscard]] virtual Lease lease() const { return {}; }

 protected:
  ~CallHandler() = default;
};

class Calls {
 public:
  /// Waits for a connection where there is none: one with a single answer until its deadline, a watch for as long as
  /// it takes. Never calls back inside. `request` is copied. 0: too many calls are open. The handler must outlive it.
  [[nodiscard]] virtual CallId start(Instant now, Method method, Bytes request, CallHandler& handler) = 0;
  /// No callback follows. A call that has ended, and 0, are fine.
  virtual void cancel(CallId call) = 0;
  /// What this member of the cluster said cannot be right, or is not enough: all open calls end, another one is asked.
  /// Their ends are told soon, not inside.
  virtual void leave_endpoint(Instant now, std::string_view why) = 0;

 protected:
  ~Calls() = default;
};

}  // namespace shoal::etcd
