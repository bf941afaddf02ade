// Defines the messages with which a command fetches a sidecar's report, such as its routes or the findings for `shoal
// doctor` (ReportRequest in proto/shoal.proto). A report comes in parts, because it may not fit into one message. The
// request reuses the gossip query `shares`.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <string_view>

#include "announce/codec.h"

namespace shoal::announce {

struct ReportRequest {
  std::string question;
  std::uint64_t report = 0;  // The client picks this id at random, and uses it for all parts of one report.
  std::uint32_t offset = 0;
};

struct ReportPart {
  // A part of this size fits into a gossip (serf) response even with the longest node name.
  static constexpr std::size_t kGossipBytesMax = 680;
  // A part of this size stays well below etcd's default request limit of 1.5 MiB.
  static constexpr std::size_t kEtcdBytesMax = std::size_t{512} << 10U;

  std::uint32_t size = 0;  // This is the size of the whole report, or 0 if the sidecar has discarded the report.
  std::string text{};
  bool is_report = true;  // This is false if the response holds no part of a report.
};

/// REQUIRES: `memory` has at least kPayloadBytesMax bytes.
[[nodiscard]] Bytes encode(const ReportRequest& message, MutableBytes memory);
/// REQUIRES: `memory` has at least kServersBytesMax bytes, and the text has at most kGossipBytesMax bytes.
[[nodiscard]] Bytes encode(const ReportPart& message, MutableBytes memory);
/// Returns nullopt if the payload is malformed or has no `question`, as in an ordinary `shares` query.
[[nodiscard]] std::optional<ReportRequest> decode_report_request(Bytes payload);
[[nodiscard]] std::optional<ReportPart> decode_report_part(Bytes payload);

// These text forms are used when the messages travel through etcd instead of gossip. A request is the key suffix
// "report:ID:OFFSET:QUESTION", and a part is the value "SIZE:TEXT".
[[nodiscard]] std::string to_text(const ReportRequest& request);
[[nodiscard]] std::string to_text(const ReportPart& part);
[[nodiscard]] std::optional<ReportRequest> parse_report_request(std::string_view text);
/// An empty `text` yields a part whose `is_report` is false.
[[nodiscard]] std::optional<ReportPart> parse_report_part(std::string_view text);

/// ReportAssembly reassembles a report. The first part determines the part size, and the rest may arrive in any order.
class ReportAssembly {
 public:
  /// This limit prevents a sidecar from exhausting our memory by claiming a huge report size.
  static constexpr std::size_t kBytesMax = std::size_t{16} << 20U;

  /// Returns the next offset to request. Returns nullopt while the first part is pending, or if no parts are left.
  [[nodiscard]] std::optional<std::uint32_t> take_offset();
  /// Returns false if the part was not requested, or if its sizes are inconsistent with the first part.
  [[nodiscard]] bool add(std::uint32_t offset, const ReportPart& part);
  [[nodiscard]] std::size_t requested() const { return requested_.size(); }
  [[nodiscard]] bool is_complete() const { return step_ > 0 && next_ >= text_.size() && requested_.empty(); }
  [[nodiscard]] const std::string& text() const { return text_; }

 private:
  std::string text_;
  std::size_t step_ = 0;  // This is the part size, or 0 until the first part arrives.
  std::size_t next_ = 0;
  std::set<std::uint32_t> requested_;
};

}  // namespace shoal::announce
