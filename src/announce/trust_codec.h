// Encodes and decodes tokens, and the messages of the sessions that tokens open (proto/shoal.proto). The code that
// makes and checks them is in trust/. Binary fields are held in strings.
//
// Each encoder returns an empty string if a field is too long. Each decoder returns nullopt for a malformed message.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/bytes.h"

namespace shoal::announce {

inline constexpr std::string_view kHelloQuery = "shoal:hello";
/// This unanswered query invites its receiver to say hello to its sender.
inline constexpr std::string_view kKnockQuery = "shoal:knock";
/// A query within a session has this prefix before its usual name.
inline constexpr std::string_view kSealedPrefix = "sealed:";
// These queries exist only within a session.
inline constexpr std::string_view kProfileQuery = "profile";
inline constexpr std::string_view kLedgerQuery = "ledger";
inline constexpr std::string_view kCallQuery = "call";

struct Grant {
  /// A grant must fit into a hello, and its base64 form into a LedgerPage.
  static constexpr std::size_t kBytesMax = 448;
  static constexpr std::size_t kNameSizeMax = 64;
  enum class Kind : std::uint8_t { kUnknown, kTask, kOperator, kProxy };

  std::uint64_t id = 0;
  Kind kind = Kind::kUnknown;
  std::string routes{};  // Both lists are separated by spaces.
  std::string backends{};
  std::int64_t issued_seconds = 0;
  std::int64_t expires_seconds = 0;  // This is 0 if the token never expires.
  std::string name{};
  // The decoder keeps its input here, because the token's secret depends on these exact bytes.
  std::string encoded{};
};

struct TokenFields {
  std::string grant;
  std::string secret{};
  std::string gossip_key{};
  std::string seeds{};
  std::string label{};
  std::string profile{};
};

struct Hello {
  std::string grant;
  std::uint64_t nonce = 0;
  std::uint64_t run = 0;
  std::string ticket{};
};

struct Welcome {
  std::uint64_t session = 0;
  std::uint64_t run = 0;
  std::string name{};
  std::string address{};
  std::string refusal{};
};

/// A KeysMark identifies a process's gossip keys. The digest is 0 if the process has stated none.
struct KeysMark {
  std::uint32_t epoch = 0;
  std::uint32_t digest = 0;
  friend bool operator==(const KeysMark&, const KeysMark&) = default;
};

struct PeerProfile {
  static constexpr std::size_t kSeedsMax = 4;
  std::uint64_t version = 0;
  std::string tags{};
  bool is_leaving = false;
  std::string other_proxy{};
  std::string key_permit{};
  std::string ticket{};
  KeysMark keys{};
  std::vector<std::uint32_t> seeds{};
};

struct KeyRequest {
  std::string name;
  std::string address{};
  std::string hello{};
};

struct ClusterKeys {
  static constexpr std::size_t kProxiesMax = 16;
  std::vector<std::string> keys{};
  std::vector<std::string> proxies{};
  std::uint32_t epoch = 0;
  std::int64_t uptime_ms = 0;
  std::uint32_t revocations = 0;
  std::string refusal{};
  bool is_deferred = false;
};

struct LedgerPage {
  static constexpr std::size_t kSizeMax = 630;
  std::string lines;
  bool is_last = false;
};

struct CallRequest {
  std::uint64_t call = 0;
  std::string path{};
  std::string body{};
  std::uint32_t offset = 0;
};

[[nodiscard]] std::string encoded(const Grant& message);
[[nodiscard]] std::string encoded(const TokenFields& message);
[[nodiscard]] std::string encoded(const Hello& message);
[[nodiscard]] std::string encoded(const Welcome& message);
[[nodiscard]] std::string encoded(const PeerProfile& message);
[[nodiscard]] std::string encoded(const KeyRequest& message);
[[nodiscard]] std::string encoded(const ClusterKeys& message);
[[nodiscard]] std::string encoded(const LedgerPage& message);
[[nodiscard]] std::string encoded(const CallRequest& message);

[[nodiscard]] std::optional<Grant> decode_grant(Bytes payload);
[[nodiscard]] std::optional<TokenFields> decode_token_fields(Bytes payload);
[[nodiscard]] std::optional<Hello> decode_hello(Bytes payload);
[[nodiscard]] std::optional<Welcome> decode_welcome(Bytes payload);
[[nodiscard]] std::optional<PeerProfile> decode_peer_profile(Bytes payload);
[[nodiscard]] std::optional<KeyRequest> decode_key_request(Bytes payload);
[[nodiscard]] std::optional<ClusterKeys> decode_cluster_keys(Bytes payload);
[[nodiscard]] std::optional<LedgerPage> decode_ledger_page(Bytes payload);
[[nodiscard]] std::optional<CallRequest> decode_call_request(Bytes payload);

}  // namespace shoal::announce
