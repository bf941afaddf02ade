#include "haproxy/advice/added_lines.h"

#include <algorithm>
#include <array>
#include <string>

#include "haproxy/advice/request_rules.h"
#include "haproxy/advice/retry_guard.h"
#include "haproxy/advice/shipped_rules.h"

namespace shoal::haproxy {
namespace {

using Sharing = AddedLine::Sharing;

constexpr std::array kAddedLines = std::to_array<AddedLine>({
    {"timeout connect", Sharing::kOption, "A request gives up on an address that does not answer.", "timeout connect"},
    {"timeout queue", Sharing::kOption, "", "timeout queue"},
    {"default-server weight", Sharing::kWeight, "The `server` lines get the weight that tasks have."},
    {"option redispatch", Sharing::kOption, "A retry goes to another server.", "option redispatch"},
    {"retry-on conn-failure empty-response", Sharing::kOption, "A request is repeated if its worker dies.", "retry-on"},
    {kRetryGuard, Sharing::kHarmless, "Only idempotent requests are sent twice."},
    {kUpgradeGuard, Sharing::kHarmless, "A client cannot switch to a protocol whose requests no rule sees."},
    {kConnectGuard, Sharing::kRule, "A client cannot open a tunnel to a worker."},
    {kUploadGuard, Sharing::kHarmless, "A refused HTTP/2 upload cannot take in the next client's request."},
    {"http-request lua.shoal_hold if", Sharing::kRule, "The hold: requests wait until shoal has added the servers."},
    {"http-request pause", Sharing::kRule},
    {"http-request set-var(txn.shoal_next)", Sharing::kRule,
     "The hand-over: after a reload, the old process passes requests on to the new one."},
    {"http-request set-header Shoal-Backend", Sharing::kRule},
    {kBackendHeaderGuard, Sharing::kRule},
    {"http-request del-header Shoal-Cookie if", Sharing::kRule},
    {"http-request disable-l7-retry if", Sharing::kRule},
    {"http-request set-timeout", Sharing::kRule},
    {"http-request del-header", Sharing::kRule},
    {"http-request allow", Sharing::kAllow, "Your rules have run in the old process, so the new one skips them."},
    {"http-response allow", Sharing::kHarmless},
    {"http-after-response allow", Sharing::kHarmless},

    {"stats socket", Sharing::kNever, "shoal adds and removes servers through this socket."},
    {"hard-stop-after", Sharing::kNever, "An old process ends so long after a reload."},
    {"tune.lua.bool-sample-conversion", Sharing::kNever, "These versions warn of any script without this."},
    {"lua-load", Sharing::kNever, "This script comes with shoal."},
    {kSteeringLine, Sharing::kNever, "shoal steers the hold and the hand-over by this."},
    {"set-var proc.shoal_maxconn", Sharing::kNever, "The hold stays below this `maxconn` of a frontend."},
    {"option idle-close-on-response", Sharing::kNever, "A reload closes no connection just as a request arrives."},
    {"http-request lua.shoal_hold_at_start", Sharing::kNever, "After a reload, this waits for shoal's servers."},
    {"tcp-request content lua.shoal_hold", Sharing::kNever, "After a reload, this waits for shoal's servers."},
    {"tcp-request content set-var(txn.shoal_stopping", Sharing::kNever, "It corrects `nbsrv` in an old process."},
    {"http-request set-var(txn.shoal_stopping", Sharing::kNever, "Here `nbsrv` is wrongly 0, so this raises it."},
    {"timeout client 24d", Sharing::kNever, "The old process applies your timeouts."},
    {"option forwardfor except", Sharing::kNever, "The old process has added the client's address."},
    {kLastTryDelay, Sharing::kNever, "The next rules may wait until `timeout server` ends."},
    {"ignore-persist", Sharing::kNever, "After a hand-over, the new process sets the cookie."},
    {"server next", Sharing::kNever, "Keep this line: it is HAProxy's next process, not a worker."},
    {"tcp-response content accept if { method", Sharing::kNever, "A request reaches at most two workers."},
    {kLastTryRule, Sharing::kNever, "This answers 502 if the last worker dies."},
    {"http-request set-header Shoal-Cookie", Sharing::kNever, "The cookie survives the hand-over."},
    {"use-server", Sharing::kNever, "After a reload, this hands requests over."},
    {"server-template", Sharing::kNever, "shoal puts tasks into these slots."},
    {"server tls-files", Sharing::kNever, "HAProxy loads these files for shoal's servers."},
});

}  // namespace

const AddedLine* find_added_line(std::string_view text) {
  const auto* const found = std::find_if(kAddedLines.begin(), kAddedLines.end(),
                                         [text](const AddedLine& row) { return text.starts_with(row.beginning); });
  return found == kAddedLines.end() ? nullptr : found;
}

std::vector<ConfigEdit> explain_added_lines(const Configuration& config, const IsAdded& is_added) {
  std::vector<ConfigEdit> edits;
  for (const ConfigSection& section : config.sections()) {
    if (section.kind == SectionKind::kDefaults) continue;
    for (const ConfigLine& line : section.lines) {
      const AddedLine* const row = is_added(line) ? find_added_line(line.text()) : nullptr;
      if (row == nullptr || row->comment.empty()) continue;
      edits.push_back({ConfigEdit::Kind::kComment, line.file, line.number, std::string(row->comment)});
    }
  }
  return edits;
}

}  // namespace shoal::haproxy
