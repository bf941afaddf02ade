#include "cli/show/control_answer.h"

#include <algorithm>
#include <iterator>
#include <set>
#include <tuple>

#include "admin/api.h"
#include "base/json.h"
#include "base/pattern.h"
#include "cli/client/member_views.h"
#include "cli/control_text.h"
#include "cli/show/event_text.h"
#include "cli/show/services_text.h"
#include "cli/show/status_text.h"
#include "cli/tasks/task_choice.h"

namespace shoal::cli {
namespace {

bool is_asked_for(const MemberFilter& filter, const admin::Member& member) {
  return (filter.name.empty() || fits_pattern(filter.name, member.name)) &&
         (filter.status.empty() || filter.status == member.status.text()) &&
         (filter.role.empty() || filter.role == tag_of(member, "role")) && has_all_tags(member.tags, filter.tags);
}

bool is_asked_for(const std::string& pattern, const std::vector<std::string>& tags, const admin::Server& server) {
  if (!has_all_tags(server.tags.value_or(admin::TagPairs()), tags)) return false;
  if (pattern.empty()) return true;
  const std::string_view columns[] = {server.node, server.key,     server.server,
                                      server.pool, server.address, server.state.text()};
  return std::any_of(std::begin(columns), std::end(columns),
                     [&pattern](std::string_view text) { return fits_pattern(pattern, text); });
}

Outcome tell_keys(const ControlReply& reply, Format format, bool lists) {
  admin::KeysAnswer keys;
  if (!read_answer(reply, keys)) return tell_failure(reply);
  Outcome out;
  out.out = format.json ? admin::to_json(keys) + "\n" : keys_text(keys, lists);
  for (const admin::NodeError& error : keys.errors)
    out.errors.push_back(plain_text(error.node) + ": " + plain_text(error.message));
  if (keys.answered < keys.nodes)
    out.errors.push_back(std::to_string(keys.nodes - keys.answered) + " of " + std::to_string(keys.nodes) +
                         " members did not answer; run the command again before the next step");
  if (!keys.warning.empty()) out.errors.push_back("warning: " + plain_text(keys.warning));
  if (!keys.complete()) out.exit_code = kExitFailed;
  return out;
}

}  // namespace

Outcome tell_failure(const ControlReply& reply) { return failed(error_in(reply)); }

Outcome tell_done(const ControlReply& reply, Format format) {
  if (!is_confirmation(reply)) return tell_failure(reply);
  return {0, format.json ? "{}\n" : "", {}};
}

Outcome tell_health(const ControlReply& reply, Format format, bool asks_ready) {
  admin::Health health;
  if (!admin::from_json(reply.body, health) || reply.status != (health.healthy ? 200 : 503)) return tell_failure(reply);
  const std::string word = asks_ready ? "ready" : "healthy";
  Outcome out;
  if (format.json) out.out = reply.body + "\n";
  if (health.healthy) {
    if (!format.json) out.out = word + ": " + plain_text(health.reason) + "\n";
  } else {
    out.exit_code = kExitFailed;
    out.errors.push_back("not " + word + ": " + plain_text(health.reason));
  }
  return out;
}

Outcome tell_status(const ControlReply& reply, Format format) {
  admin::Status told;
  if (!read_answer(reply, told)) return tell_failure(reply);
  Outcome out;
  out.out = format.json ? reply.body + "\n" : status_text(told, format.has_colours);
  return out;
}

Outcome tell_members(const ControlReply& reply, Format format, const MemberFilter& filter) {
  std::vector<admin::Member> members;
  if (!read_answer(reply, members)) return tell_failure(reply);
  Outcome out;
  if (!format.json && is_without_gossip(members)) out.errors.emplace_back(kServersAreElsewhere);
  std::erase_if(members, [&](const admin::Member& member) { return !is_asked_for(filter, member); });
  out.out = format.json ? admin::to_json(members) + "\n" : members_text(members, format.has_colours);
  return out;
}

Outcome tell_servers(std::vector<admin::Server> servers, std::vector<admin::Service> services, Format format,
                     const std::string& pattern, const std::vector<std::string>& tags) {
  Outcome out;
  std::erase_if(servers, [&](const admin::Server& server) { return !is_asked_for(pattern, tags, server); });
  std::set<std::string_view> backends;
  for (const admin::Server& server : servers) backends.insert(server.pool);
  std::erase_if(services, [&](const admin::Service& service) {
    const bool is_named = pattern.empty() ? tags.empty() : fits_pattern(pattern, service.backend);
    return !is_named && !backends.contains(service.backend);
  });
  std::sort(servers.begin(), servers.end(), [](const admin::Server& a, const admin::Server& b) {
    return std::forward_as_tuple(a.pool, a.node, a.key, a.server, a.told_by.text()) <
           std::forward_as_tuple(b.pool, b.node, b.key, b.server, b.told_by.text());
  });
  if (!format.json) {
    out.out = servers_text(servers, format.has_colours) + ill_services_text(services, format.has_colours);
    return out;
  }
  JsonWriter json(out.out);
  json.begin_object();
  json.members_of(admin::to_json(servers));
  if (!services.empty()) json.members_of(admin::to_json(services));
  json.end_object();
  out.out += "\n";
  return out;
}

Outcome tell_events(const ControlReply& reply, Format format) {
  ShownEvents told;
  if (!read_answer(reply, told)) return tell_failure(reply);
  Outcome out;
  for (const ShownEvent& event : told.events) {
    out.out += format.json ? event_json(event) + "\n" : event_text(event, format.has_colours);
  }
  return out;
}

Outcome tell_key_list(const ControlReply& reply, Format format) { return tell_keys(reply, format, true); }

Outcome tell_key_change(const ControlReply& reply, Format format) { return tell_keys(reply, format, false); }

}  // namespace shoal::cli
