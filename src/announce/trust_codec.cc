#include "announce/trust_codec.h"

#include <algorithm>
#include <array>
#include <iterator>
#include <span>

#include "announce/codec.h"
#include "announce/message_io.h"
#include "shoal.pb.h"

namespace shoal::announce {
namespace {

static_assert(shoal_v1_Hello_size <= kPayloadBytesMax);
static_assert(shoal_v1_Welcome_size <= kPayloadBytesMax);
// Only a proxy names another proxy, and only the others have seeds, which take less room.
static_assert(shoal_v1_PeerProfile_size - 5 * PeerProfile::kSeedsMax <= kPayloadBytesMax);
static_assert(shoal_v1_LedgerPage_size <= kPayloadBytesMax);
static_assert(shoal_v1_CallRequest_size <= kPayloadBytesMax);
static_assert(sizeof(shoal_v1_Hello{}.grant.bytes) == Grant::kBytesMax);
static_assert(sizeof(shoal_v1_Grant{}.name) == Grant::kNameSizeMax + 1);
static_assert(sizeof(shoal_v1_LedgerPage{}.lines) == LedgerPage::kSizeMax + 1);

// This is the start of the year 10000. Arithmetic with an earlier time cannot overflow, even in milliseconds.
constexpr std::uint64_t kUnixSecondsMax = 253'402'300'800;

/// REQUIRES: `field` is zeroed.
template <typename Field>
bool put_text(const std::string& text, Field& field) {
  return text.copy(std::data(field), std::size(field) - 1) == text.size();
}

template <typename Field>
bool put_bytes(const std::string& bytes, Field& field) {
  if (bytes.size() > std::size(field.bytes)) return false;
  std::copy(bytes.begin(), bytes.end(), std::begin(field.bytes));
  field.size = static_cast<pb_size_t>(bytes.size());
  return true;
}

template <typename Values, typename Fields, typename Put>
bool put_list(const Values& values, Fields fields, pb_size_t& count, Put put) {
  if (values.size() > fields.size()) return false;
  return std::all_of(values.begin(), values.end(), [&](const auto& value) { return put(value, fields[count++]); });
}

template <typename Field>
std::string bytes_in(const Field& field) {
  return std::string(as_text(Bytes(field.bytes).first(std::min<std::size_t>(field.size, std::size(field.bytes)))));
}

std::string message_if(bool fits, const pb_msgdesc_t* fields, const void* raw) {
  std::array<std::uint8_t, std::max(shoal_v1_Token_size, shoal_v1_ClusterKeys_size)> memory{};
  return fits ? std::string(as_text(write_message(memory, fields, raw))) : std::string();
}

}  // namespace

std::string encoded(const Grant& message) {
  shoal_v1_Grant raw{};
  raw.id = message.id;
  raw.kind = static_cast<shoal_v1_GrantKind>(message.kind);
  raw.issued_seconds = static_cast<std::uint64_t>(message.issued_seconds);
  raw.expires_seconds = static_cast<std::uint64_t>(message.expires_seconds);
  const bool fits = put_text(message.routes, raw.routes) && put_text(message.backends, raw.backends) &&
                    put_text(message.name, raw.name);
  std::string out = message_if(fits, shoal_v1_Grant_fields, &raw);
  return out.size() <= Grant::kBytesMax ? out : "";
}

std::optional<Grant> decode_grant(Bytes payload) {
  shoal_v1_Grant raw{};
  if (payload.size() > Grant::kBytesMax || !read_message(payload, shoal_v1_Grant_fields, &raw)) return std::nullopt;
  if (raw.issued_seconds >= kUnixSecondsMax || raw.expires_seconds >= kUnixSecondsMax) return std::nullopt;
  const std::uint32_t kind = number_of(raw.kind);
  return Grant{raw.id,
               kind <= shoal_v1_GrantKind_GRANT_PROXY ? static_cast<Grant::Kind>(kind) : Grant::Kind::kUnknown,
               std::data(raw.routes),
               std::data(raw.backends),
               static_cast<std::int64_t>(raw.issued_seconds),
               static_cast<std::int64_t>(raw.expires_seconds),
               std::data(raw.name),
               std::string(as_text(payload))};
}

std::string encoded(const TokenFields& message) {
  shoal_v1_Token raw{};
  const bool fits = put_bytes(message.grant, raw.grant) && put_bytes(message.secret, raw.secret) &&
                    put_bytes(message.gossip_key, raw.gossip_key) && put_text(message.seeds, raw.seeds) &&
                    put_text(message.label, raw.label) && put_text(message.profile, raw.profile);
  return message_if(fits, shoal_v1_Token_fields, &raw);
}

std::optional<TokenFields> decode_token_fields(Bytes payload) {
  shoal_v1_Token raw{};
  if (!read_message(payload, shoal_v1_Token_fields, &raw)) return std::nullopt;
  return TokenFields{bytes_in(raw.grant),  bytes_in(raw.secret), bytes_in(raw.gossip_key),
                     std::data(raw.seeds), std::data(raw.label), std::data(raw.profile)};
}

std::string encoded(const Hello& message) {
  shoal_v1_Hello raw{{}, message.nonce, message.run, {}};
  const bool fits = put_bytes(message.grant, raw.grant) && put_bytes(message.ticket, raw.ticket);
  return message_if(fits, shoal_v1_Hello_fields, &raw);
}

std::optional<Hello> decode_hello(Bytes payload) {
  shoal_v1_Hello raw{};
  if (!read_message(payload, shoal_v1_Hello_fields, &raw)) return std::nullopt;
  return Hello{bytes_in(raw.grant), raw.nonce, raw.run, bytes_in(raw.ticket)};
}

std::string encoded(const Welcome& message) {
  shoal_v1_Welcome raw{message.session, message.run, {}, {}, {}};
  const bool fits = put_text(message.name, raw.name) && put_text(message.address, raw.address) &&
                    put_text(message.refusal, raw.refusal);
  return message_if(fits, shoal_v1_Welcome_fields, &raw);
}

std::optional<Welcome> decode_welcome(Bytes payload) {
  shoal_v1_Welcome raw{};
  if (!read_message(payload, shoal_v1_Welcome_fields, &raw)) return std::nullopt;
  return Welcome{raw.session, raw.run, std::data(raw.name), std::data(raw.address), std::data(raw.refusal)};
}

std::string encoded(const PeerProfile& message) {
  shoal_v1_PeerProfile raw{message.version,    {}, message.is_leaving, {}, {}, {}, message.keys.epoch,
                           message.keys.digest};
  const auto put_seed = [](std::uint32_t seed, std::uint32_t& field) { return (field = seed) == seed; };
  const bool fits = put_bytes(message.tags, raw.tags) && put_text(message.other_proxy, raw.other_proxy) &&
                    put_bytes(message.key_permit, raw.key_permit) && put_bytes(message.ticket, raw.ticket) &&
                    put_list(message.seeds, std::span(raw.seeds), raw.seeds_count, put_seed);
  return message_if(fits, shoal_v1_PeerProfile_fields, &raw);
}

std::optional<PeerProfile> decode_peer_profile(Bytes payload) {
  shoal_v1_PeerProfile raw{};
  if (!read_message(payload, shoal_v1_PeerProfile_fields, &raw)) return std::nullopt;
  const auto seeds = std::span(raw.seeds).first(raw.seeds_count);
  return PeerProfile{raw.version,
                     bytes_in(raw.tags),
                     raw.is_leaving,
                     std::data(raw.other_proxy),
                     bytes_in(raw.key_permit),
                     bytes_in(raw.ticket),
                     {raw.keys_epoch, raw.keys_digest},
                     {seeds.begin(), seeds.end()}};
}

std::string encoded(const KeyRequest& message) {
  shoal_v1_KeyRequest raw{};
  const bool fits =
      put_text(message.name, raw.name) && put_text(message.address, raw.address) && put_bytes(message.hello, raw.hello);
  return message_if(fits, shoal_v1_KeyRequest_fields, &raw);
}

std::optional<KeyRequest> decode_key_request(Bytes payload) {
  shoal_v1_KeyRequest raw{};
  if (!read_message(payload, shoal_v1_KeyRequest_fields, &raw)) return std::nullopt;
  return KeyRequest{std::data(raw.name), std::data(raw.address), bytes_in(raw.hello)};
}

std::string encoded(const ClusterKeys& message) {
  shoal_v1_ClusterKeys raw{};
  raw.epoch = message.epoch;
  raw.uptime_ms = static_cast<std::uint64_t>(message.uptime_ms);
  raw.revocations = message.revocations;
  raw.is_deferred = message.is_deferred;
  const auto put_key = [](const std::string& key, auto& field) { return put_bytes(key, field); };
  const auto put_proxy = [](const std::string& address, auto& field) { return put_text(address, field); };
  const bool fits = put_list(message.keys, std::span(raw.keys), raw.keys_count, put_key) &&
                    put_list(message.proxies, std::span(raw.proxies), raw.proxies_count, put_proxy) &&
                    put_text(message.refusal, raw.refusal);
  return message_if(fits, shoal_v1_ClusterKeys_fields, &raw);
}

std::optional<ClusterKeys> decode_cluster_keys(Bytes payload) {
  shoal_v1_ClusterKeys raw{};
  if (!read_message(payload, shoal_v1_ClusterKeys_fields, &raw)) return std::nullopt;
  const auto uptime_ms = static_cast<std::int64_t>(std::min(raw.uptime_ms, kUnixSecondsMax));
  ClusterKeys out{{}, {}, raw.epoch, uptime_ms, raw.revocations, std::data(raw.refusal), raw.is_deferred};
  for (const auto& key : std::span(raw.keys).first(raw.keys_count)) out.keys.push_back(bytes_in(key));
  for (const auto& proxy : std::span(raw.proxies).first(raw.proxies_count)) out.proxies.emplace_back(std::data(proxy));
  return out;
}

std::string encoded(const LedgerPage& message) {
  shoal_v1_LedgerPage raw{{}, message.is_last};
  const bool fits = put_text(message.lines, raw.lines);
  return message_if(fits, shoal_v1_LedgerPage_fields, &raw);
}

std::optional<LedgerPage> decode_ledger_page(Bytes payload) {
  shoal_v1_LedgerPage raw{};
  if (!read_message(payload, shoal_v1_LedgerPage_fields, &raw)) return std::nullopt;
  return LedgerPage{std::data(raw.lines), raw.is_last};
}

std::string encoded(const CallRequest& message) {
  shoal_v1_CallRequest raw{message.call, {}, {}, message.offset};
  const bool fits = put_text(message.path, raw.path) && put_bytes(message.body, raw.body);
  return message_if(fits, shoal_v1_CallRequest_fields, &raw);
}

std::optional<CallRequest> decode_call_request(Bytes payload) {
  shoal_v1_CallRequest raw{};
  if (!read_message(payload, shoal_v1_CallRequest_fields, &raw)) return std::nullopt;
  return CallRequest{raw.call, std::data(raw.path), bytes_in(raw.body), raw.offset};
}

}  // namespace shoal::announce
