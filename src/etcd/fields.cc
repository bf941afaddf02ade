#include "etcd/fields.h"

namespace shoal::etcd {
namespace {

constexpr std::uint64_t kFieldMost = (1U << 29) - 1;

}  // namespace

bool FieldReader::next() {
  if (!ok_ || left_.empty()) return false;
  std::uint64_t tag = 0;
  if (!take_number(tag)) return false;
  kind_ = tag & 7;
  if (tag >> 3 == 0 || tag >> 3 > kFieldMost) return fail();
  field_ = static_cast<std::uint32_t>(tag >> 3);
  if (kind_ == kNumber) return take_number(number_);
  if (kind_ == kEightBytes) return take_bytes(8);
  if (kind_ == kFourBytes) return take_bytes(4);
  std::uint64_t size = 0;
  return kind_ == kBytes ? take_number(size) && take_bytes(size) : fail();
}

std::uint64_t FieldReader::unsigned_number() {
  if (kind_ != kNumber) fail();
  return ok_ ? number_ : 0;
}

Bytes FieldReader::bytes() {
  if (kind_ != kBytes) fail();
  return ok_ ? bytes_ : Bytes{};
}

bool FieldReader::take_number(std::uint64_t& out) {
  out = 0;
  for (unsigned shift = 0; shift < 64 && !left_.empty(); shift += 7) {
    const std::uint64_t byte = left_.front();
    left_ = left_.subspan(1);
    out |= (byte & 0x7f) << shift;
    // The tenth byte of a 64-bit varint may hold only one bit.
    if (byte < 0x80) return shift < 63 || byte <= 1 || fail();
  }
  return fail();
}

bool FieldReader::take_bytes(std::uint64_t size) {
  if (size > left_.size()) return fail();
  bytes_ = left_.first(static_cast<std::size_t>(size));
  left_ = left_.subspan(static_cast<std::size_t>(size));
  return true;
}

void FieldWriter::unsigned_number(std::uint32_t field, std::uint64_t value) {
  if (value == 0) return;
  put(std::uint64_t{field} << 3);
  put(value);
}

void FieldWriter::text(std::uint32_t field, std::string_view value) {
  if (!value.empty()) message(field, value);
}

void FieldWriter::message(std::uint32_t field, std::string_view value) {
  put(std::uint64_t{field} << 3 | 2);
  put(value.size());
  out_ += value;
}

void FieldWriter::put(std::uint64_t value) {
  for (; value >= 0x80; value >>= 7) out_ += static_cast<char>(value | 0x80);
  out_ += static_cast<char>(value);
}

}  // namespace shoal::etcd
