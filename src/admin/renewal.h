// The request and the answer of POST /v1/renew. A renewal takes longer than a request may, so the command begins it
// under a random id, and then polls with that id.
#pragma once

#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "admin/open_enum.h"

namespace shoal::admin {

/// The numbers are those of RenewRequest.action in shoal.proto.
enum class RenewAction : std::uint8_t {
  kCheck,   // The task says whether it can renew its worker, and changes nothing.
  kBegin,   // It renews the worker, unless it knows the id already.
  kPoll,    // It reports on the renewal with this id.
  kReload,  // It rereads its settings and keys first, for a service manager's reload.
  kUnknown,
};

struct RenewRequest {
  std::string name;  // This is a node's name. It is empty for the task that is asked.
  OpenEnum<RenewAction> action;
  std::uint64_t id = 0;
};

enum class RenewState : std::uint8_t {
  kPossible,  // This answers a check.
  kRefused,   // Nothing was changed.
  kStopping,  // Nothing was changed, because the task is stopping.
  kRunning,
  kRenewed,
  kFailed,
  kReloaded,   // The settings were reread, and they do not allow a reload to replace the worker.
  kForgotten,  // The task does not know the id, usually because it has restarted.
  kUnknown,
};

[[nodiscard]] std::span<const std::string_view> words_of(RenewAction);
[[nodiscard]] std::span<const std::string_view> words_of(RenewState);

/// What a worker wrote last, or where that can be read.
struct LastOutput {
  std::vector<std::string> lines;
  bool is_shared = false;     // The lines come from a log that other workers write to as well.
  std::string where;          // This completes "its output is in ...".
  std::string invocation_id;  // If the output goes to the journal, this is systemd's id for the task's start.
  std::int64_t since_ms = 0;  // The worker was started at this Unix time.
};

struct RenewReport {
  OpenEnum<RenewState> state;
  std::string reason{};  // This says why the task refuses or the renewal has failed, or which step is running.
  std::string fix{};
  bool old_worker_serves = false;      // This counts after a failure.
  std::vector<std::uint32_t> ports{};  // After a success, HAProxy reaches the new worker at these ports.
  LastOutput output{};
  std::string backends{};  // A check returns the task's backends, in the form of the tag kBackendsTag.
};

/// Returns the refusal that stands for the answer of a task from before `shoal renew`.
[[nodiscard]] RenewReport too_old_to_renew();

[[nodiscard]] std::string to_json(const RenewRequest& request);
/// Returns what is wrong with the request, or an empty text.
[[nodiscard]] std::string read_request(std::string_view text, RenewRequest& out);
[[nodiscard]] std::string to_json(const RenewReport& report);
[[nodiscard]] bool from_json(std::string_view text, RenewReport& out);

}  // namespace shoal::admin
