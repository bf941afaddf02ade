#include "app/control/packed_text.h"

#include <cstdint>
#include <vector>

#include "announce/report_codec.h"
#include "wire/lzw.h"

namespace shoal::app {

std::string pack_text(std::string_view text) {
  std::vector<std::uint8_t> memory(2 * text.size() + 16);  // LZW needs at most 12 bits for a byte.
  const std::size_t size = wire::lzw_compress(as_bytes(text), memory);
  return to_text(
      announce::ReportPart{static_cast<std::uint32_t>(text.size()), std::string(as_text(Bytes(memory).first(size)))});
}

std::optional<std::string> unpack_text(std::string_view packed) {
  const std::optional<announce::ReportPart> sized = announce::parse_report_part(packed);
  if (!sized || sized->size > announce::ReportAssembly::kBytesMax) return std::nullopt;
  std::vector<std::uint8_t> text(sized->size);
  if (wire::lzw_decompress(as_bytes(sized->text), text).status != wire::LzwStatus::kOk) return std::nullopt;
  return std::string(as_text(text));
}

}  // namespace shoal::app
