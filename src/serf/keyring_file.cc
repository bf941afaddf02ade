#include "serf/keyring_file.h"

#include <algorithm>
#include <array>

#include "base/base64.h"
#include "base/json.h"
#include "base/saved_text.h"
#include "base/words.h"

namespace shoal::serf {

namespace {

constexpr std::size_t kKeyWordMax = 256;  // Far more than a key has: a longer word is no key, whatever is in it.
constexpr const char* kShape = R"(write a JSON list of keys, as in ["KEY", "KEY"], or one key on each line)";

/// Returns what is wrong with the key, or "".
std::string add_key(std::string_view word, KeyList& keys) {
  std::array<std::uint8_t, kKeyWordMax> raw{};
  const auto size = base64_decode_key(word, raw);
  if (!size) return "is not base64; use a key from `shoal keygen`, and " + std::string(kShape);
  if (!wire::AeadKey::size_ok(*size)) return "has " + std::to_string(*size) + " bytes; a key has 16, 24 or 32";
  Key found;
  SHOAL_ASSERT(found.assign(Bytes(raw).first(*size)));
  if (std::find(keys.begin(), keys.end(), found) != keys.end()) return {};
  if (keys.full()) return "is one more than " + std::to_string(kKeyringKeysMax) + " keys; remove unused keys";
  keys.push_back(found);
  return {};
}

/// Returns what is wrong with the text, or "".
std::string read_keys(std::string_view text, KeyList& keys) {
  if (const std::string pasted = pasted_character_in(text); !pasted.empty()) return "it has " + pasted;
  std::string fault;
  std::size_t number = 0;
  const auto add = [&](std::string_view word) {
    ++number;
    const std::string wrong = fault.empty() ? add_key(word, keys) : "";
    if (!wrong.empty()) fault = "key number " + std::to_string(number) + " " + wrong;
  };
  if (text.starts_with('[')) {
    std::string word;
    word.reserve(kKeyWordMax);  // Growing would leave a part of a key in freed memory.
    JsonReader reader(text);
    reader.array([&] {
      if (reader.text(word)) add(trimmed(word));  // serf, too, ignores the line end of a key that came from a file.
      wire::wipe({reinterpret_cast<std::uint8_t*>(word.data()), word.size()});
    });
    if (fault.empty() && !reader.at_end()) return "it is cut off, or is not JSON; " + std::string(kShape);
  } else {
    while (!text.empty()) add(take_word(text));
  }
  return number == 0 ? "there is no key; add one from `shoal keygen`" : fault;
}

}  // namespace

Result<KeyList> parse_keyring_file(std::string_view path, std::string_view bytes) {
  const std::string name = "keyring file " + std::string(path);
  if (bytes.size() > kKeyringFileBytesMax) {
    return Error{0, name + " is larger than " + std::to_string(kKeyringFileBytesMax) +
                        " bytes; check that the path names a keyring file"};
  }
  const Result<std::string_view> text = text_from_file(bytes);
  if (!text.ok()) return Error{0, name + " " + text.error().message};
  KeyList keys;
  const std::string wrong = read_keys(trimmed(text.value()), keys);
  if (!wrong.empty()) return Error{0, name + ": " + wrong};
  return keys;
}

FixedString<kKeyringTextMax> format_keyring_file(std::span<const Key> keys) {
  std::array<std::uint8_t, kKeyringTextMax> memory{};
  ByteWriter out(memory);
  out.put("[");
  for (std::size_t i = 0; i < keys.size(); ++i) {
    out.put(i == 0 ? "\n  \"" : ",\n  \"");
    base64_encode(out, keys[i].view());
    out.put("\"");
  }
  out.put(keys.empty() ? "]" : "\n]");
  SHOAL_ASSERT(out.ok());
  return FixedString<kKeyringTextMax>(as_text(out.written()));
}

}  // namespace shoal::serf
