// Defines the API messages of `shoal token`. The field names are also the JSON keys, which must not change.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace shoal::admin {

/// A node with tokens gives this reason when it refuses a command. The text must stay, because 1.0.0 looks for it.
inline constexpr std::string_view kNeedsOperatorsToken =
    "this command needs an operator's token; set SHOAL_TOKEN to the output of `shoal token --operator`, or run the "
    "command on a proxy's host";

/// TokenRequest is the body of POST /v1/tokens/create.
struct TokenRequest {
  bool is_operator = false;
  std::vector<std::string> routes{};
  std::vector<std::string> backends{};
  std::int64_t lifetime_seconds = 0;  // This is 0 if the token never expires.
  std::string name{};
  std::vector<std::string> seeds{};  // If this is empty, the proxy chooses the seeds.
};

/// A TokenRow describes a token. It holds nothing secret.
struct TokenRow {
  std::string id;
  std::string kind{};   // This is "task" or "operator".
  std::string state{};  // This is "valid", "expired" or "revoked".
  std::string name{};
  std::vector<std::string> routes{};
  std::vector<std::string> backends{};  // For an operator, an empty list stands for all backends.
  std::int64_t issued_ms = 0;           // The times are Unix times.
  std::optional<std::int64_t> expires_ms{};
  std::optional<std::int64_t> revoked_ms{};
  std::uint32_t tasks = 0;  // This counts the running tasks that the proxy has admitted with the token.
};

/// NewToken is the response to POST /v1/tokens/create.
struct NewToken {
  std::string token;
  TokenRow about{};
  std::vector<std::string> seeds{};
};

/// A RefusalRow names a member or a command that the proxy refuses, or would refuse if it did not only report.
struct RefusalRow {
  std::string kind;  // This is "task", "proxy" or "command".
  std::string node{};
  std::string address{};
  std::string reason{};
};

/// TokenList is the response to GET /v1/tokens.
struct TokenList {
  std::vector<TokenRow> tokens;
  bool reports_only = false;
  std::vector<RefusalRow> refusals{};
};

/// Revocation is the body of POST /v1/tokens/revoke.
struct Revocation {
  std::string id;
  // With the token's grant in base64, a proxy can revoke a token that it has never seen.
  std::string grant{};
};

/// RevokedToken is the response to POST /v1/tokens/revoke.
struct RevokedToken {
  TokenRow about;
  std::vector<std::string> confirmed_by{};  // These proxies have the revocation.
  std::vector<std::string> missed_by{};     // These get it when they are back.
  std::string save_error{};                 // This says why the revocation is not on the answering proxy's disk.
  bool reports_only = false;
  std::optional<bool> reads_etcd{};  // This is set if the answering proxy also takes servers from etcd.
};

[[nodiscard]] std::string to_json(const TokenRequest& request);
[[nodiscard]] std::string to_json(const NewToken& token);
[[nodiscard]] std::string to_json(const TokenList& list);
[[nodiscard]] std::string to_json(const Revocation& request);
[[nodiscard]] std::string to_json(const RevokedToken& result);
// These functions return false if `text` cannot be parsed, in which case `out` is unspecified.
[[nodiscard]] bool from_json(std::string_view text, NewToken& out);
[[nodiscard]] bool from_json(std::string_view text, TokenList& out);
[[nodiscard]] bool from_json(std::string_view text, RevokedToken& out);
// These functions return an error message, or an empty string if the request is well-formed.
[[nodiscard]] std::string read_request(std::string_view text, TokenRequest& out);
[[nodiscard]] std::string read_request(std::string_view text, Revocation& out);

}  // namespace shoal::admin
