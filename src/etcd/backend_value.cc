#include "etcd/backend_value.h"

#include <algorithm>
#include <optional>

#include "base/ascii.h"
#include "base/json.h"
#include "base/words.h"

namespace shoal::etcd {
namespace {

constexpr std::string_view kForm = "; write IP:PORT, such as 10.0.3.7:8080 or [fd00::7]:8080";
constexpr std::uint16_t kWeightMost = 256;  // This is HAProxy's maximum weight.

std::string in_words(std::string_view what) { return std::string(what) + std::string(kForm); }

bool is_control(char c) { return static_cast<unsigned char>(c) < 0x20 || c == 0x7f; }

/// Explains why `text`, which failed to parse, is not a valid IP:PORT.
std::string what_is_wrong(std::string_view text) {
  if (text.empty()) return in_words("is empty");
  if (std::any_of(text.begin(), text.end(), is_control)) return in_words("has a control character in it");
  if (text.find("://") != std::string_view::npos) return in_words("is a URL");
  if (text.find_first_of(kWhiteSpace) != std::string_view::npos) return in_words("contains whitespace");
  const std::size_t colon = text.rfind(':');
  if (IpAddress::parse(text) || colon == std::string_view::npos) {
    const bool bare = text.front() != '[' && text.find(':') != std::string_view::npos;
    return in_words(bare ? "is an IPv6 address without brackets, or without a port" : "has no port");
  }
  const std::string_view host = text.substr(0, colon), port = text.substr(colon + 1);
  if (port.empty() || !std::all_of(port.begin(), port.end(), is_ascii_digit))
    return in_words("has no port after its colon");
  if (host.empty()) return in_words("has no address before its port");
  if (const auto addr = IpAddress::parse(host); addr && (host.front() != '[' || addr->raw().size() == 16)) {
    return in_words(host.find(':') != std::string_view::npos && host.front() != '['
                        ? "is an IPv6 address without brackets"
                        : "has a port that is not a number from 1 to 65535");
  }
  const bool is_name =
      std::any_of(host.begin(), host.end(), is_ascii_letter) && host.find(':') == std::string_view::npos;
  return in_words(is_name ? "has a host name instead of an IP address" : "has no valid IP address");
}

std::string read_address(std::string_view text, Endpoint& out) {
  const std::optional<Endpoint> place = Endpoint::parse(text);
  if (!place || (text.front() == '[' && place->addr.raw().size() == 4)) return what_is_wrong(text);
  if (place->port == 0) return in_words("has port 0, which is not valid here");
  if (place->addr.is_unspecified() || place->addr.is_multicast()) return in_words("is not an address of one host");
  out = *place;
  return {};
}

std::string read_state(JsonReader& json, std::string& state, BackendValue& out) {
  if (!json.text(state) || (state != "ready" && state != "draining" && state != "backup" && state != "guarded")) {
    return "has a \"state\" that is neither \"ready\" nor \"draining\" nor \"backup\" nor \"guarded\"";
  }
  out.draining = state == "draining";
  out.is_backup = out.is_backup || state == "backup";
  return {};
}

std::string read_weight(JsonReader& json, std::uint16_t& weight) {
  if (json.number(weight) && weight <= kWeightMost) return {};
  return "has a \"weight\" that is not a whole number from 0 to 256";
}

std::string read_pool(JsonReader& json, FixedString<64>& pool) {
  std::string name;
  if (!json.text(name)) return "has a \"backend\" that is not a string";
  if (!is_backend_name(name) || !pool.assign(name)) return "has a \"backend\" that is not a valid HAProxy name";
  return {};
}

/// Reads the well-formed tags and ignores the rest. `json` is passed by value so that a type error does not put the
/// caller's reader into its failed state.
void read_tags(JsonReader json, Tags& tags) {
  json.object([&](std::string_view name) {
    JsonReader member = json;
    json.skip();
    std::string value;
    bool is_text = false;
    if (!member.scalar(value, is_text) || (!is_text && value == "null") || name.empty()) return;
    const auto known = std::find_if(tags.begin(), tags.end(), [name](const auto& tag) { return tag.first == name; });
    if (known != tags.end()) {
      known->second = std::move(value);
    } else if (tags.size() < kTagsMax) {
      tags.emplace_back(name, std::move(value));
    }
  });
}

/// Returns true only for the JSON value `true`. Other types are not errors, because third-party programs may use the
/// same field names differently.
bool is_json_true(JsonReader json) {
  bool value = false;
  return json.boolean(value) && value;
}

/// Reads a string, or an array of strings that it joins with spaces. Returns "" for other types. The proxy validates
/// the contents later.
std::string read_texts(JsonReader json) {
  std::string out;
  if (JsonReader single = json; single.text(out)) return out;
  out.clear();
  json.array([&] {
    std::string text;
    if (!json.text(text)) return;
    // An element that is empty or contains whitespace is invalid, but joining would drop it or split it in two. We
    // write "/" for an empty element and "^" for whitespace, so that the proxy still sees one invalid element and
    // rejects it.
    std::replace_if(
        text.begin(), text.end(), [](char c) { return kWhiteSpace.find(c) != std::string_view::npos; }, '^');
    out.append(out.empty() ? "" : " ").append(text.empty() ? "/" : text);
  });
  return out;
}

/// Reads a string of percent-encoded pairs, or an array of plain "NAME=VALUE" strings. Null stands for no options.
/// Any other type counts as a protection that no proxy can apply, because its writer may have meant to protect the
/// server. An error would not do, because a sidecar keeps the server of a key's last valid value.
void read_route_options(JsonReader json, route::Options& options) {
  std::string text;
  bool is_text = false;
  if (JsonReader single = json; single.scalar(text, is_text) && (is_text || text == "null")) {
    if (is_text) options = route::Options(options.strips_prefix(), text);
    return;
  }
  std::vector<std::string> words;
  if (!json.array([&] { json.text(words.emplace_back()); })) words = {std::string(route::kUnreadable) + "=true"};
  options = route::Options::from_plain_words(options.strips_prefix(), words);
}

/// Reads an unsigned integer and caps it at `most`. Returns 0 for any other value.
std::uint16_t read_number_up_to(JsonReader json, std::uint16_t most) {
  std::uint32_t value = 0;
  return static_cast<std::uint16_t>(json.number(value) ? std::min<std::uint32_t>(value, most) : 0);
}

std::string read_json(std::string_view text, BackendValue& out) {
  JsonReader json(text);
  std::string wrong;  // We report only the first error.
  bool has_address = false;
  std::string state;
  route::Options& options = out.routes.options;
  json.object([&](std::string_view key) {
    std::string problem;
    if (key == "address") {
      std::string address;
      problem = json.text(address) ? read_address(address, out.place) : "is not a string";
      if (!problem.empty()) problem = "has an \"address\" that " + problem;
      has_address = true;
    } else if (key == "backend") {
      problem = read_pool(json, out.pool);
    } else if (key == "weight") {
      problem = read_weight(json, out.weight);
    } else if (key == "state") {
      problem = read_state(json, state, out);
    } else {
      if (key == "tags") read_tags(json, out.tags);
      if (key == "backup" && is_json_true(json)) out.is_backup = true;
      if (key == "alternative") out.is_alternative = is_json_true(json);
      if (key == "routes") out.routes.routes = read_texts(json);
      if (key == "strip_prefix") options = route::Options(is_json_true(json), options.pairs());
      if (key == "route_options") read_route_options(json, options);
      if (key == "routes_on_trial") out.has_routes_on_trial = is_json_true(json);
      if (key == "protocol") out.speaks_http2 = read_texts(json) == "h2";
      if (key == "protocol") out.speaks_tls = read_texts(json) == "https";
      if (key == "warm_up_seconds") out.warm_up.seconds = read_number_up_to(json, WarmUp::kSecondsMax);
      if (key == "worker_id") out.warm_up.worker_id = read_number_up_to(json, WarmUp::kWorkerIds - 1);
      json.skip();
    }
    if (wrong.empty()) wrong = std::move(problem);
  });
  if (!wrong.empty()) return wrong;
  if (!json.at_end()) return "is not valid JSON";
  // The writer may have misspelt a protection. An error would keep the open server of the key's last valid value.
  if (state == "guarded" && !out.is_guarded()) options.put(route::kUnreadable, {state});
  return has_address ? std::string() : "has no \"address\" in its JSON; write {\"address\": \"10.0.3.7:8080\"}";
}

}  // namespace

bool is_backend_name(std::string_view text) {
  return std::all_of(text.begin(), text.end(), [](char c) {
    return is_ascii_letter(c) || is_ascii_digit(c) || std::string_view("_.:-").find(c) != std::string_view::npos;
  });
}

std::string read_backend_value(std::string_view text, BackendValue& out) {
  // Trim whitespace, because `echo ADDRESS | etcdctl put KEY` stores a trailing newline.
  text = trimmed(text);
  BackendValue value;
  std::string wrong = !text.empty() && text.front() == '{' ? read_json(text, value) : read_address(text, value.place);
  if (wrong.empty()) out = std::move(value);
  return wrong;
}

std::string address_text(const BackendValue& value) { return std::string(to_text(value.place)); }

std::string json_text(const BackendValue& value) {
  std::string out;
  JsonWriter json(out);
  json.begin_object();
  json.text("address", to_text(value.place));
  if (!value.pool.empty()) json.text("backend", value.pool);
  json.number("weight", value.weight);
  const std::string_view ready = value.is_guarded() ? "guarded" : value.is_backup ? "backup" : "ready";
  json.text("state", value.draining ? "draining" : ready);
  if (value.is_backup) json.boolean("backup", true);
  if (value.is_alternative) json.boolean("alternative", true);
  if (!value.routes.routes.empty()) {
    json.key("routes");
    json.begin_array();
    for (std::string_view rest = value.routes.routes; !rest.empty();) json.text(take_word(rest));
    json.end_array();
  }
  if (value.routes.options.strips_prefix()) json.boolean("strip_prefix", true);
  if (const std::string_view pairs = value.routes.options.pairs(); !pairs.empty()) json.text("route_options", pairs);
  if (value.has_routes_on_trial) json.boolean("routes_on_trial", true);
  if (value.speaks_http2) json.text("protocol", "h2");
  if (value.speaks_tls) json.text("protocol", "https");
  if (value.warm_up.seconds > 0) {
    json.number("warm_up_seconds", value.warm_up.seconds);
    json.number("worker_id", value.warm_up.worker_id);
  }
  if (!value.tags.empty()) {
    json.key("tags");
    json.begin_object();
    for (const auto& [name, text] : value.tags) json.text(name, text);
    json.end_object();
  }
  json.end_object();
  return out;
}

}  // namespace shoal::etcd
