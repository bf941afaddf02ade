#include "certificates/pem_blocks.h"

#include <optional>

#include "base/base64.h"
#include "base/saved_text.h"
#include "base/words.h"

namespace shoal::certificates {
namespace {

constexpr std::string_view kPemBegin = "-----BEGIN ";
constexpr std::string_view kPemDashes = "-----";
// Some tools end a file with a zero byte or two. No block is shorter than this.
constexpr std::size_t kZeroRunMin = 32;

}  // namespace

bool PemBlock::is_private_key() const {
  return label == "PRIVATE KEY" || label == "RSA PRIVATE KEY" || label == "EC PRIVATE KEY";
}

Result<std::vector<PemBlock>> read_blocks(std::string_view bytes) {
  const Result<std::string_view> saved = text_from_file(bytes);
  if (!saved.ok()) return saved.error();
  std::string_view text = saved.value();
  // A power cut can leave zero bytes in the place of a whole block, so that the other blocks look intact.
  if (text.find(std::string(kZeroRunMin, '\0')) != std::string::npos) return Error{kCutOffCode, kCutOff};
  std::vector<PemBlock> blocks;
  for (std::size_t begin = 0; (begin = text.find(kPemBegin)) != std::string_view::npos;) {
    text.remove_prefix(begin + kPemBegin.size());
    PemBlock& block = blocks.emplace_back();
    block.label = text.substr(0, text.find(kPemDashes));
    const std::string end_line = "-----END " + block.label + std::string(kPemDashes);
    const std::size_t start = block.label.size() + kPemDashes.size();
    const std::size_t end = text.find(end_line, start);
    if (end == std::string_view::npos) return Error{kCutOffCode, kCutOff};
    std::string_view body = text.substr(start, end - start);
    text.remove_prefix(end + end_line.size());
    if (block.label.starts_with("ENCRYPTED") || body.find("ENCRYPTED") != std::string_view::npos) {
      return Error{0, "has a key with a passphrase; remove that with `openssl pkey`"};
    }
    while (!body.empty()) block.base64 += take_word(body);
    block.der.resize(block.base64.size());
    const std::optional<std::size_t> size = base64_decode(block.base64, block.der);
    if (!size || *size == 0) return Error{kCutOffCode, kCutOff};
    block.der.resize(*size);
  }
  if (text.find('-') != std::string_view::npos && text.find_first_not_of("-BEGIN\r\n\t ") == std::string_view::npos) {
    return Error{kCutOffCode, kCutOff};  // The text ends partway through the next "-----BEGIN".
  }
  return blocks;
}

void write_block(const PemBlock& block, std::string& out) {
  constexpr std::size_t kLineSize = 64;
  out.append(kPemBegin).append(block.label).append(kPemDashes).append("\n");
  for (std::size_t at = 0; at < block.base64.size(); at += kLineSize) out.append(block.base64, at, kLineSize) += '\n';
  out.append("-----END ").append(block.label).append(kPemDashes).append("\n");
}

PemBlock certificate_block(std::string_view der) {
  return {"CERTIFICATE", base64_text(as_bytes(der)), {der.begin(), der.end()}};
}

}  // namespace shoal::certificates
