#include "cli/explain/url_text.h"

#include "base/json.h"
#include "cli/control_text.h"
#include "cli/show/services_text.h"
#include "cli/tasks/task_choice.h"

namespace shoal::cli {
namespace {

/// Returns the service if the request reaches a worker, and the service is not well.
const admin::Service* ill_service_of(const UrlVerdict& verdict) {
  const bool is_ill = verdict.result == UrlResult::kServed && verdict.service && !verdict.service->is_serving();
  return is_ill ? &*verdict.service : nullptr;
}

std::string url_headline(const UrlVerdict& verdict) {
  if (const admin::Service* const ill = ill_service_of(verdict)) {
    return "reaches a service that is " + plain_text(ill->phrase());
  }
  if (verdict.result == UrlResult::kRedirected) {
    return "is redirected (" + std::to_string(verdict.status) + ") to " + plain_text(verdict.location);
  }
  if (verdict.result == UrlResult::kAnswered) return "gets " + std::to_string(verdict.status) + " from the proxy";
  if (verdict.status != 0) return "gets " + std::to_string(verdict.status);
  switch (verdict.result) {
    case UrlResult::kServed: return "is served";
    case UrlResult::kOwnLines: return "reaches your own lines";
    case UrlResult::kChallenge: return "is answered by the proxy";
    case UrlResult::kHeld: return "reaches a task that is stopping or failing";
    case UrlResult::kAdding: return "is not served yet";
    case UrlResult::kNoCertificate: return "fails in the TLS handshake";
    case UrlResult::kRedirected:
    case UrlResult::kAnswered:
    case UrlResult::kStarting:
    case UrlResult::kMaintenance:
    case UrlResult::kClosed:
    case UrlResult::kAmbiguous:
    case UrlResult::kUnavailable:
    case UrlResult::kEmpty:
    case UrlResult::kRefused:
    case UrlResult::kNoRoute:
    case UrlResult::kNotListening: break;
  }
  return "is not served";
}

std::string url_verdict_json(const UrlVerdict& verdict) {
  std::string out;
  JsonWriter json(out);
  const auto write_list = [&json](std::string_view key, const std::vector<std::string>& texts) {
    json.key(key);
    json.begin_array();
    for (const std::string& text : texts) json.text(text);
    json.end_array();
  };
  admin::RouteList taken;
  if (verdict.route) taken.routes.push_back(*verdict.route);
  json.begin_object();
  json.text("url", verdict.url);
  if (!verdict.redirect.empty()) json.text("redirect", verdict.redirect);
  json.text("result", to_text(verdict.result));
  if (verdict.status != 0) json.number("status", verdict.status);
  if (!verdict.location.empty()) json.text("location", verdict.location);
  json.text("reason", verdict.reason);
  json.text("fix", verdict.fix);
  json.members_of(admin::to_json(taken));
  write_list("nearest", verdict.nearest);
  json.members_of(admin::to_json(verdict.servers));
  if (verdict.service) json.members_of(admin::to_json(std::vector{*verdict.service}));
  write_list("notes", verdict.notes);
  json.end_object();
  return out + "\n";
}

}  // namespace

std::string url_verdict_text(const UrlVerdict& verdict, Format format) {
  constexpr std::size_t kTasksShown = 12;
  if (format.json) return url_verdict_json(verdict);
  std::string out = verdict.url;
  if (!verdict.redirect.empty()) out += " is redirected (308), because its host has a certificate\n" + verdict.redirect;
  const admin::Service* const ill = ill_service_of(verdict);
  Tone tone = verdict.result < UrlResult::kHeld ? Tone::kGood : Tone::kBad;
  if (ill != nullptr) tone = tone_of_service(*ill);
  out += " " + toned(url_headline(verdict), tone, format.has_colours) + "\n";
  const auto add_line = [&out](std::string_view label, std::string_view text) {
    if (!text.empty())
      out.append("  ").append(label).append(9 - label.size(), ' ').append(plain_text(text)).append("\n");
  };
  add_line("why", verdict.reason);
  if (verdict.service) add_line("service", verdict_text(*verdict.service, false));
  if (verdict.route) {
    add_line("route", verdict.route->route + (verdict.route->strip_prefix ? ", whose path is stripped" : ""));
    add_line("backend", verdict.route->backend);
    for (const std::string& option : verdict.route->options) add_line("option", option);
  }
  for (const std::string& route : verdict.nearest) add_line("nearest", route);
  const TaskTable tasks(verdict.servers);
  for (std::size_t i = 0; i < verdict.servers.size() && i < kTasksShown; ++i) {
    const admin::Server& server = verdict.servers[i];
    add_line("task", tasks.task_of(server) + ": " + std::string(server.state.text()) +
                         (server.reason.empty() ? "" : ", " + server.reason));
  }
  if (verdict.servers.size() > kTasksShown) {
    add_line("", "and " + std::to_string(verdict.servers.size() - kTasksShown) + " more; `shoal servers` lists all");
  }
  for (const std::string& note : verdict.notes) add_line("note", note);
  add_line("fix", ill != nullptr ? ill->fix : verdict.fix);
  return out;
}

}  // namespace shoal::cli
