#include "admin/maintenance.h"

#include <charconv>

#include "admin/json_fields.h"
#include "admin/sidecar_report.h"
#include "base/safe_text.h"
#include "base/words.h"

namespace shoal::admin {
namespace {

bool is_valid(const MaintenanceRequest& request) {
  const std::string question = question_of(request);
  return (request.wish.empty() || request.wish == "maint" || request.wish == "ready") && !request.backend.empty() &&
         request.backend.find(' ') == std::string::npos && question.size() <= kQuestionSizeMax &&
         plain_text(question) == question;
}

}  // namespace

template <typename V>
void visit(V& v, MaintenanceRequest& x) {
  v("backend", x.backend);
  v("wish", x.wish);
  v("message", x.message);
  v("after", x.after);
}

std::string question_of(const MaintenanceRequest& request) {
  return std::string(kAskMaintenance) + std::to_string(request.after) + " " + request.wish + " " + request.backend +
         " " + request.message;
}

std::optional<MaintenanceRequest> parse_maintenance_question(std::string_view question) {
  if (!question.starts_with(kAskMaintenance)) return std::nullopt;
  question.remove_prefix(kAskMaintenance.size());
  MaintenanceRequest out;
  const std::string_view after = take_until(question, ' ');
  const auto [end, error] = std::from_chars(after.begin(), after.end(), out.after);
  out.wish = take_until(question, ' ');
  out.backend = take_until(question, ' ');
  out.message = question;
  if (error != std::errc() || end != after.end() || !is_valid(out)) return std::nullopt;
  return out;
}

std::string to_json(const MaintenanceRequest& request) { return object_json(request); }

std::string read_request(std::string_view text, MaintenanceRequest& out) {
  if (read_object_json(text, out) && is_valid(out)) return {};
  return R"(the request is not {"backend": "NAME", "wish": "maint", "message": "TEXT"} with one short line of text)";
}

}  // namespace shoal::admin
