#include "announce/rule_codec.h"

#include <algorithm>

#include "announce/message_io.h"
#include "base/check.h"
#include "base/safe_text.h"
#include "shoal.pb.h"

namespace shoal::announce {
namespace {

// This is the allowance for the encoded bytes of a RulePage other than its rules.
constexpr std::size_t kPageOverhead = 20;
// nanopb's maximum size assumes that the field `state` is full, but the longest state that a task sends is "departing".
constexpr std::size_t kAnnouncementSizeMax =
    shoal_v1_AnnounceRequest_size - sizeof(shoal_v1_AnnounceRequest{}.state) + sizeof("departing");
static_assert(kAnnouncementSizeMax + share::RulePage::kBytesMost + kPageOverhead <= kPayloadBytesMax);
// nanopb's maximum size of a rule is too high by this many bytes. It counts nine tags for the list `seen`, which is
// packed behind one tag and a length, and ten bytes for a version, which takes at most eight.
constexpr std::size_t kRuleSizeExcess = 7 + 2;
static_assert(shoal_v1_Rule_size - kRuleSizeExcess + 3 <= share::RulePage::kBytesMost + share::RulePage::kSealSize);
static_assert(shoal_v1_SharesRequest_size <= kPayloadBytesMax);
static_assert(shoal_v1_SharesResponse_size <= kServersBytesMax);
static_assert(sizeof(shoal_v1_SharesResponse{}.text.bytes) == SharesPart::kBytesMost);
static_assert(sizeof(shoal_v1_RuleMemory{}.seen) == share::RuleMemory::kSeenMax * sizeof(share::VersionId));

shoal_v1_RuleMemory raw_memory(const share::RuleMemory& memory) {
  shoal_v1_RuleMemory raw{};
  for (const share::VersionId version : memory.seen) raw.seen[raw.seen_count++] = version;
  raw.complete = memory.is_complete;
  raw.rolled_back = memory.rolled_back;
  raw.previous = memory.previous;
  raw.deployment = memory.deployment;
  return raw;
}

share::RuleMemory read_memory(const shoal_v1_RuleMemory& raw) {
  share::RuleMemory memory{.is_complete = raw.complete, .rolled_back = raw.rolled_back, .previous = raw.previous};
  memory.deployment = raw.deployment;
  for (std::size_t i = 0; i < raw.seen_count; ++i) memory.add_seen(raw.seen[i]);
  return memory;
}

/// REQUIRES: `to` is zeroed.
void write_rule(const share::VersionedRule& rule, shoal_v1_Rule& to) {
  rule.backend.view().copy(to.backend, sizeof to.backend - 1);
  to.version = rule.version;
  rule.text.view().copy(to.text, sizeof to.text - 1);
  to.has_memory = rule.memory.has_value();
  if (rule.memory) to.memory = raw_memory(*rule.memory);
  const Bytes seal = rule.seal.view();
  to.seal.size = static_cast<pb_size_t>(seal.size());
  std::copy(seal.begin(), seal.end(), std::begin(to.seal.bytes));
}

std::optional<share::VersionedRule> read_rule(const shoal_v1_Rule& raw) {
  share::VersionedRule rule;
  rule.version = raw.version;
  if (raw.has_memory) rule.memory = read_memory(raw.memory);
  if (raw.seal.size == sizeof raw.seal.bytes) SHOAL_ASSERT(rule.seal.assign(raw.seal.bytes));
  if (plain_text(raw.backend) != raw.backend || !rule.backend.assign(raw.backend) || !rule.text.assign(raw.text)) {
    return std::nullopt;
  }
  return rule;
}

void write_page(const share::RulePage& page, shoal_v1_RulePage& to) {
  to.digest = page.digest;
  to.position = page.position;
  for (const share::VersionedRule& rule : page.rules) write_rule(rule, to.rules[to.rules_count++]);
}

share::RulePage read_page(const shoal_v1_RulePage& raw) {
  share::RulePage page;
  page.digest = raw.digest;
  page.position = raw.position;
  for (std::size_t i = 0; i < raw.rules_count; ++i) {
    if (const auto rule = read_rule(raw.rules[i])) page.rules.push_back(*rule);
  }
  return page;
}

}  // namespace

Bytes encode(const share::RulePage& message, MutableBytes memory) {
  shoal_v1_RulePage raw{};
  write_page(message, raw);
  return write_message(memory, shoal_v1_RulePage_fields, &raw);
}

std::optional<share::RulePage> decode_rule_page(Bytes payload) {
  shoal_v1_RulePage raw{};
  if (!read_message(payload, shoal_v1_RulePage_fields, &raw)) return std::nullopt;
  return read_page(raw);
}

Bytes with_rules(Bytes announcement, const share::RulePage& page, MutableBytes memory) {
  shoal_v1_AnnouncedRules raw{};
  raw.has_page = true;
  write_page(page, raw.page);
  const auto fits = [&] {
    std::size_t size = 0;
    return pb_get_encoded_size(&size, shoal_v1_AnnouncedRules_fields, &raw) &&
           announcement.size() + size <= memory.size();
  };
  // An announcement with many routes may leave no room for the rules. In that case send only their digest; a sidecar
  // that needs the rules will request them. While the longest routes are on trial, even the digest may have to wait.
  if (!fits()) raw.page.rules_count = 0;
  raw.has_page = fits();
  return append_message(announcement, memory, shoal_v1_AnnouncedRules_fields, &raw);
}

Bytes without_rules(Bytes announcement, MutableBytes memory) {
  ByteWriter out(memory);
  pb_istream_t stream = pb_istream_from_buffer(announcement.data(), announcement.size());
  for (;;) {
    const Bytes rest = announcement.last(stream.bytes_left);
    pb_wire_type_t type = PB_WT_VARINT;
    std::uint32_t field = 0;
    bool is_at_end = false;
    if (!pb_decode_tag(&stream, &type, &field, &is_at_end) || !pb_skip_field(&stream, type)) return out.written();
    if (field != shoal_v1_AnnouncedRules_page_tag) out.put(rest.first(rest.size() - stream.bytes_left));
  }
}

std::optional<share::RulePage> decode_announced_rules(Bytes announcement) {
  shoal_v1_AnnouncedRules raw{};
  if (!read_message(announcement, shoal_v1_AnnouncedRules_fields, &raw) || !raw.has_page) return std::nullopt;
  return read_page(raw.page);
}

Bytes encode(const SharesRequest& message, MutableBytes memory) {
  shoal_v1_SharesRequest raw{};
  message.backend.view().copy(raw.backend, sizeof raw.backend - 1);
  raw.has_rule = message.rule.has_value();
  if (message.rule) write_rule(*message.rule, raw.rule);
  raw.waits = message.waits;
  raw.report = message.report;
  raw.offset = message.offset;
  raw.rollout_step = message.rollout_step;
  raw.rollout_steps = message.rollout_steps;
  return write_message(memory, shoal_v1_SharesRequest_fields, &raw);
}

std::optional<SharesRequest> decode_shares_request(Bytes payload) {
  shoal_v1_SharesRequest raw{};
  SharesRequest out;
  if (!read_message(payload, shoal_v1_SharesRequest_fields, &raw)) return std::nullopt;
  if (plain_text(raw.backend) != raw.backend || !out.backend.assign(raw.backend)) return std::nullopt;
  if (raw.has_rule) out.rule = read_rule(raw.rule);
  out.waits = raw.waits;
  out.report = raw.report;
  out.offset = raw.offset;
  out.rollout_step = raw.rollout_step;
  out.rollout_steps = raw.rollout_steps;
  return out;
}

Bytes encode(const SharesPart& message, MutableBytes memory) {
  shoal_v1_SharesResponse raw{};
  raw.size = message.size;
  raw.text.size = static_cast<pb_size_t>(message.text.size());
  const Bytes text = message.text.bytes();
  std::copy(text.begin(), text.end(), raw.text.bytes);
  return write_message(memory, shoal_v1_SharesResponse_fields, &raw);
}

std::optional<SharesPart> decode_shares_part(Bytes payload) {
  shoal_v1_SharesResponse raw{};
  SharesPart out;
  if (!read_message(payload, shoal_v1_SharesResponse_fields, &raw) || raw.text.size > SharesPart::kBytesMost) {
    return std::nullopt;
  }
  out.size = raw.size;
  out.text.assign_cut(as_text(Bytes(raw.text.bytes, raw.text.size)));
  return out;
}

}  // namespace shoal::announce
