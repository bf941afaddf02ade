#include "haproxy/server_keywords.h"

#include <algorithm>
#include <array>
#include <utility>

#include "haproxy/words.h"

namespace shoal::haproxy {
namespace {

using Use = ServerKeyword::Use;

struct KeywordGroup {
  Use use;
  Version since;
  std::string_view flags;  // `flags` and `with_value` are space-separated lists of keywords.
  std::string_view with_value;
};

// This table comes from the output of `haproxy -dKcfg`, and from trying each keyword with `add server`.
constexpr std::array kKeywordGroups = {
    KeywordGroup{Use::kAccepted,
                 {},
                 "allow-0rtt backup check check-send-proxy check-ssl check-via-socks4 force-sslv3 force-tlsv10 "
                 "force-tlsv11 force-tlsv12 force-tlsv13 no-backup no-send-proxy no-send-proxy-v2 no-ssl-reuse "
                 "no-sslv3 no-tfo no-tls-tickets no-tlsv10 no-tlsv11 no-tlsv12 no-tlsv13 send-proxy send-proxy-v2 "
                 "send-proxy-v2-ssl send-proxy-v2-ssl-cn ssl tfo tls-tickets",
                 "agent-addr agent-inter agent-port agent-send alpn ca-file check-alpn check-proto check-sni ciphers "
                 "ciphersuites crl-file crt downinter error-limit fall fastinter inter maxconn maxqueue minconn npn "
                 "observe on-error on-marked-up pool-low-conn pool-max-conn pool-purge-delay port proto "
                 "proxy-v2-options rise slowstart sni source ssl-max-ver ssl-min-ver verify verifyhost ws"},
    KeywordGroup{Use::kAccepted, {2, 7}, "", "shard"},
    KeywordGroup{Use::kAccepted, {2, 9}, "", "client-sigalgs curves set-proxy-v2-tlv-fmt sigalgs"},
    KeywordGroup{Use::kAccepted, {3, 0}, "", "hash-key pool-conn-name"},
    KeywordGroup{Use::kAccepted, {3, 2}, "check-reuse-pool strict-maxconn", "check-pool-conn-name idle-ping"},
    KeywordGroup{Use::kAccepted, {3, 3}, "no-check-sni-auto no-renegotiate no-sni-auto renegotiate", "ktls"},
    KeywordGroup{Use::kAccepted, {3, 4}, "", "healthcheck"},
    KeywordGroup{Use::kNotNeeded,
                 {},
                 "no-agent-check no-check no-check-send-proxy no-check-ssl no-send-proxy-v2-ssl "
                 "no-send-proxy-v2-ssl-cn no-ssl ssl-reuse stick",
                 "init-addr resolve-net resolve-opts resolve-prefer resolvers"},
    KeywordGroup{Use::kNotNeeded, {3, 2}, "no-check-reuse-pool", ""},
    KeywordGroup{Use::kNotNeeded, {3, 3}, "check-sni-auto sni-auto", ""},
    KeywordGroup{Use::kFileOnly, {}, "non-stick", "log-proto max-reuse namespace redir socks4 tcp-ut"},
    KeywordGroup{Use::kFileOnly, {2, 9}, "", "log-bufsize"},
    KeywordGroup{Use::kFileOnly, {3, 3}, "", "cc tcp-md5sig"},
    KeywordGroup{Use::kFileOnly, {3, 4}, "", "quic-cc-algo"},
    KeywordGroup{Use::kReserved, {}, "agent-check disabled enabled", "addr cookie id on-marked-down track weight"},
    KeywordGroup{Use::kReserved, {3, 0}, "", "guid"},
    KeywordGroup{Use::kReserved, {3, 1}, "", "init-state"},
};

/// Maps a keyword and its opposite, such as `ssl` and `no-ssl`, to the same name.
std::string_view setting_of(std::string_view keyword) {
  if (keyword == "enabled") return "disabled";
  if (keyword == "non-stick") return "stick";
  return keyword.starts_with("no-") ? keyword.substr(3) : keyword;
}

}  // namespace

std::optional<ServerKeyword> find_server_keyword(std::string_view word) {
  // This keyword takes the TLV type in parentheses, as in `set-proxy-v2-tlv-fmt(0x20)`.
  constexpr std::string_view kTlv = "set-proxy-v2-tlv-fmt";
  if (word.starts_with(kTlv) && word.substr(kTlv.size()).starts_with('(')) word = kTlv;
  for (const KeywordGroup& group : kKeywordGroups) {
    if (is_one_of(word, group.flags)) return ServerKeyword{group.use, false, group.since};
    if (is_one_of(word, group.with_value)) return ServerKeyword{group.use, true, group.since};
  }
  return std::nullopt;
}

std::vector<std::string_view> server_keyword_names() {
  std::vector<std::string_view> names;
  for (const KeywordGroup& group : kKeywordGroups) {
    for (std::string_view list : {group.flags, group.with_value}) {
      while (!list.empty()) {
        names.push_back(list.substr(0, list.find(' ')));
        list.remove_prefix(std::min(list.size(), names.back().size() + 1));
      }
    }
  }
  return names;
}

bool ServerWord::is_copied() const { return !is_one_of(keyword, "check-proto client-sigalgs curves sigalgs"); }

ServerWords::ServerWords(std::string_view text) { append(split_list(text, ' ')); }

void ServerWords::append(std::span<const std::string> words) {
  for (std::size_t i = 0; i < words.size();) {
    ServerWord word{words[i++], {}};
    const auto keyword = find_server_keyword(word.keyword);
    if (keyword && keyword->has_value && i < words.size()) word.value = words[i++];
    while (word.keyword == "source" && i + 1 < words.size() && (words[i] == "usesrc" || words[i] == "interface")) {
      word.value.append(" ").append(words[i]).append(" ").append(words[i + 1]);
      i += 2;
    }
    set(std::move(word));
  }
}

void ServerWords::append(const ServerWords& later) {
  for (const ServerWord& word : later.words_) set(word);
}

void ServerWords::append_defaults(std::span<const std::string> words) {
  append(words);
  std::erase_if(words_, [](const ServerWord& word) {
    return !word.is_copied() || is_one_of(word.keyword, "guid id no-sslv3 no-tlsv10 no-tlsv11 no-tlsv12 no-tlsv13");
  });
}

void ServerWords::set(ServerWord word) {
  // This is twice the number of HAProxy's server options, so only an invalid line is truncated.
  constexpr std::size_t kSettingsMax = 256;
  const std::string_view setting = setting_of(word.keyword);
  const ServerWord* const earlier = find_setting(word.keyword);
  // Repeated `proxy-v2-options` accumulate instead of overriding each other.
  if (setting == "proxy-v2-options" && earlier != nullptr && earlier->value != word.value) {
    word.value = earlier->value + ',' + word.value;
  }
  const bool ends_v2 = word.keyword.starts_with("no-send-proxy-v2");
  std::erase_if(words_, [&](const ServerWord& other) {
    return setting_of(other.keyword) == setting || (ends_v2 && other.keyword.starts_with("send-proxy-v2"));
  });
  if (words_.size() < kSettingsMax) words_.push_back(std::move(word));
}

void ServerWords::remove(std::string_view keyword) {
  std::erase_if(words_, [keyword](const ServerWord& word) { return word.keyword == keyword; });
}

const ServerWord* ServerWords::find(std::string_view keyword) const {
  const ServerWord* const word = find_setting(keyword);
  return word != nullptr && word->keyword == keyword ? word : nullptr;
}

const ServerWord* ServerWords::find_setting(std::string_view keyword) const {
  for (const ServerWord& word : words_) {
    if (setting_of(word.keyword) == setting_of(keyword)) return &word;
  }
  return nullptr;
}

std::string ServerWords::text() const {
  std::string text;
  for (const ServerWord& word : words_) text.append(text.empty() ? "" : " ").append(word.text());
  return text;
}

}  // namespace shoal::haproxy
