#include "announce/report_codec.h"

#include <algorithm>
#include <charconv>
#include <iterator>

#include "announce/message_io.h"
#include "shoal.pb.h"

namespace shoal::announce {
namespace {

constexpr std::string_view kReportPrefix = "report:";

static_assert(shoal_v1_ReportRequest_size <= kPayloadBytesMax);
static_assert(shoal_v1_ReportResponse_size <= kServersBytesMax);

/// Consumes a number and the following colon from the front of `text`.
template <typename Number>
bool take_field(std::string_view& text, Number& out) {
  const auto [end, error] = std::from_chars(text.begin(), text.end(), out);
  if (error != std::errc() || end == text.end() || *end != ':') return false;
  text.remove_prefix(static_cast<std::size_t>(end - text.begin()) + 1);
  return true;
}

}  // namespace

Bytes encode(const ReportRequest& message, MutableBytes memory) {
  shoal_v1_ReportRequest raw{message.report, message.offset, {}};
  message.question.copy(std::data(raw.question), sizeof raw.question - 1);
  return write_message(memory, shoal_v1_ReportRequest_fields, &raw);
}

Bytes encode(const ReportPart& message, MutableBytes memory) {
  SHOAL_ASSERT(message.text.size() <= ReportPart::kGossipBytesMax);
  shoal_v1_ReportResponse raw{message.size, {static_cast<pb_size_t>(message.text.size()), {}}, message.is_report};
  std::copy(message.text.begin(), message.text.end(), std::begin(raw.text.bytes));
  return write_message(memory, shoal_v1_ReportResponse_fields, &raw);
}

std::optional<ReportRequest> decode_report_request(Bytes payload) {
  shoal_v1_ReportRequest raw{};
  if (!read_message(payload, shoal_v1_ReportRequest_fields, &raw) || raw.question[0] == '\0') return std::nullopt;
  return ReportRequest{std::data(raw.question), raw.report, raw.offset};
}

std::optional<ReportPart> decode_report_part(Bytes payload) {
  shoal_v1_ReportResponse raw{};
  if (!read_message(payload, shoal_v1_ReportResponse_fields, &raw)) return std::nullopt;
  return ReportPart{raw.size, std::string(as_text(Bytes(raw.text.bytes).first(raw.text.size))), raw.is_report};
}

std::string to_text(const ReportRequest& request) {
  return std::string(kReportPrefix) + std::to_string(request.report) + ":" + std::to_string(request.offset) + ":" +
         request.question;
}

std::string to_text(const ReportPart& part) { return std::to_string(part.size) + ":" + part.text; }

std::optional<ReportRequest> parse_report_request(std::string_view text) {
  if (!text.starts_with(kReportPrefix)) return std::nullopt;
  text.remove_prefix(kReportPrefix.size());
  ReportRequest out;
  if (!take_field(text, out.report) || !take_field(text, out.offset) || text.empty()) return std::nullopt;
  out.question = text;
  return out;
}

std::optional<ReportPart> parse_report_part(std::string_view text) {
  ReportPart out;
  out.is_report = !text.empty();
  if (out.is_report && !take_field(text, out.size)) return std::nullopt;
  out.text = text;
  return out;
}

std::optional<std::uint32_t> ReportAssembly::take_offset() {
  if (step_ == 0 ? !requested_.empty() : next_ >= text_.size()) return std::nullopt;
  const auto offset = static_cast<std::uint32_t>(next_);
  requested_.insert(offset);
  next_ += step_;
  return offset;
}

bool ReportAssembly::add(std::uint32_t offset, const ReportPart& part) {
  if (!requested_.contains(offset)) return false;
  if (step_ == 0) {
    if (part.text.empty() || part.text.size() > part.size || part.size > kBytesMax) return false;
    text_.resize(part.size);
    step_ = part.text.size();
    next_ = step_;
  }
  if (part.size != text_.size() || part.text.size() != std::min(step_, text_.size() - offset)) return false;
  text_.replace(offset, part.text.size(), part.text);
  requested_.erase(offset);
  return true;
}

}  // namespace shoal::announce
