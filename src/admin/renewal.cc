#include "admin/renewal.h"

#include <array>

#include "admin/json_fields.h"
#include "base/base64.h"
#include "base/words.h"

namespace shoal::admin {

std::span<const std::string_view> words_of(RenewAction) {
  static constexpr auto kWords = std::to_array<std::string_view>({"check", "begin", "poll", "reload", "undo"});
  return kWords;
}

std::span<const std::string_view> words_of(RenewState) {
  static constexpr auto kWords = std::to_array<std::string_view>(
      {"possible", "refused", "stopping", "running", "renewed", "failed", "reloaded", "forgotten"});
  return kWords;
}

template <typename V>
void visit(V& v, RenewRequest& x) {
  v("name", x.name);
  v("action", x.action);
  v("id", x.id);
  v("variables", x.variables);
  v("variables_at", x.variables_at);
}

template <typename V>
void visit(V& v, RenewReport& x) {
  v("state", x.state);
  v("reason", x.reason);
  v("fix", x.fix);
  v("old_worker_serves", x.old_worker_serves);
  v("ports", x.ports);
  v("output", x.output.lines);
  v("output_is_shared", x.output.is_shared);
  v("output_in", x.output.where);
  v("invocation_id", x.output.invocation_id);
  v("since_ms", x.output.since_ms);
  v("backends", x.backends);
  v("probation_ms", x.probation_ms);
  v("warm_up_ms", x.warm_up_ms);
  v("crashes", x.crashes);
  v("is_undone", x.is_undone);
  v("lacks_hold", x.lacks_hold);
  v("unconfirmed", x.unconfirmed);
  v("needs_new_port", x.needs_new_port);
  v("forwards_reload", x.forwards_reload);
  v("is_untested", x.is_untested);
  v("unapplied", x.unapplied);
  v("restarts_good_release", x.restarts_good_release);
  v("applied", x.applied);
  v("route_fault", x.route_fault);
  v("limit_ms", x.limit_ms);
  v("directory", x.directory);
  v("inherits_directory", x.inherits_directory);
  v("warning", x.warning);
  v("moved_link", x.moved_link);
  v("link_fix", x.link_fix);
  v("fix_without_lock", x.fix_without_lock);
  v("doubt", x.doubt);
  v("remark", x.remark);
}

std::string stale_directory_warning(const std::string& meant, const std::string& leads_to) {
  return "the renewal has used the directory in which the task was started, but " + meant + " now leads to " +
         leads_to + "; set worker.dir to " + meant + ", so that each renewal follows it";
}

std::string encode_variables(std::span<const std::string_view> variables) {
  std::string all;
  for (const std::string_view variable : variables) all.append(variable).push_back('\0');
  return base64_text(as_bytes(all));
}

std::optional<std::vector<std::string>> decode_variables(std::string_view text) {
  std::vector<std::uint8_t> memory(text.size());
  const std::optional<std::size_t> size = base64_decode(text, memory);
  if (!size) return std::nullopt;
  std::vector<std::string> variables;
  for (std::string_view rest = as_text(Bytes(memory).first(*size)); !rest.empty();) {
    variables.emplace_back(take_until(rest, '\0'));
  }
  return variables;
}

std::string to_json(const RenewRequest& request) { return object_json(request); }

std::string read_request(std::string_view text, RenewRequest& out) {
  if (!read_object_json(text, out)) return "the body must be a JSON object with name, action and id";
  if (out.action == RenewAction::kUnknown) return "action must be check, begin, poll, reload or undo";
  return out.id == 0 && out.action != RenewAction::kCheck ? "id must be a random number above 0" : "";
}

std::string to_json(const RenewReport& report) { return object_json(report); }

bool from_json(std::string_view text, RenewReport& out) { return read_object_json(text, out); }

}  // namespace shoal::admin
