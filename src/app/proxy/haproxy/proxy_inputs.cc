#include "app/proxy/haproxy/proxy_inputs.h"

#include <algorithm>
#include <cerrno>
#include <utility>

#include "base/ascii.h"
#include "base/saved_text.h"
#include "base/words.h"
#include "config/auth.h"
#include "config/text.h"
#include "proxy/error_pages.h"
#include "reactor/fs/directory.h"
#include "reactor/fs/file.h"

namespace shoal::app {
namespace {

constexpr std::size_t kInputFileSizeMax = std::size_t{4} << 20;
constexpr std::size_t kPageFilesMax = 1000;

/// Finds out where the server's host name is known from. HAProxy's resolver asks only DNS servers, and would take a
/// server out whose name is known only from /etc/hosts.
void look_up_in_hosts_file(config::AuthServer& server) {
  if (!server.backend.empty() || IpAddress::parse(server.host)) return;
  server.needs_dns = server.host != "localhost";
  const Result<std::string> text = reactor::read_file("/etc/hosts", kInputFileSizeMax);
  for (std::string_view rest = text.ok() ? std::string_view(text.value()) : ""; !rest.empty();) {
    std::string_view line = take_until(rest, '\n');
    line = take_until(line, '#');
    const std::optional<IpAddress> address = IpAddress::parse(take_word(line));
    while (!line.empty()) {
      if (lowered(take_word(line)) != server.host) continue;
      server.needs_dns = false;
      std::optional<IpAddress>& listed = address && address->is_v4() ? server.listed_v4 : server.listed_v6;
      if (!listed) listed = address;
    }
  }
}

/// Completes a scheme from its files. Returns false if the scheme cannot be used at all.
bool complete_scheme(const std::string& name, const config::Proxy& settings, config::AuthScheme& scheme,
                     std::vector<InputFault>& faults) {
  const auto close = [&](const std::string& why) {
    faults.push_back({"proxy.auth", name + ": " + why, "routes with auth=" + name + " answer 503"});
    return false;
  };
  if (scheme.server) {
    config::AuthServer& server = *scheme.server;
    look_up_in_hosts_file(server);
    if (server.uses_tls && !settings.has_tls) return close("HAProxy is built without TLS; use an http:// URL");
    if (server.ca_file.empty()) return true;
    const Result<std::string> roots = reactor::read_file(server.ca_file, kInputFileSizeMax);
    if (!roots.ok()) return close(roots.error().message);
    if (roots.value().find("-----END CERTIFICATE-----") != std::string::npos) return true;
    const Result<std::string_view> text = text_from_file(roots.value());
    return close(server.ca_file + " " + (text.ok() ? "has no certificate; give a PEM file" : text.error().message));
  }
  if (scheme.users_file.empty()) return true;
  const Result<std::string> text = reactor::read_file(scheme.users_file, kInputFileSizeMax);
  if (!text.ok()) return close(text.error().message + "; give a file that the proxy's user can read");
  if (const std::string wrong = config::read_htpasswd(text.value(), scheme.users); !wrong.empty()) {
    faults.push_back(
        {"proxy.auth", name + ": " + scheme.users_file + " " + wrong, "the user of a wrong line cannot log in"});
  }
  return true;
}

void read_pages(const std::string& directory, ReadInputs& out) {
  const auto report = [&out](const std::string& text) {
    out.faults.push_back({"proxy.error_pages", text, "clients get the default page"});
  };
  const Result<std::vector<std::string>> files = reactor::regular_files_in(directory, kPageFilesMax);
  if (!files.ok()) return report(files.error().message + "; give a directory that the proxy's user can read");
  std::vector<std::string_view> names(proxy::kErrorPageNames.begin(), proxy::kErrorPageNames.end());
  names.push_back(proxy::kMaintenancePageName);
  bool has_any = false;
  for (const std::string_view name : names) {
    const std::string path = std::string(directory).append("/").append(name).append(".html");
    const Result<std::string> bytes = reactor::read_file(path, kInputFileSizeMax);
    if (!bytes.ok() && bytes.error().code == ENOENT) continue;
    has_any = true;
    const Result<std::string_view> text = bytes.ok() ? text_from_file(bytes.value()) : bytes.error();
    std::string html(text.ok() ? text.value() : "");
    if (!text.ok()) {
      report((bytes.ok() ? path + " " : "") + text.error().message);
    } else if (html.empty() || html.find('\0') != std::string::npos) {
      report(path + " is empty or not text; save the page as UTF-8");
    } else if (html.size() > proxy::kPageSizeMax) {
      report(path + " is larger than " + std::to_string(proxy::kPageSizeMax >> 10) +
             " KiB; load its images from elsewhere");
    } else {
      out.inputs.pages.emplace(name, std::move(html));
    }
  }
  for (const std::string& file : files.value()) {
    const std::string_view name = std::string_view(file).substr(file.rfind('/') + 1);
    const bool is_meant = name.ends_with(".html") && !name.empty() && is_ascii_digit(name[0]);
    if (is_meant && std::find(names.begin(), names.end(), name.substr(0, name.size() - 5)) == names.end()) {
      return report(std::string(directory).append("/").append(name).append(
          " is never sent; name each page after one status of the proxy's, as in 503.html"));
    }
  }
  if (!has_any) report(directory + " has no page; name them like 404.html, 503.html and maintenance.html");
}

}  // namespace

ReadInputs read_proxy_inputs(const config::Proxy& settings) {
  ReadInputs out;
  for (auto [name, scheme] : settings.auth) {
    if (complete_scheme(name, settings, scheme, out.faults)) out.inputs.auth.emplace(name, std::move(scheme));
  }
  if (!settings.error_pages.empty()) read_pages(settings.error_pages, out);
  return out;
}

}  // namespace shoal::app
