#include "cli/show/token_text.h"

#include <string>
#include <vector>

#include "base/safe_text.h"
#include "base/utc.h"
#include "cli/control_text.h"

namespace shoal::cli {
namespace {

std::string list_cell(const std::vector<std::string>& words, std::string_view if_none) {
  std::string out;
  for (const std::string& word : words) out.append(out.empty() ? "" : ", ").append(plain_text(word));
  return out.empty() ? std::string(if_none) : out;
}

std::string token_table(const std::vector<admin::TokenRow>& tokens) {
  constexpr std::size_t kUpToMinutes = 16;
  if (tokens.empty()) return "There are no tokens yet.\n";
  std::vector<std::vector<std::string>> rows = {
      {"ID", "KIND", "STATE", "TASKS", "EXPIRES (UTC)", "ROUTES", "BACKENDS", "NAME"}};
  for (const admin::TokenRow& token : tokens) {
    const bool is_operator = token.kind == "operator";
    const std::string expiry =
        token.expires_ms ? std::string(utc_text(*token.expires_ms / 1000, '-', ' ').view().substr(0, kUpToMinutes))
                         : "never";
    rows.push_back({plain_text(token.id), plain_text(token.kind), plain_text(token.state),
                    is_operator ? "-" : std::to_string(token.tasks), expiry, list_cell(token.routes, "-"),
                    list_cell(token.backends, "(all)"), token.name.empty() ? "-" : plain_text(token.name)});
  }
  return columns(rows);
}

std::string refusals_text(const admin::TokenList& list) {
  if (list.refusals.empty()) return list.reports_only ? "\nWith --require-token, nobody would be refused.\n" : "";
  std::string out = list.reports_only ? "\nWith --require-token, these would be refused:\n" : "\nThese are refused:\n";
  for (const admin::RefusalRow& row : list.refusals) {
    out.append(plain_text("  " + row.kind + " " + row.node + " at " + row.address + ": " + row.reason)).append("\n");
  }
  return out;
}

}  // namespace

Outcome show_new_token(const admin::NewToken& token, Format format) {
  return {0, (format.json ? to_json(token) : plain_text(token.token)) + "\n", {}};
}

Outcome tell_new_token(const ControlReply& reply, Format format) {
  admin::NewToken token;
  return reply.status == 200 && from_json(reply.body, token) ? show_new_token(token, format) : tell_failure(reply);
}

Outcome tell_token_list(const ControlReply& reply, Format format) {
  admin::TokenList list;
  if (reply.status != 200 || !from_json(reply.body, list)) return tell_failure(reply);
  return {0, format.json ? to_json(list) + "\n" : token_table(list.tokens) + refusals_text(list), {}};
}

Outcome tell_revocation(const ControlReply& reply, Format format) {
  admin::RevokedToken result;
  if (reply.status != 200 || !from_json(reply.body, result)) return tell_failure(reply);
  const std::string id = plain_text(result.about.id);
  Outcome out{0, "The token " + id + " is revoked at " + list_cell(result.confirmed_by, "") + ".\n", {}};
  if (format.json) out.out = to_json(result) + "\n";
  if (!result.missed_by.empty()) {
    out.errors.push_back("no answer from " + list_cell(result.missed_by, "") +
                         "; such a proxy's HAProxy sends requests to the token's tasks until its shoal has heard from "
                         "another proxy; bring it back and repeat this command, or stop those tasks");
  }
  if (!result.save_error.empty()) {
    out.errors.push_back("the revocation is not saved: " + plain_text(result.save_error) + "; add " + id +
                         " to trust.revoked");
  }
  if (!out.errors.empty()) out.exit_code = kExitFailed;
  if (result.reports_only) out.errors.emplace_back("note: the token's tasks stay while trust.report_only is set");
  if (result.reads_etcd.value_or(false)) {
    out.errors.emplace_back(
        "note: a task that also registers in etcd keeps getting requests, because tokens do not apply to etcd; stop "
        "it, or take away its access to etcd and delete its key");
  }
  return out;
}

}  // namespace shoal::cli
