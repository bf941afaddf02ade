// Reads and writes the protobuf wire format field by field, without a schema. For example:
//
//   08 96 01                 field 1, a varint: 150
//   12 03 77 65 62           field 2, 3 bytes: "web"
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "base/bytes.h"

namespace shoal::etcd {

/// FieldReader iterates over the fields of an untrusted message. The views that it returns point into the message. It
/// fails on truncated input, a varint of more than 64 bits, a field that is read as the wrong type, or a deprecated
/// group field. After a failure, ok() stays false.
class FieldReader {
 public:
  explicit FieldReader(Bytes message) : left_(message) {}

  /// Advances to the next field, whether or not the current value was read. Returns false at the end or after a
  /// failure.
  [[nodiscard]] bool next();
  [[nodiscard]] bool ok() const { return ok_; }
  [[nodiscard]] std::uint32_t field() const { return field_; }
  /// Returns the rest of the message after the current field.
  [[nodiscard]] Bytes left() const { return left_; }

  // These functions return the current field's value.
  std::uint64_t unsigned_number();
  std::int64_t number() { return static_cast<std::int64_t>(unsigned_number()); }
  bool boolean() { return unsigned_number() != 0; }
  Bytes bytes();
  std::string_view text() { return as_text(bytes()); }
  bool fail() {
    ok_ = false;
    return false;
  }

 private:
  Bytes left_;
  Bytes bytes_;
  std::uint64_t number_ = 0;
  std::uint32_t field_ = 0;
  std::uint8_t kind_ = 0;
  bool ok_ = true;
};

/// FieldWriter appends fields to `out`. It omits zero and empty values, because proto3 treats them the same as absent
/// fields.
class FieldWriter {
 public:
  explicit FieldWriter(std::string& out) : out_(out) {}

  void number(std::uint32_t field, std::int64_t value) { unsigned_number(field, static_cast<std::uint64_t>(value)); }
  void unsigned_number(std::uint32_t field, std::uint64_t value);
  void boolean(std::uint32_t field, bool value) { unsigned_number(field, value ? 1 : 0); }
  void text(std::uint32_t field, std::string_view value);
  /// Appends a nested message, even if it is empty.
  void message(std::uint32_t field, std::string_view value);

 private:
  std::string& out_;
};

}  // namespace shoal::etcd
