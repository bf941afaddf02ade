// Defines the request and response of POST /v1/renew, which makes `shoal task` replace its worker (the user's server)
// with a new process. A renewal can outlast the request timeout, so the client starts it with a random id and then
// polls with that id.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "admin/open_enum.h"

namespace shoal::admin {

/// The numeric values must match RenewRequest.action in shoal.proto.
enum class RenewAction : std::uint8_t {
  kCheck,   // The task reports whether it can renew its worker, and changes nothing.
  kBegin,   // The task starts a renewal, unless it has already seen the request's id.
  kPoll,    // The task reports on the renewal with the request's id.
  kReload,  // Like kBegin, but the task first rereads its settings and keys. `systemctl reload` uses this action.
  kUndo,    // Like kPoll, but the task first goes back to its old worker, if that can still serve.
  kUnknown,
};

struct RenewRequest {
  std::string name;  // This is the target task's node name. If it is empty, the target is the receiving task.
  OpenEnum<RenewAction> action;
  std::uint64_t id = 0;
  // A service manager's reload brings the variables of the task's unit. They are NAME=VALUE with a NUL after each, in
  // base64. Parts that do not fit into the request kReload come before it, with kCheck and the same id. Only the task's
  // own control socket takes them, because a forwarded request has no such fields.
  std::optional<std::string> variables{};
  std::optional<std::uint32_t> variables_at{};  // This is the offset of `variables` in the whole text.
};

enum class RenewState : std::uint8_t {
  kPossible,  // This is the positive response to kCheck.
  kRefused,   // Nothing was changed.
  kStopping,  // Nothing was changed, because the task is stopping.
  kRunning,
  kRenewed,
  kFailed,
  // The task reread its settings but kept its worker, because it did not start the worker (--attach) or is set to send
  // it SIGHUP instead.
  kReloaded,
  kForgotten,  // The task does not know the id, usually because it has restarted.
  kUnknown,
};

[[nodiscard]] std::span<const std::string_view> words_of(RenewAction);
[[nodiscard]] std::span<const std::string_view> words_of(RenewState);

/// LastOutput holds a worker's last lines of output, or tells the operator where to find them.
struct LastOutput {
  std::vector<std::string> lines;
  bool is_shared = false;     // If true, the lines come from a log that other workers write to as well.
  std::string where;          // This text completes the message "its output is in ...".
  std::string invocation_id;  // This is systemd's invocation ID for the task, if output goes to the journal.
  std::int64_t since_ms = 0;  // The worker was started at this Unix time.
};

struct RenewReport {
  OpenEnum<RenewState> state;
  std::string reason{};  // This explains a refusal or failure, or names the step in progress.
  std::string fix{};
  bool old_worker_serves = false;      // This is meaningful only if the renewal failed.
  std::vector<std::uint32_t> ports{};  // After a success, HAProxy reaches the new worker at these ports.
  LastOutput output{};
  // In a response to kCheck, this lists the task's backends, separated by spaces.
  std::string backends{};
  // This is the task's worker.probation. It is set while the new worker is on probation, and after a success.
  std::optional<std::int64_t> probation_ms{};
  std::optional<std::int64_t> warm_up_ms{};  // At the time of a success, this much of task.warm_up was left.
  // This counts the crashes of the task's earlier workers. It is absent if there were none.
  std::optional<std::uint32_t> crashes{};
  std::optional<bool> is_undone{};  // This is set if the renewal has failed because of kUndo.
  // In a response to kCheck, this is set if the worker would be stopped first, and some HAProxy cannot let requests
  // wait meanwhile.
  std::optional<bool> lacks_hold{};
  // After a return to the old worker, the HAProxies of these sidecars may still use the new worker's port.
  std::optional<std::vector<std::string>> unconfirmed{};
  // In a response to kCheck, this is set if the new worker can only start on another port than the old one.
  std::optional<bool> needs_new_port{};
  std::optional<bool> forwards_reload{};     // In a response to kCheck, this is set if kReload would keep the worker.
  std::optional<bool> is_untested{};         // After a success, this is set if the probation has seen no request.
  std::optional<std::string> unapplied{};    // After a reload, this says which changes are not in force, and why.
  std::optional<std::int64_t> limit_ms{};    // The task's own timeouts let a running renewal last this long in all.
  std::optional<std::string> directory{};    // The renewal has used this directory, whose path has no symlinks.
  std::optional<bool> inherits_directory{};  // This is set unless worker.dir is an absolute path.
  std::optional<std::string> warning{};      // This says that `directory` is probably not the one that was meant.
  std::optional<std::string> moved_link{};   // After a failure, these two are set as in TaskStatus.
  std::optional<std::string> link_fix{};
  // After a failure without an old worker, this is set if the task starts the last good release by itself.
  std::optional<bool> restarts_good_release{};
  // After a reload, this lists the changed settings that are in force. It may be empty.
  std::optional<std::string> applied{};
  // After a reload that has otherwise succeeded, this says why the changed routes may not be in force.
  std::optional<std::string> route_fault{};
  // If `fix` ends with the guess that a lock has stopped the new worker, this is the advice without that guess.
  std::optional<std::string> fix_without_lock{};
  // The probation has ended with this evidence against the new worker, which has decided nothing.
  std::optional<std::string> doubt{};
  std::optional<std::string> remark{};  // The operator should know this, whatever the result is.
};

/// Returns the warning for a task that has inherited a directory, although `meant` now leads to another one.
[[nodiscard]] std::string stale_directory_warning(const std::string& meant, const std::string& leads_to);

/// These two functions convert RenewRequest::variables.
[[nodiscard]] std::string encode_variables(std::span<const std::string_view> variables);
[[nodiscard]] std::optional<std::vector<std::string>> decode_variables(std::string_view text);

[[nodiscard]] std::string to_json(const RenewRequest& request);
/// Returns an error message, or an empty string if the request is valid.
[[nodiscard]] std::string read_request(std::string_view text, RenewRequest& out);
[[nodiscard]] std::string to_json(const RenewReport& report);
[[nodiscard]] bool from_json(std::string_view text, RenewReport& out);

}  // namespace shoal::admin
