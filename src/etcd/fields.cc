#include "etcd/fields.h"

#if __has_include(<nanopb/pb_decode.h>)  // Debian 13 and newer install the headers under nanopb/.
#include <nanopb/pb_decode.h>
#include <nanopb/pb_encode.h>
#else
#include <pb_decode.h>
#include <pb_encode.h>
#endif

#include "base/check.h"

namespace shoal::etcd {
namespace {

constexpr std::uint64_t kFieldMost = (1U << 29) - 1;

/// Appends a tag and the varint that follows it, which is the field's value or its size.
void append_field_start(std::string& out, std::uint32_t field, pb_wire_type_t kind, std::uint64_t number) {
  pb_byte_t memory[16];
  pb_ostream_t stream = pb_ostream_from_buffer(memory, sizeof memory);
  SHOAL_ASSERT(pb_encode_tag(&stream, kind, field) && pb_encode_varint(&stream, number));
  out += as_text({memory, stream.bytes_written});
}

}  // namespace

bool FieldReader::next() {
  if (!ok_ || left_.empty()) return false;
  pb_istream_t stream = pb_istream_from_buffer(left_.data(), left_.size());
  std::uint64_t tag = 0;
  if (!pb_decode_varint(&stream, &tag) || tag >> 3 == 0 || tag >> 3 > kFieldMost) return fail();
  field_ = static_cast<std::uint32_t>(tag >> 3);
  kind_ = tag & 7;
  const bool has_varint = kind_ == PB_WT_VARINT || kind_ == PB_WT_STRING;
  const bool is_read =
      has_varint ? pb_decode_varint(&stream, &number_) : pb_skip_field(&stream, static_cast<pb_wire_type_t>(kind_));
  const std::uint64_t size = kind_ == PB_WT_STRING ? number_ : 0;
  if (!is_read || size > stream.bytes_left) return fail();
  bytes_ = left_.last(stream.bytes_left).first(static_cast<std::size_t>(size));
  left_ = left_.last(stream.bytes_left - bytes_.size());
  return true;
}

std::uint64_t FieldReader::unsigned_number() {
  if (kind_ != PB_WT_VARINT) fail();
  return ok_ ? number_ : 0;
}

Bytes FieldReader::bytes() {
  if (kind_ != PB_WT_STRING) fail();
  return ok_ ? bytes_ : Bytes{};
}

void FieldWriter::unsigned_number(std::uint32_t field, std::uint64_t value) {
  if (value != 0) append_field_start(out_, field, PB_WT_VARINT, value);
}

void FieldWriter::text(std::uint32_t field, std::string_view value) {
  if (!value.empty()) message(field, value);
}

void FieldWriter::message(std::uint32_t field, std::string_view value) {
  append_field_start(out_, field, PB_WT_STRING, value.size());
  out_ += value;
}

}  // namespace shoal::etcd
