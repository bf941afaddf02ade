#include "proxy/auth_probe.h"

#include <algorithm>

#include "base/ascii.h"
#include "base/words.h"
#include "proxy/auth_rules.h"
#include "route/route.h"

namespace shoal::proxy {

std::string auth_probe_request(std::string_view name, const config::AuthServer& server, std::string_view route) {
  const std::string_view pattern = route::host_of(route);
  const std::size_t stars = std::min(pattern.find_first_not_of('*'), pattern.size());
  const std::string host = std::string(stars > 0 ? "www" : "").append(pattern.substr(stars));
  const std::string path(route::path_of(route).empty() ? "/" : route::path_of(route));
  std::string out = "GET " + server.target + " HTTP/1.1\r\n";
  const auto add = [&out](std::string_view header, std::string_view value) {
    out.append(header).append(": ").append(value).append("\r\n");
  };
  add("host", authority_of(server));
  add("connection", "close");
  add("user-agent", "shoal");
  add("shoal-auth", name);
  add("x-forwarded-for", "127.0.0.1");
  add("x-forwarded-method", "GET");
  add("x-forwarded-proto", "https");
  add("x-forwarded-host", host);
  add("x-forwarded-uri", path);
  add("x-original-method", "GET");
  add("x-original-url", "https://" + host + path);
  return out + "\r\n";
}

bool has_status_line(std::string_view answer) { return answer.find('\n') != std::string_view::npos; }

std::string auth_server_text(std::string_view name, const config::AuthServer& server) {
  const std::string place = server.backend.empty() ? " at " + server.host + ":" + std::to_string(server.port)
                                                   : " in the backend " + server.backend;
  return "the authentication server of auth=" + std::string(name) + place;
}

AuthVerdict judge_auth_probe(std::string_view name, const config::AuthServer& server, std::string_view answer) {
  take_word(answer);
  const std::string status(take_word(answer));
  const bool has_status = status.size() == 3 && std::all_of(status.begin(), status.end(), is_ascii_digit);
  const std::string who = auth_server_text(name, server);
  if (status == "404" || status == "405") return {false, who + " answers " + status, "correct the URL in proxy.auth"};
  if (has_status && status < "500") return {};
  // HAProxy itself answers with these three if it gets no valid response.
  if (has_status && status != "502" && status != "503" && status != "504") {
    return {true, who + " answers " + status, "read that server's log"};
  }
  const std::string fix = !server.backend.empty() ? "start a task for that backend, or read the log of its tasks"
                          : server.uses_tls       ? "start it, or correct its URL or ca_file in proxy.auth"
                                                  : "start it, or correct its URL in proxy.auth";
  const std::string dns_check = server.needs_dns ? "check that DNS resolves " + server.host + "; if it does, " : "";
  return {true, who + " does not answer, or is unavailable", dns_check + fix};
}

}  // namespace shoal::proxy
