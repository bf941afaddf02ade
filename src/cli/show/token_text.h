// Turns the responses of the endpoints for tokens into the output of `shoal token`.
#pragma once

#include "admin/tokens.h"
#include "cli/outcome.h"
#include "cli/show/control_answer.h"

namespace shoal::cli {

[[nodiscard]] Outcome show_new_token(const admin::NewToken& token, Format format);
[[nodiscard]] Outcome tell_new_token(const ControlReply& reply, Format format);
[[nodiscard]] Outcome tell_token_list(const ControlReply& reply, Format format);
[[nodiscard]] Outcome tell_revocation(const ControlReply& reply, Format format);

}  // namespace shoal::cli
