// Wraps nanopb's stream API for encoding and decoding protobuf messages. Callers validate the decoded fields.
#pragma once

#if __has_include(<nanopb/pb_decode.h>)  // Debian 13 and newer install the headers under nanopb/.
#include <nanopb/pb_decode.h>
#include <nanopb/pb_encode.h>
#else
#include <pb_decode.h>
#include <pb_encode.h>
#endif

#include <algorithm>
#include <cstdint>
#include <cstring>

#include "base/bytes.h"
#include "base/check.h"

namespace shoal::announce {

inline bool read_message(Bytes payload, const pb_msgdesc_t* fields, void* message) {
  pb_istream_t stream = pb_istream_from_buffer(payload.data(), payload.size());
  return pb_decode(&stream, fields, message);
}

/// A newer peer may send a value that the enum lacks. Reading that as the enum would be undefined behaviour.
template <typename Enum>
std::uint32_t number_of(const Enum& value) {
  std::uint32_t number = 0;
  static_assert(sizeof number == sizeof value);
  std::memcpy(&number, &value, sizeof number);
  return number;
}

/// REQUIRES: the encoded message fits into `memory`.
inline Bytes write_message(MutableBytes memory, const pb_msgdesc_t* fields, const void* message) {
  pb_ostream_t stream = pb_ostream_from_buffer(memory.data(), memory.size());
  SHOAL_ASSERT(pb_encode(&stream, fields, message));
  return Bytes(memory).first(stream.bytes_written);
}

/// Writes `encoded` into `memory`, appends the fields of `more`, and returns the combined message. `encoded` may
/// already be at the start of `memory`. REQUIRES: the result fits into `memory`.
inline Bytes append_message(Bytes encoded, MutableBytes memory, const pb_msgdesc_t* fields, const void* more) {
  SHOAL_ASSERT(encoded.size() <= memory.size());
  if (encoded.data() != memory.data()) std::copy(encoded.begin(), encoded.end(), memory.begin());
  return Bytes(memory).first(encoded.size() + write_message(memory.subspan(encoded.size()), fields, more).size());
}

}  // namespace shoal::announce
