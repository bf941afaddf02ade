// Splits PEM text into its blocks, and writes blocks in the one form that HAProxy's runtime socket accepts.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "base/result.h"

namespace shoal::certificates {

inline constexpr const char* kCutOff = "is cut off or damaged; write it again";
inline constexpr int kCutOffCode = -1;  // This is the Error::code that comes with kCutOff.

struct PemBlock {
  [[nodiscard]] bool is_certificate() const { return label == "CERTIFICATE"; }
  [[nodiscard]] bool is_private_key() const;

  std::string label;
  std::string base64;
  std::vector<std::uint8_t> der;
};

/// Reads the blocks in a file's bytes, and ignores the text between them. Fails if a block is damaged or encrypted.
[[nodiscard]] Result<std::vector<PemBlock>> read_blocks(std::string_view bytes);
[[nodiscard]] PemBlock certificate_block(std::string_view der);
void write_block(const PemBlock& block, std::string& out);

}  // namespace shoal::certificates
