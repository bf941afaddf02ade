#include "trust/history.h"

#include <algorithm>
#include <charconv>

#include "base/words.h"

namespace shoal::trust {
namespace {

std::uint64_t digest_of_secret(const std::string& root) {
  return ByteReader(wire::mac(as_bytes(root), {as_bytes("secret digest")})).u64();
}

template <typename Number>
std::optional<Number> take_number(std::string_view& line) {
  const std::string_view word = take_word(line);
  Number number = 0;
  const auto [end, error] = std::from_chars(word.begin(), word.end(), number);
  return error == std::errc() && end == word.end() ? std::optional(number) : std::nullopt;
}

}  // namespace

std::uint32_t digest_of_seed(const Endpoint& address) {
  return ByteReader(wire::mac(as_bytes("seed digest"), {to_text(address).bytes()})).u32();
}

SeedDigests digests_of_seeds(const std::vector<std::string>& seeds) {
  SeedDigests out;
  for (const std::string& seed : seeds) {
    const std::optional<Endpoint> address = Endpoint::parse(seed);
    if (!address || out.size() == announce::PeerProfile::kSeedsMax) return {};
    out.push_back(digest_of_seed(*address));
  }
  return out;
}

History History::from_file(std::string_view text) {
  History out;
  // A last line without its line break may have been cut off within a number.
  for (std::string_view rest = text.substr(0, text.rfind('\n') + 1); !rest.empty();) {
    std::string_view line = take_until(rest, '\n');
    const std::string_view kind = take_word(line);
    if (kind == "secret") {
      if (const auto digest = take_number<std::uint64_t>(line)) out.secrets.insert(*digest);
    } else if (kind == "keys") {
      const auto epoch = take_number<std::uint32_t>(line);
      const auto digest = take_number<std::uint32_t>(line);
      if (epoch && digest) out.keys = {*epoch, *digest};
    } else if (kind == "revocations") {
      out.has_revocations = true;
    } else if (const std::optional<TokenId> id = parse_id(take_word(line)); kind == "seeds" && id) {
      while (const auto digest = take_number<std::uint32_t>(line)) out.seeds[*id].push_back(*digest);
    }
  }
  return out;
}

std::string History::file_text() const {
  std::string out = "# shoal history 1\n";
  for (const std::uint64_t digest : secrets) out.append("secret ").append(std::to_string(digest)).append("\n");
  if (keys) out += "keys " + std::to_string(keys->epoch) + " " + std::to_string(keys->digest) + "\n";
  if (has_revocations) out += "revocations\n";
  for (const auto& [id, digests] : seeds) {
    out.append("seeds ").append(id_text(id));
    for (const std::uint32_t digest : digests) out.append(" ").append(std::to_string(digest));
    out.append("\n");
  }
  return out;
}

void History::set_secrets(const RootSecrets& roots) {
  secrets.clear();
  for (const std::string& root : roots) secrets.insert(digest_of_secret(root));
}

bool History::has_only_other_secrets(const RootSecrets& roots) const {
  return !secrets.empty() && std::none_of(roots.begin(), roots.end(), [this](const std::string& root) {
    return secrets.contains(digest_of_secret(root));
  });
}

}  // namespace shoal::trust
