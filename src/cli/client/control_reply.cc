#include "cli/client/control_reply.h"

#include "admin/api_error.h"
#include "base/json.h"
#include "base/safe_text.h"

namespace shoal::cli {

bool is_confirmation(const ControlReply& reply) {
  JsonReader reader(reply.body);
  return reply.status == 200 && reader.object([&reader](std::string_view) { return reader.skip(); }) && reader.at_end();
}

Error error_in(const ControlReply& reply, const ExitCodes& codes) {
  if (reply.status == 200) return {codes.garbled, kNoShoalAnswers, ErrorKind::kGarbled};
  Error error = admin::error_from_json(reply.status, reply.body);
  const bool is_later = reply.status == 503 || reply.status == 504;
  error.code = is_later ? codes.later : reply.status == 403 ? codes.denied : codes.refused;
  error.message = error.message.empty() ? "it answered " + std::to_string(reply.status) + " without a reason"
                                        : plain_text(error.message);
  return error;
}

}  // namespace shoal::cli
