#include "certificates/acme/lego.h"

#include <algorithm>
#include <array>

#include "base/json.h"
#include "base/words.h"

namespace shoal::certificates {
namespace {

using Flags = std::vector<std::string>;

std::string object_with(std::string_view key, std::string_view value) {
  std::string out;
  JsonWriter json(out);
  json.begin_object();
  json.text(key, value);
  json.end_object();
  return out;
}

void add_dns_flags(const config::Acme& settings, const LegoAbilities& lego, Flags& out) {
  out.push_back("--dns=" + settings.dns);
  for (const std::string& resolver : settings.dns_resolvers) out.push_back("--dns.resolvers=" + resolver);
  if (settings.dns_wait == Duration{}) return;
  const std::string wait = std::to_string(to_ms(settings.dns_wait)) + "ms";
  out.push_back(lego.is_version_5    ? "--dns.propagation.wait=" + wait
                : lego.waits_for_dns ? "--dns.propagation-wait=" + wait
                                     : "--dns.disable-cp");
}

/// Returns the flags that lego 4 expects before its command.
Flags account_and_challenge_flags(const config::Acme& settings, const LegoAbilities& lego, const LegoCall& call) {
  Flags out = {"--accept-tos",       "--email=" + settings.email, "--server=" + settings.server,
               "--path=" + call.dir, "--key-type=ec256",          "--domains=" + call.name};
  if (!settings.eab_kid.empty()) out.emplace_back("--eab");
  const bool is_address = IpAddress::parse(call.name).has_value();
  if (is_address && lego.orders_addresses && !lego.is_version_5) out.emplace_back("--disable-cn");
  // An IP address has no DNS record that could hold the answer.
  if (settings.dns.empty() || is_address) {
    out.insert(out.end(), {"--http", "--http.webroot=" + call.webroot});
  } else {
    add_dns_flags(settings, lego, out);
  }
  return out;
}

/// Returns lego's command and its own flags. shoal decides by itself when a certificate is due, so it tells lego to
/// renew either always, or only on the last day.
Flags command_and_flags(const LegoAbilities& lego, LegoTask task) {
  if (task == LegoTask::kOrder) return {"run"};
  const bool asks = task == LegoTask::kAsk;
  if (lego.is_version_5) return {"run", asks ? "--renew-days=0" : "--renew-force", "--no-random-sleep"};
  return {"renew", asks ? "--days=0" : "--days=-1", "--no-random-sleep"};
}

}  // namespace

LegoAbilities LegoAbilities::from_help(std::string_view help, std::string_view renew_help) {
  const auto has = [](std::string_view text, std::string_view flag) { return text.find(flag) != std::string::npos; };
  const bool is_5 = !has(help, "--domains");
  return {.is_version_5 = is_5,
          .asks_for_advice = is_5 || has(renew_help, "--ari-disable"),
          .reads_binding_variables = is_5 || has(help, "LEGO_EAB_HMAC"),
          .waits_for_dns = is_5 || has(help, "--dns.propagation-wait"),
          .orders_addresses = is_5 || (has(help, "--disable-cn") && has(renew_help, "--profile"))};
}

std::vector<std::string> lego_argv(const config::Acme& settings, const LegoAbilities& lego, const LegoCall& call) {
  const Flags general = account_and_challenge_flags(settings, lego, call);
  Flags command = command_and_flags(lego, call.task);
  // Let's Encrypt puts IP addresses only into its certificates for six days.
  if (IpAddress::parse(call.name) && lego.orders_addresses &&
      host_and_port_of(settings.server).ends_with(".api.letsencrypt.org")) {
    command.emplace_back("--profile=shortlived");
  }
  Flags out = {"lego"};
  // lego 5 logs the authority's advice only at the level debug.
  if (lego.is_version_5) out.insert(out.end(), {"--log.format=text", "--log.level=debug"});
  out.insert(out.end(), command.begin(), command.end());
  out.insert(lego.is_version_5 ? out.end() : out.begin() + 1, general.begin(), general.end());
  return out;
}

std::vector<std::string> lego_variables(const config::Acme& settings, const LegoAbilities& lego) {
  // With this variable, lego 4.35 and later log for how long they sleep when the authority sends Retry-After. It adds
  // only the methods and URLs of requests to the output.
  std::vector<std::string> out = {"LEGO_DEBUG_ACME_HTTP_CLIENT=1"};
  if (!settings.ca_file.empty()) out.push_back("LEGO_CA_CERTIFICATES=" + settings.ca_file);
  if (!settings.eab_kid.empty() && lego.reads_binding_variables) {
    out.insert(out.end(), {"LEGO_EAB_KID=" + settings.eab_kid, "LEGO_EAB_HMAC=" + settings.eab_hmac});
  }
  return out;
}

std::vector<std::string> secrets_in(std::span<const std::string> environment) {
  // Shorter values, such as "true", would also match harmless words.
  constexpr std::size_t kSecretSizeMin = 6;
  constexpr std::array<std::string_view, 7> kHints = {"KEY", "TOKEN", "SECRET", "PASS", "HMAC", "AUTH", "CREDENTIAL"};
  std::vector<std::string> out;
  for (std::string_view value : environment) {
    const std::string_view name = take_until(value, '=');
    const auto is_in_name = [name](std::string_view hint) { return name.find(hint) != std::string_view::npos; };
    const bool is_secret = !name.ends_with("_FILE") && std::any_of(kHints.begin(), kHints.end(), is_in_name);
    if (is_secret && value.size() >= kSecretSizeMin) out.emplace_back(value);
  }
  return out;
}

std::string lego_file_stem(std::string_view name) {
  std::string stem(name);
  if (stem.starts_with('*')) stem[0] = '_';
  return stem;
}

std::string lego_account_dir(const config::Acme& settings) {
  std::string server(host_and_port_of(settings.server));
  std::replace(server.begin(), server.end(), ':', '_');
  return "accounts/" + server + "/" + settings.email;
}

std::string certificate_url_in(std::string_view json) {
  JsonReader reader(json);
  std::string url;
  reader.object([&](std::string_view key) { return key == "certUrl" ? reader.text(url) : reader.skip(); });
  return url;
}

std::string certificate_json_for(std::string_view name) { return object_with("id", name); }

AccountFormat account_format_of(std::string_view json) {
  if (JsonReader reader(json); !reader.skip() || !reader.at_end()) return AccountFormat::kUnregistered;
  if (json.find("\"accountURL\"") != std::string_view::npos) return AccountFormat::kVersion5;
  return json.find("\"uri\"") != std::string_view::npos ? AccountFormat::kVersion4 : AccountFormat::kUnregistered;
}

std::string account_to_look_up(const config::Acme& settings) { return object_with("email", settings.email); }

std::string_view host_and_port_of(std::string_view url) {
  const std::size_t scheme = url.find("://");
  if (scheme == std::string_view::npos) return {};
  url.remove_prefix(scheme + 3);
  url = url.substr(0, url.find_first_of("/?#"));
  return url.substr(url.rfind('@') + 1);
}

bool is_lets_encrypt(std::string_view server) { return host_and_port_of(server) == "acme-v02.api.letsencrypt.org"; }

}  // namespace shoal::certificates
