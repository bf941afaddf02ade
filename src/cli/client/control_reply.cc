#include "cli/client/control_reply.h"

#include "admin/api_error.h"
#include "base/json.h"
#include "base/safe_text.h"

namespace shoal::cli {

bool is_confirmation(const ControlReply& reply) {
  JsonReader reader(reply.body);
  return reply.status == 200 && reader.object([&reader](std::string_view) { return reader.skip(); }) && reader.at_end();
}

Error error_in(const ControlReply& reply) {
  if (reply.status == 200) return {kExitFailed, kNoShoalAnswers, ErrorKind::kGarbled};
  Error error = admin::error_from_json(reply.status, reply.body);
  error.code = reply.status == 503 || reply.status == 504 ? kExitTemporary : kExitFailed;
  if (reply.status == 404 && error.kind == ErrorKind::kTooOld)
    error.message = "the running process: " + std::string(admin::kMemberTooOld);
  error.message = error.message.empty() ? "it answered " + std::to_string(reply.status) + " without a reason"
                                        : plain_text(error.message);
  return error;
}

}  // namespace shoal::cli
