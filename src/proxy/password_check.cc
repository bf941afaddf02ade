#include "proxy/password_check.h"

#include <crypt.h>

#include <algorithm>
#include <array>
#include <cstdint>
#include <memory>
#include <utility>

#include "base/endpoint.h"
#include "base/words.h"
#include "config/auth.h"
#include "route/percent.h"

namespace shoal::proxy {
namespace {

/// A client with IPv6 can use any address of its /64 network, so all of them count as one client.
std::string client_network(std::string_view text) {
  const std::optional<IpAddress> address = IpAddress::parse(text);
  if (!address) return {};
  if (address->is_v4()) return std::string(to_text(*address).view());
  std::array<std::uint8_t, 16> network{};
  std::copy_n(address->raw().begin(), 8, network.begin());
  return std::string(to_text(IpAddress::from_raw(network).value_or(IpAddress())).view());
}

}  // namespace

std::optional<PasswordQuestion> parse_password_question(std::string_view line) {
  if (std::count(line.begin(), line.end(), ' ') != 5) return std::nullopt;
  PasswordQuestion out;
  for (std::string* const field : {&out.list, &out.client, &out.user, &out.hash, &out.login, &out.password}) {
    std::optional<std::string> word = route::percent_decoded(take_until(line, ' '));
    if (!word) return std::nullopt;
    *field = std::move(*word);
  }
  const std::int64_t cost = config::hashing_microseconds(out.hash);
  if (cost == 0 || cost > config::kHashingMicrosecondsMax) return std::nullopt;
  out.client = client_network(out.client);
  return out;
}

bool is_right_password(const PasswordQuestion& question) {
  if (question.password.find('\0') != std::string::npos) return false;
  const auto memory = std::make_unique<crypt_data>();
  const char* const hash =
      ::crypt_rn(question.password.c_str(), question.hash.c_str(), memory.get(), sizeof(crypt_data));
  return hash != nullptr && question.hash == hash;
}

}  // namespace shoal::proxy
