#include "config/values.h"

#include <csignal>

#include <algorithm>
#include <array>
#include <charconv>
#include <vector>

#include "base/base64.h"
#include "base/saved_text.h"
#include "config/limits.h"
#include "config/placeholders.h"
#include "config/runtime_socket.h"
#include "config/text.h"

namespace shoal::config {
namespace {

constexpr std::size_t kNameBytesMax = 255;     // memberlist carries longer names; DNS and people do not.
constexpr std::size_t kPoolNameBytesMax = 64;  // As the announce messages.
constexpr std::size_t kServerNameBytesMax = 128;
constexpr std::size_t kPrefixBytesMax = 32;       // Leaves room for the rest of a server's name in 64.
constexpr std::size_t kSocketPathBytesMax = 107;  // sun_path less its end.
constexpr std::size_t kTagBytesMax = 255;
constexpr std::size_t kLabelBytesMax = 255;  // One byte of the packet holds its length.
constexpr std::size_t kHttpPathBytesMax = 1024;
constexpr Duration kDelayMax = 1h;
constexpr std::size_t kFilePathBytesMax = 4000;  // The kernel's 4,096 less the name of a file in it.

template <typename Int>
bool parse_whole(std::string_view text, Int& out) {
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), out);
  return !text.empty() && error == std::errc{} && end == text.data() + text.size();
}

bool is_name_byte(char c) {
  return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') || c == '.' || c == '_' ||
         c == ':' || c == '-';
}

/// What stands after "http:". It goes into a request's first line as it is, so it is one word.
std::string check_http_path(std::string_view path) {
  if (path.substr(0, 2) == "//")
    return "names a host, but the check goes to the worker's own port: write http:/path. For another port or Host "
           "header, set ready_port, ready_host, health_port or health_host";
  if (path.empty() || path[0] != '/') return "has no path that begins with a slash; write it as http:/healthz";
  if (path.size() > kHttpPathBytesMax) return "has a path of more than 1024 bytes";
  for (const char c : path) {
    if (c <= ' ' || c > '~' || c == '#')
      return "has a character that is not allowed in a URL path; percent-encode it, as in %20";
  }
  return {};
}

/// "HTTP:/Path" as "http:/Path": the way in small letters, what it is given as it is. "http:" becomes "http:/", because
/// a template such as "http:${path}" yields it when the variable is unset.
std::string with_plain_way(std::string_view text) {
  const std::size_t colon = std::min(text.find(':'), text.size());
  const std::string plain = lowered(text.substr(0, colon)) + std::string(text.substr(colon));
  return plain == "http:" ? "http:/" : plain;
}

/// A host name that a resolver could be asked for. Underscores are allowed: SRV names and container names have them.
bool is_host_name(std::string_view text) {
  if (text.empty() || text.size() > 253) return false;
  if (text.back() == '.') text.remove_suffix(1);
  for (const std::string_view label : split(text, '.')) {
    if (label.empty() || label.size() > 63 || label.front() == '-' || label.back() == '-') return false;
    for (const char c : label) {
      if (!is_name_byte(c) || c == ':' || c == '.') return false;
    }
  }
  return true;
}

bool looks_like_broken_v4(std::string_view text) {
  return text.find_first_not_of("0123456789.") == std::string_view::npos;
}

struct HostAndPort {
  std::string_view host;  // Without brackets.
  std::optional<std::uint16_t> port;
};

/// "host", "host:port", "[v6]", "[v6]:port", or a bare v6 address. Nothing when it is none of these.
std::optional<HostAndPort> split_host(std::string_view text) {
  HostAndPort out;
  std::string_view port;
  if (!text.empty() && text.front() == '[') {
    const std::size_t end = text.find(']');
    if (end == std::string_view::npos) return std::nullopt;
    out.host = text.substr(1, end - 1);
    const std::string_view rest = text.substr(end + 1);
    if (rest.empty()) return out;
    if (rest.front() != ':') return std::nullopt;
    port = rest.substr(1);
  } else if (std::count(text.begin(), text.end(), ':') == 1) {
    out.host = text.substr(0, text.find(':'));
    port = text.substr(text.find(':') + 1);
  } else {
    out.host = text;
    return out;
  }
  std::uint16_t number = 0;
  if (!parse_whole(port, number)) return std::nullopt;
  out.port = number;
  return out;
}

std::string check_alphabet(std::string_view text, std::size_t bytes_max, std::string_view what) {
  const bool good = !text.empty() && text.size() <= bytes_max && std::all_of(text.begin(), text.end(), is_name_byte);
  if (good) return {};
  return std::string(what) + " has 1 to " + std::to_string(bytes_max) + " characters out of A-Z a-z 0-9 . _ : -";
}

}  // namespace

std::string read_integer(std::string_view text, std::int64_t least, std::int64_t most, std::int64_t& out) {
  if (parse_whole(text, out) && out >= least && out <= most) return {};
  return "must be a whole number from " + std::to_string(least) + " to " + std::to_string(most);
}

std::string read_seed(std::string_view text, Seed& out) { return read_host_and_port(text, out, kGossipPort); }

std::string read_host_and_port(std::string_view text, Seed& out, std::uint16_t default_port) {
  constexpr std::string_view kForms = "write HOST, HOST:PORT, [IPV6]:PORT or srv:NAME";
  out = {};
  out.text = text;
  if (text.find(',') != std::string_view::npos) {
    return "is several seeds in one string; write a list in the file, or repeat the flag";
  }
  if (text.substr(0, 4) == "srv:") {
    out.kind = Seed::Kind::kSrv;
    out.host = text.substr(4);
    return is_host_name(out.host) ? std::string() : "is not a DNS name after srv:, such as srv:shoal.example.internal";
  }
  const auto parts = split_host(text);
  if (!parts || parts->host.empty()) return "is not a seed; " + std::string(kForms);
  if (parts->port == std::uint16_t{0}) return "has port 0, which is not valid here; " + std::string(kForms);
  out.port = parts->port.value_or(default_port);
  if (const auto addr = IpAddress::parse(parts->host)) {
    if (addr->is_unspecified() || addr->is_multicast())
      return "is not an address of one host; name a member of the cluster";
    out.kind = Seed::Kind::kAddress;
    out.address = Endpoint{*addr, out.port};
    return {};
  }
  if (!is_host_name(parts->host) || looks_like_broken_v4(parts->host)) return "is not a seed; " + std::string(kForms);
  out.kind = Seed::Kind::kHost;
  out.host = parts->host;
  return {};
}

std::string read_etcd_endpoint(std::string_view text, EtcdEndpoint& out) {
  constexpr std::string_view kForms = "write http://HOST:2379, https://HOST:2379 or HOST:2379";
  out = {};
  out.text = text;
  if (const std::size_t end = text.find("://"); end != std::string_view::npos) {
    const std::string scheme = lowered(text.substr(0, end));
    if (scheme != "http" && scheme != "https") return "has an unknown scheme; " + std::string(kForms);
    out.tls = scheme == "https";
    text = text.substr(end + 3);
  }
  if (!text.empty() && text.back() == '/') text.remove_suffix(1);
  if (text.find_first_of("/?#") != std::string_view::npos) {
    return "has a path, which an etcd endpoint must not; " + std::string(kForms) + ", and etcd.prefix for the keys";
  }
  if (text.find('@') != std::string_view::npos)
    return "has a user in it; set etcd.user and etcd.password_file, and " + std::string(kForms);
  const auto parts = split_host(text);
  if (!parts || parts->host.empty()) return "is not an address; " + std::string(kForms);
  if (parts->port == std::uint16_t{0}) return "has port 0, which is not valid here; " + std::string(kForms);
  out.port = parts->port.value_or(kEtcdPort);
  out.host = parts->host;
  if (const auto addr = IpAddress::parse(out.host)) {
    return addr->is_unspecified() || addr->is_multicast() ? "is not an address of one host; " + std::string(kForms)
                                                          : std::string();
  }
  const bool good = is_host_name(out.host) && !looks_like_broken_v4(out.host);
  return good ? std::string() : "is not an address; " + std::string(kForms);
}

/// etcd takes any bytes; a prefix with odd ones is a slip.
std::string check_etcd_prefix(std::string_view text) {
  if (text.empty()) return "is empty, so every key in etcd would be a server; set a prefix";
  if (text.size() > 255) return "is longer than 255 bytes";
  return has_control_bytes(text) ? "has a control character in it" : "";
}

std::string check_etcd_user(std::string_view text) {
  if (text.size() > 255) return "is longer than 255 bytes";
  if (text.find(':') != std::string_view::npos) return "has a colon; put the password in etcd.password_file";
  return has_control_bytes(text) ? "has a control character in it" : "";
}

std::string read_bind(std::string_view text, Bind& out) {
  const auto parts = split_host(text);
  const auto addr = parts ? IpAddress::parse(parts->host) : std::nullopt;
  if (!addr) return "is not a literal address; write ADDRESS, ADDRESS:PORT or [IPV6]:PORT, such as 0.0.0.0:7946";
  if (addr->is_multicast()) return "is a multicast address; bind an address of this host, or 0.0.0.0";
  out = Bind{*addr, parts->port};
  return {};
}

std::string read_advertise(std::string_view text, Advertise& out) {
  out = {};
  if (text == "auto") return {};
  if (const std::size_t slash = text.find('/'); slash != std::string_view::npos) {
    out.kind = Advertise::Kind::kNetwork;
    return read_cidr(text, out.network);
  }
  const auto parts = split_host(text);
  if (parts) {
    if (const auto addr = IpAddress::parse(parts->host)) {
      if (addr->is_unspecified() || addr->is_multicast())
        return "is not an address that others can reach; name one, or auto";
      if (parts->port == std::uint16_t{0}) return "has port 0; leave the port out, or name the one others reach";
      out.kind = Advertise::Kind::kAddress;
      out.addr = *addr;
      out.port = parts->port;
      return {};
    }
  }
  // The kernel's rule for an interface name: 1 to 15 bytes, no slash, no space.
  const bool is_interface = !text.empty() && text.size() <= 15 && !has_control_bytes(text) &&
                            text.find(' ') == std::string_view::npos && !looks_like_broken_v4(text);
  if (!is_interface) return "is not auto, an address, an interface name (eth0) or a network (10.0.0.0/8)";
  out.kind = Advertise::Kind::kInterface;
  out.interface_name = text;
  return {};
}

std::string read_cidr(std::string_view text, Cidr& out) {
  const auto cidr = Cidr::parse(text);
  if (!cidr) return "is not an address range; write it as 10.0.0.0/8 or fd00::/8";
  out = *cidr;
  return {};
}

bool is_bare_port(std::string_view text) {
  if (text.starts_with(':')) text.remove_prefix(1);
  return !text.empty() && text.find_first_not_of("0123456789") == std::string_view::npos;
}

std::string read_listen(std::string_view text, Endpoint& out) {
  const auto endpoint = is_bare_port(text) ? Endpoint::parse("0.0.0.0:" + std::string(text.substr(text.find(':') + 1)))
                                           : Endpoint::parse(text);
  if (!endpoint) {
    return "is not a port up to 65535, with or without a literal address; write 8080, 0.0.0.0:8080, [::]:8080, or 0 "
           "for any free port";
  }
  if (endpoint->addr.is_multicast()) return "is a multicast address; listen on an address of this host, or 0.0.0.0";
  out = *endpoint;
  return {};
}

std::string read_tag(std::string_view text, Tag& out) {
  const std::size_t equals = text.find('=');
  if (equals == std::string_view::npos || equals == 0) return "is not a tag; write name=value";
  const std::string_view name = text.substr(0, equals);
  if (name == "role" || name == "state" || name == "shoal" || name == "wish")
    return "sets the tag " + in_quotes(name) + ", which is reserved";
  return read_tag_name_and_value(name, text.substr(equals + 1), out);
}

std::string read_tag_name_and_value(std::string_view name, std::string_view value, Tag& out) {
  out = Tag{std::string(name), std::string(value)};
  if (has_control_bytes(name) || has_control_bytes(value)) return "has a control character in it";
  if (name.size() > kTagBytesMax || value.size() > kTagBytesMax) return "has a name or value longer than 255 bytes";
  return {};
}

std::string read_ready(std::string_view said, Worker& out) {
  const std::string plain = with_plain_way(said);
  const std::string_view text = plain;
  constexpr std::string_view kHttp = "http:";
  constexpr std::string_view kDelay = "delay:";
  if (text == "auto") {
    out.ready = Ready::kAuto;
  } else if (text == "notify") {
    out.ready = Ready::kNotify;
  } else if (text == "tcp") {
    out.ready = Ready::kTcp;
  } else if (text == "command" || text == "exec") {
    out.ready = Ready::kCommand;
  } else if (text.substr(0, kHttp.size()) == kHttp) {
    if (std::string wrong = check_http_path(text.substr(kHttp.size())); !wrong.empty()) return wrong;
    out.ready = Ready::kHttp;
    out.ready_path = text.substr(kHttp.size());
  } else if (text.substr(0, kDelay.size()) == kDelay) {
    const auto delay = parse_duration(text.substr(kDelay.size()));
    if (!delay || *delay > kDelayMax) return "has no delay up to 1h after the colon; write it as delay:1s";
    out.ready = Ready::kDelay;
    out.ready_delay = *delay;
  } else {
    return "is not one of auto, notify, http:/path, tcp, delay:1s, command" +
           did_you_mean(nearest(text, {"auto", "notify", "tcp", "http:/", "delay:1s", "command"}));
  }
  return {};
}

std::string read_health(std::string_view said, Worker& out) {
  const std::string plain = with_plain_way(said);
  const std::string_view text = plain;
  constexpr std::string_view kHttp = "http:";
  if (text == "off") {
    out.health = WorkerHealth::kOff;
  } else if (text == "tcp") {
    out.health = WorkerHealth::kTcp;
  } else if (text == "queue") {
    out.health = WorkerHealth::kQueue;
  } else if (text == "command" || text == "exec") {
    out.health = WorkerHealth::kCommand;
  } else if (text.substr(0, kHttp.size()) == kHttp) {
    if (std::string wrong = check_http_path(text.substr(kHttp.size())); !wrong.empty()) return wrong;
    out.health = WorkerHealth::kHttp;
    out.health_path = text.substr(kHttp.size());
  } else {
    return "is not one of off, http:/path, tcp, queue, command" +
           did_you_mean(nearest(text, {"off", "tcp", "queue", "http:/", "command"}));
  }
  return {};
}

std::string check_argv(const std::vector<std::string>& words) {
  if (words.size() > kListEntriesMax) return check_entry_count(words.size(), kListEntriesMax);
  if (words.empty() || words[0].empty()) return "is empty; name the program to run";
  for (const std::string& word : words) {
    if (word.find('\0') != std::string::npos) return "has a NUL in it";
  }
  return {};
}

std::string check_command(const std::vector<std::string>& words) {
  if (std::string wrong = check_argv(words); !wrong.empty()) return wrong;
  for (const std::string& word : words) {
    const std::string_view unknown = unknown_placeholder(word);
    if (unknown.empty()) continue;
    return "has the placeholder " + std::string(unknown) +
           ", which is not one of {addr}, {port}, {fd}, {state_directory}; for a literal brace write {{";
  }
  return {};
}

std::string read_signal(std::string_view text, int& out) {
  struct Named {
    std::string_view name;
    int number;
  };
  constexpr std::array<Named, 7> kSignals = {{{"TERM", SIGTERM},
                                              {"INT", SIGINT},
                                              {"QUIT", SIGQUIT},
                                              {"HUP", SIGHUP},
                                              {"USR1", SIGUSR1},
                                              {"USR2", SIGUSR2},
                                              {"WINCH", SIGWINCH}}};
  std::string bare(text);
  std::transform(bare.begin(), bare.end(), bare.begin(),
                 [](char c) { return c >= 'a' && c <= 'z' ? static_cast<char>(c - 'a' + 'A') : c; });
  if (bare.substr(0, 3) == "SIG") bare.erase(0, 3);
  for (const Named& signal : kSignals) {
    if (signal.name == bare || std::to_string(signal.number) == bare) {
      out = signal.number;
      return {};
    }
  }
  if (bare == "KILL" || bare == "9") return "cannot be caught; shoal sends SIGKILL itself when the stop times out";
  return "is not one of SIGTERM, SIGINT, SIGQUIT, SIGHUP, SIGUSR1, SIGUSR2, SIGWINCH";
}

std::string read_key(std::string_view text, std::vector<std::uint8_t>& out) {
  // As much as a key and a bit, so that a longer text is told its size rather than that it is no base64.
  std::array<std::uint8_t, 1024> bytes{};
  text = unquoted(text);
  const auto size = base64_decode_key(text, bytes);
  if (const std::string pasted = pasted_character_in(text); !pasted.empty()) return "has " + pasted;
  if (!size) return "is not base64; write one line as `shoal keygen` prints it";
  if (*size != 16 && *size != 24 && *size != 32) {
    const std::string what = "is base64 of " + std::to_string(*size) + " bytes; an AES key has 16, 24 or 32";
    std::array<std::uint8_t, 1024> inner{};
    const auto inner_size = base64_decode_key(trimmed(as_text(Bytes(bytes).first(*size))), inner);
    if (*size > 0 && (inner_size == 16U || inner_size == 32U))
      return what + "; it is encoded twice, as Kubernetes shows its secrets: decode it once";
    if (text.find_first_not_of("0123456789abcdefABCDEF") == std::string_view::npos && text.size() == 64)
      return what + "; these seem to be hex digits: encode the bytes in base64, or make a key with `shoal keygen`";
    return what + ", make one with `shoal keygen`";
  }
  out.assign(bytes.begin(), bytes.begin() + static_cast<std::ptrdiff_t>(*size));
  return {};
}

std::string read_snapshot_dir(std::string_view text, std::string& out) {
  out.clear();
  if (text.empty() || text == "off") return {};
  out = text;
  return check_file_path(text);
}

std::string read_rpc_bind(std::string_view text, std::optional<Endpoint>& out) {
  out.reset();
  if (text == "off") return {};
  const auto parts = split_host(text);
  const auto addr = parts ? IpAddress::parse(parts->host) : std::nullopt;
  if (!addr || addr->is_multicast()) {
    return "is not a literal address of this host; write ADDRESS:PORT, such as 127.0.0.1:7373, or off";
  }
  out = Endpoint{*addr, parts->port.value_or(kRpcPort)};
  return {};
}

std::string read_http_bind(std::string_view text, std::optional<Endpoint>& out) {
  out.reset();
  if (text == "off") return {};
  const IpAddress loopback = *IpAddress::parse("127.0.0.1");
  std::uint16_t port = 0;
  if (parse_whole(text.substr(!text.empty() && text[0] == ':' ? 1 : 0), port)) {
    out = Endpoint{loopback, port};
    return {};
  }
  const auto parts = split_host(text);
  const auto addr = !parts                       ? std::nullopt
                    : parts->host == "localhost" ? std::optional<IpAddress>(loopback)
                                                 : IpAddress::parse(parts->host);
  if (!addr || addr->is_multicast()) {
    return "is neither a port nor a literal address of this host; write 7980 for loopback, 0.0.0.0:7980 for all "
           "networks, or off";
  }
  out = Endpoint{*addr, parts->port.value_or(kHttpPort)};
  return {};
}

std::string check_auth_key(std::string_view text) {
  const bool fits = !text.empty() && text.size() <= 255 && !has_control_bytes(text);
  return fits ? std::string() : "must be 1 to 255 bytes without control characters";
}

std::string read_control_socket(std::string_view text, Control& out) {
  out = {};
  if (text == "off") {
    out.kind = Control::Kind::kOff;
    return {};
  }
  out.kind = Control::Kind::kSocket;
  text = without_unix_scheme(text);
  out.socket = text;
  if (!text.empty() && text[0] == '@') {
    // An abstract name has no NUL at its end, but the byte in front of it.
    if (text.size() < 2 || text.size() > kSocketPathBytesMax + 1)
      return "is not an abstract name; write @ and 1 to 107 bytes after it";
    return has_control_bytes(text) ? "has a control character in it" : std::string();
  }
  if (text.find('/') == std::string_view::npos)
    return "is not a path of a UNIX socket, such as /run/shoal/web.sock; for an abstract name write @name, for none "
           "off";
  return check_socket_path(text);
}

std::string check_file_path(std::string_view text) {
  if (text.empty()) return "is empty; write a path, or leave the setting out";
  if (text.size() > kFilePathBytesMax) {
    return "has " + std::to_string(text.size()) + " bytes; a path has at most " + std::to_string(kFilePathBytesMax);
  }
  if (has_control_bytes(text)) return "has a control character in it";
  return {};
}

std::string check_label(std::string_view text) {
  if (text.size() > kLabelBytesMax) {
    return "has " + std::to_string(text.size()) + " bytes; a label has at most " + std::to_string(kLabelBytesMax);
  }
  if (has_control_bytes(text)) return "has a control character in it";
  return {};
}

std::string check_node_name(std::string_view text) {
  if (text.empty()) return "is empty; leave the setting out for a name made from the host name";
  if (text.size() > kNameBytesMax) {
    return "has " + std::to_string(text.size()) + " bytes; at most " + std::to_string(kNameBytesMax) + " are allowed";
  }
  if (has_control_bytes(text)) return "has a control character in it";
  return {};
}

std::string check_pool_name(std::string_view text) {
  return check_alphabet(text, kPoolNameBytesMax, "is not a valid backend name: a name");
}

std::string read_task_pool(std::string_view text, std::string& out) {
  if (text == "<none_backend>") return {};
  out = text;
  return check_pool_name(text);
}

std::string read_server_pattern(std::string_view text, std::string& out) {
  out = text;
  std::string letters = out;  // None but stars fits too.
  std::replace(letters.begin(), letters.end(), '*', 'x');
  return check_alphabet(letters, kServerNameBytesMax, "is not a valid server name (* is a wildcard): a name");
}

std::string check_server_prefix(std::string_view text) {
  // An empty prefix would make every server of HAProxy shoal's own.
  return check_alphabet(text, kPrefixBytesMax, "is not a valid server prefix: a prefix");
}

std::string check_socket_path(std::string_view text) {
  if (text.find('/') == std::string_view::npos)
    return "is not a path of a UNIX socket, such as /var/run/haproxy/admin.sock";
  if (text.size() > kSocketPathBytesMax) {
    return "has " + std::to_string(text.size()) + " bytes; the path of a UNIX socket has at most 107";
  }
  if (has_control_bytes(text)) return "has a control character in it";
  return {};
}

}  // namespace shoal::config
