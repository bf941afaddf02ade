#include "app/cli/control_answer.h"

#include <algorithm>
#include <iterator>
#include <tuple>

#include "admin/api.h"
#include "app/cli/control_text.h"
#include "app/cli/event_text.h"
#include "app/cli/status_text.h"
#include "app/cli/task_choice.h"
#include "base/pattern.h"

namespace shoal::app {
namespace {

using config::Command;

bool is_asked_for(const Command& command, const admin::Member& member) {
  return (command.subject.empty() || fits_pattern(command.subject, member.name)) &&
         (command.status.empty() || command.status == member.status.text()) &&
         (command.of_role.empty() || command.of_role == tag_of(member, "role")) &&
         has_all_tags(member.tags, command.tags);
}

bool is_asked_for(const Command& command, const admin::Server& server) {
  if (!has_all_tags(server.tags.value_or(admin::TagPairs()), command.tags)) return false;
  if (command.subject.empty()) return true;
  const std::string_view columns[] = {server.node, server.key,     server.server,
                                      server.pool, server.address, server.state.text()};
  return std::any_of(std::begin(columns), std::end(columns),
                     [&command](std::string_view text) { return fits_pattern(command.subject, text); });
}

/// Well or not, and why: a health check's log shows both streams.
ControlOutcome tell_health(const Command& command, const admin::Health& health, const std::string& body) {
  const std::string word = command.ready ? "ready" : "healthy";
  ControlOutcome out;
  if (command.json) out.out = body + "\n";
  if (health.healthy) {
    if (!command.json) out.out = word + ": " + plain_text(health.reason) + "\n";
  } else {
    out.exit_code = kExitFailed;
    out.errors.push_back("not " + word + ": " + plain_text(health.reason));
  }
  return out;
}

}  // namespace

ControlOutcome tell_answer(const Command& command, int status, const std::string& body) {
  if (command.kind == Command::Kind::kHealth && (status == 200 || status == 503)) {
    admin::Health health;
    if (admin::from_json(body, health) && health.healthy == (status == 200)) return tell_health(command, health, body);
  }
  if (status != 200) {
    const auto error = admin::error_from_json(body);
    const bool later = status == 503 || status == 504;
    return failed(later ? kExitTemporary : kExitFailed,
                  plain_text(error.value_or("it answered " + std::to_string(status) + " without a reason")));
  }
  const auto unreadable = [] { return failed(kExitFailed, kNoShoalAnswers); };
  ControlOutcome out;
  if (command.kind == Command::Kind::kHealth) return unreadable();
  if (command.kind == Command::Kind::kStatus) {
    admin::Status told;
    if (!admin::from_json(body, told)) return unreadable();
    out.out = command.json ? body + "\n" : status_text(told, command.has_colours);
  } else if (command.kind == Command::Kind::kMembers) {
    std::vector<admin::Member> members;
    if (!admin::from_json(body, members)) return unreadable();
    if (!command.json && is_without_gossip(members)) out.errors.emplace_back(kServersAreElsewhere);
    std::erase_if(members, [&command](const admin::Member& member) { return !is_asked_for(command, member); });
    out.out = command.json ? admin::to_json(members) + "\n" : members_text(members, command.has_colours);
  } else if (command.kind == Command::Kind::kServers) {
    std::vector<admin::Server> servers;
    if (!admin::from_json(body, servers)) return unreadable();
    std::erase_if(servers, [&command](const admin::Server& server) { return !is_asked_for(command, server); });
    std::sort(servers.begin(), servers.end(), [](const admin::Server& a, const admin::Server& b) {
      return std::forward_as_tuple(a.pool, a.node, a.key, a.server, a.told_by.text()) <
             std::forward_as_tuple(b.pool, b.node, b.key, b.server, b.told_by.text());
    });
    out.out = command.json ? admin::to_json(servers) + "\n" : servers_text(servers, command.has_colours);
  } else if (command.kind == Command::Kind::kEvents) {
    ShownEvents told;
    if (!from_json(body, told)) return unreadable();
    for (const ShownEvent& event : told.events) {
      out.out += command.json ? event_json(event) + "\n" : event_text(event, command.has_colours);
    }
  } else if (command.kind == Command::Kind::kForceLeave || command.kind == Command::Kind::kEvent ||
             command.kind == Command::Kind::kSteer || command.kind == Command::Kind::kWeight) {
    if (command.json) out.out = "{}\n";
  } else {
    admin::KeysAnswer keys;
    if (!admin::from_json(body, keys)) return unreadable();
    out.out = command.json ? admin::to_json(keys) + "\n" : keys_text(keys, command.kind == Command::Kind::kKeysList);
    for (const admin::NodeError& error : keys.errors)
      out.errors.push_back(plain_text(error.node) + ": " + plain_text(error.message));
    if (keys.answered < keys.nodes)
      out.errors.push_back(std::to_string(keys.nodes - keys.answered) + " of " + std::to_string(keys.nodes) +
                           " members did not answer; run the command again before the next step");
    if (!keys.complete()) out.exit_code = kExitFailed;
  }
  return out;
}

}  // namespace shoal::app
