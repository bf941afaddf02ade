#include "sidecar/runtime/step_replies.h"

namespace shoal::sidecar {
namespace {

/// Returns the reply as one line of printable ASCII.
ServerRetry::Text printable(std::string_view reply) {
  const auto is_blank = [](char c) { return c <= ' ' || c > '~'; };
  reply = reply.substr(0, ServerRetry::Text::capacity());
  while (!reply.empty() && is_blank(reply.back())) reply.remove_suffix(1);
  ServerRetry::Text text;
  for (const char& c : reply) SHOAL_ASSERT(text.append(std::string_view(is_blank(c) ? " " : &c, 1)));
  return text;
}

}  // namespace

void StepReplies::on_reply(Instant now, const haproxy::SessionEvent& event, Reporter& report) {
  using haproxy::Outcome;
  Server& server = table_[event.tag];
  if (!server.used) return;
  switch (event.outcome) {
    case Outcome::kDone:
      if (event.command == haproxy::CommandKind::kAddServer) report.log(EventKind::kServerAdded, server);
      if (event.command == haproxy::CommandKind::kAddServer && table_.stats_of(server) != nullptr)
        server.stats->traffic.on_added(now);
      if (event.command == haproxy::CommandKind::kAddServer) slots_.on_added(server, report);
      if (event.command == haproxy::CommandKind::kDelServer) report.log(EventKind::kServerDeleted, server);
      if (event.command == haproxy::CommandKind::kSetAddress) slots_.on_address_accepted(now, server);
      return;
    case Outcome::kNoCheck:  // The server was added without `check`, so there is no check to enable.
    case Outcome::kAlreadyThere:
    case Outcome::kNoSuchServer:
    case Outcome::kNotInMaintenance: return;  // The next read of the server table will show the actual state.
    case Outcome::kIdTaken: return server.retry.on_id_taken(positions_.is_id_taken_at_same_endpoint(server));
    case Outcome::kStillUsed: server.count_delete_refusal(); return server.retry.on_still_in_use(now, retry_policy_);
    case Outcome::kFixedWeights:
      if (slots_.on_fixed_weights(server, batch_.last_sent())) return;
      break;
    case Outcome::kStaticBalance:
      if (slots_.on_static_balance(server, batch_.last_sent(), session_.traits(), event.text, report)) return;
      break;
    case Outcome::kNoSuchBackend:
    case Outcome::kPermissionDenied:
    case Outcome::kNoSlot:
    case Outcome::kLeftOut:
    case Outcome::kWouldCrash:
    case Outcome::kRefused: break;
  }
  ++counts_.refused;
  if (!server.retry.begin_refusal(batch_.last_sent())) return;
  const haproxy::Traits& traits = session_.traits();
  refuse(now, server, event.outcome, printable(traits.dynamic_servers ? event.text : traits.fault), report);
}

void StepReplies::refuse(Instant now, Server& server, haproxy::Outcome why, std::string_view text,
                         Reporter& report) const {
  if (!server.retry.refuse(now, why, text, retry_policy_)) return;
  report.status_changed(server);
  report.log(EventKind::kServerRefused, server, server.retry.refusal_text());
}

}  // namespace shoal::sidecar
