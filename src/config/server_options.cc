#include "config/server_options.h"

#include <algorithm>
#include <array>
#include <charconv>
#include <cstdint>
#include <vector>

#include "config/settings.h"
#include "config/text.h"
#include "haproxy/server_keywords.h"

namespace shoal::config {
namespace {

// HAProxy 2.6 cuts a command after 64 words without a word of its own and still says "New server registered."; shoal
// puts up to 15 of its own beside these.
constexpr std::size_t kWordsMax = 48;
constexpr std::size_t kBytesMax = 1024;

enum class Takes : std::uint8_t { kTime, kNumber, kOneOf, kWord };

struct Option {
  std::string_view name;
  Takes takes;
  std::int64_t least = 0;
  std::int64_t most = 0;
  std::string_view choices = {};  // "a|b"
};

constexpr std::int64_t kCountMax = INT32_MAX;  // HAProxy's own limit.
constexpr std::int64_t kTimeMaxMs = 24 * 3'600'000;

// Keywords whose value is more than any word.
constexpr std::array kOptions = {
    Option{"inter", Takes::kTime, 1, kTimeMaxMs},
    Option{"fastinter", Takes::kTime, 1, kTimeMaxMs},
    Option{"downinter", Takes::kTime, 1, kTimeMaxMs},
    Option{"rise", Takes::kNumber, 1, 1000},
    Option{"fall", Takes::kNumber, 1, 1000},
    Option{"port", Takes::kNumber, 1, 65535},
    Option{"agent-inter", Takes::kTime, 1, kTimeMaxMs},
    Option{"agent-port", Takes::kNumber, 1, 65535},
    Option{"check-proto", Takes::kOneOf, 0, 0, "h1|h2|fcgi|spop|none"},
    Option{"observe", Takes::kOneOf, 0, 0, "layer4|layer7"},
    Option{"error-limit", Takes::kNumber, 1, kCountMax},
    Option{"on-error", Takes::kOneOf, 0, 0, "fastinter|fail-check|sudden-death|mark-down"},
    Option{"on-marked-up", Takes::kOneOf, 0, 0, "shutdown-backup-sessions"},
    Option{"slowstart", Takes::kTime, 1, kTimeMaxMs},  // Ramps what HAProxy makes of the weight, not the weight itself.
    Option{"maxconn", Takes::kNumber, 0, kCountMax},
    Option{"minconn", Takes::kNumber, 0, kCountMax},
    Option{"maxqueue", Takes::kNumber, 0, kCountMax},
    Option{"pool-low-conn", Takes::kNumber, 0, kCountMax},
    Option{"pool-max-conn", Takes::kNumber, -1, kCountMax},
    Option{"pool-purge-delay", Takes::kTime, 0, kTimeMaxMs},
    Option{"proto", Takes::kOneOf, 0, 0, "h1|h2|fcgi|spop|none"},
    Option{"max-reuse", Takes::kNumber, -1, kCountMax},
    Option{"shard", Takes::kNumber, 0, kCountMax},
    Option{"idle-ping", Takes::kTime, 0, kTimeMaxMs},
    Option{"tcp-ut", Takes::kTime, 0, kTimeMaxMs},
    Option{"hash-key", Takes::kOneOf, 0, 0, "id|id32|guid|addr|addr-port"},
    Option{"ws", Takes::kOneOf, 0, 0, "auto|h1|h2"},
    Option{"verify", Takes::kOneOf, 0, 0, "none|required"},
    Option{"ssl-min-ver", Takes::kOneOf, 0, 0, "SSLv3|TLSv1.0|TLSv1.1|TLSv1.2|TLSv1.3"},
    Option{"ssl-max-ver", Takes::kOneOf, 0, 0, "SSLv3|TLSv1.0|TLSv1.1|TLSv1.2|TLSv1.3"},
};

struct Refused {
  std::string_view name;
  std::string_view why;
};

constexpr std::array kRefused = {
    Refused{"weight", "shoal sets the weights; use task.weight"},
    Refused{"id", "shoal gives every server its id, so that consistent hashing agrees between proxies"},
    Refused{"on-marked-down", "it would cut requests in flight whenever a server is taken out of rotation"},
    Refused{"enabled", "shoal enables a server when it is ready"},
    Refused{"disabled", "shoal enables a server when it is ready"},
    Refused{"init-state", "set haproxy.verify = \"check\" instead, which works on every version"},
    Refused{"agent-check", "an agent would override the weights and states that shoal sets"},
    Refused{"cookie",
            "one value for all servers would send every client to one of them, and before 3.0 dynamic servers accept "
            "none; for persistence use a stick table, or `balance hash` with `hash-type consistent`"},
    Refused{"track", "each server is judged by its own health"},
    Refused{"addr", "checks go to the announced address"},
    Refused{"guid", "it must be unique for each server"},
};

/// HAProxy's way: a number, bare for milliseconds, or with us, ms, s, m, h, d.
bool read_time_ms(std::string_view text, std::int64_t& out) {
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), out);
  if (error != std::errc{} || out < 0 || out > kTimeMaxMs) return false;
  const std::string_view unit = text.substr(static_cast<std::size_t>(end - text.data()));
  if (unit.empty() || unit == "ms") return true;
  if (unit == "us") {
    out = (out + 999) / 1000;
    return true;
  }
  std::int64_t factor = 0;
  if (unit == "s") factor = 1000;
  if (unit == "m") factor = 60'000;
  if (unit == "h") factor = 3'600'000;
  if (unit == "d") factor = kTimeMaxMs;
  out *= factor;
  return factor != 0;
}

/// Nothing that separates commands, quotes, escapes, or begins a payload on the runtime socket.
bool is_plain_word(std::string_view text) {
  constexpr std::string_view kMarks = "._:/@,=+()[]!*%-";
  return !text.empty() && std::all_of(text.begin(), text.end(), [&](char c) {
    return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') ||
           kMarks.find(c) != std::string_view::npos;
  });
}

std::string check_value(std::string_view name, std::string_view value) {
  const auto* const found =
      std::find_if(kOptions.begin(), kOptions.end(), [name](const Option& o) { return o.name == name; });
  const Option option = found == kOptions.end() ? Option{name, Takes::kWord} : *found;
  const std::string where = "option " + in_quotes(option.name) + ": value " + in_quotes(value) + " ";
  switch (option.takes) {
    case Takes::kTime: {
      std::int64_t ms = 0;
      if (read_time_ms(value, ms) && ms >= option.least && ms <= option.most) return {};
      return where + "is not a time; write it as HAProxy does, such as 200ms or 2s";
    }
    case Takes::kNumber: {
      std::int64_t number = 0;
      const auto [end, error] = std::from_chars(value.data(), value.data() + value.size(), number);
      const bool whole = error == std::errc{} && end == value.data() + value.size();
      if (whole && number >= option.least && number <= option.most) return {};
      return where + "must be a whole number from " + std::to_string(option.least) + " to " +
             std::to_string(option.most);
    }
    case Takes::kOneOf: {
      const auto choices = split(option.choices, '|');
      if (std::find(choices.begin(), choices.end(), value) != choices.end()) return {};
      return where + "is not one of " + std::string(option.choices) + did_you_mean(nearest(value, choices));
    }
    case Takes::kWord: {
      if (is_plain_word(value)) return {};
      return where + "has a character that is not allowed";
    }
  }
  return {};
}

std::string refuse_name(std::string_view name) {
  if (name == "usesrc" || name == "interface") return "option " + in_quotes(name) + " must follow `source ADDRESS`";
  for (const Refused& refused : kRefused) {
    if (refused.name == name) return "option " + in_quotes(name) + " is not allowed: " + std::string(refused.why);
  }
  return "option " + in_quotes(name) + " is not on the list of HAProxy's server options" +
         did_you_mean(nearest(name, haproxy::server_keyword_names()));
}

}  // namespace

std::string check_server_options(std::string_view said, std::string& clean) {
  clean.clear();
  std::string text(said);
  std::replace_if(
      text.begin(), text.end(), [](char c) { return c == '\n' || c == '\r' || c == '\t'; }, ' ');
  if (has_control_bytes(text)) return "has a control character in it";
  if (text.find_first_of(";\\\"'") != std::string_view::npos) {
    return "contains one of ; \\ \" ', which are special on HAProxy's socket";
  }
  std::vector<std::string_view> words;
  for (const std::string_view word : split(text, ' ')) {
    if (!word.empty()) words.push_back(word);
  }
  if (words.size() > kWordsMax) {
    return "has " + std::to_string(words.size()) + " words; HAProxy takes at most " + std::to_string(kWordsMax) +
           " besides shoal's own";
  }
  bool follows_source = false;
  for (std::size_t i = 0; i < words.size(); ++i) {
    const std::string_view name = words[i];
    const bool is_of_source = follows_source && (name == "usesrc" || name == "interface");
    follows_source = is_of_source || name == "source";
    const auto keyword = haproxy::find_server_keyword(is_of_source ? "source" : name);
    if (!keyword || keyword->use == haproxy::ServerKeyword::Use::kReserved || !is_plain_word(name)) {
      return refuse_name(name);
    }
    if (!clean.empty()) clean += ' ';
    clean += name;
    if (!keyword->has_value) continue;
    if (++i == words.size()) return "option " + in_quotes(name) + " needs a value after it";
    if (std::string wrong = check_value(name, words[i]); !wrong.empty()) return wrong;
    clean += ' ';
    clean += words[i];
  }
  if (clean.size() > kBytesMax) return "has " + std::to_string(clean.size()) + " bytes; at most 1024 are allowed";
  return {};
}

bool are_built_in(std::string_view clean) {
  const std::string_view present = find_setting("haproxy.server_options")->fallback;
  // `shoal config print` of 1.0.0 wrote its default into users' files, where it has to keep yielding to
  // `default-server`. That default differed only in pool-purge-delay.
  constexpr std::string_view kDelay = "100ms";
  std::string former(present);
  former.replace(former.find(kDelay), kDelay.size(), "5s");
  return clean == present || clean == former;
}

std::string check_server_options_for(const Haproxy& settings, std::string_view clean, std::string_view backend) {
  const haproxy::ServerWords words(clean);
  if (settings.verify == Verify::kCheck && !words.has("check")) {
    return "has no `check`, which haproxy.verify = \"check\" waits for; add it, or set haproxy.verify = \"connect\"";
  }
  if (settings.mode != Mode::kRuntime || method_of(settings, backend) == Method::kSlots) return {};
  for (const haproxy::ServerWord& word : words.all()) {
    if (word.use() != haproxy::ServerKeyword::Use::kFileOnly) continue;
    const std::string method = backend.empty() ? "haproxy.method" : key_of(*find_setting(kBackendMethodKey), backend);
    return "has " + in_quotes(word.keyword) +
           ", which HAProxy refuses for a server that is added at run time; write it on a `server-template` line and "
           "set " +
           method + " = \"slots\", or set haproxy.mode = \"reload\"";
  }
  return {};
}

std::string check_general_server_options(const Haproxy& settings) {
  std::string wrong = check_server_options_for(settings, settings.server_options);
  for (const auto& [backend, own] : settings.by_backend) {
    if (wrong.empty() && own.method && !own.server_options)
      wrong = check_server_options_for(settings, settings.server_options, backend);
  }
  return wrong;
}

}  // namespace shoal::config
