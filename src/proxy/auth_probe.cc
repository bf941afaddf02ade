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

std::string auth_probe_fault(std::string_view name, const config::AuthServer& server, std::string_view answer) {
  take_word(answer);
  const std::string_view status = take_word(answer);
  const bool has_status = status.size() == 3 && std::all_of(status.begin(), status.end(), is_ascii_digit);
  if (has_status && status < "500") return {};
  std::string out = "the authentication server of auth=" + std::string(name);
  out += server.backend.empty() ? " at " + server.host + ":" + std::to_string(server.port)
                                : " in the backend " + server.backend;
  // HAProxy itself answers with these three if it gets no valid response.
  if (has_status && status != "502" && status != "503" && status != "504") {
    return out.append(" answers ").append(status).append("; read that server's log");
  }
  out += " does not answer within " + std::to_string(to_ms(kAuthProbeTimeout) / 1000) + " s, or is unavailable; ";
  if (!server.backend.empty()) return out + "start a task for that backend, or read the log of its tasks";
  return out + "start it, or correct its URL" + (server.uses_tls ? " or ca_file" : "") + " in proxy.auth";
}

}  // namespace shoal::proxy
