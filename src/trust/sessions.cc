#include "trust/sessions.h"

#include <algorithm>
#include <utility>

namespace shoal::trust {
namespace {

constexpr std::size_t kRequestHeadBytes = 16;
constexpr std::size_t kMacBytes = std::tuple_size_v<wire::Mac>;
constexpr std::uint64_t kWindowSize = 64;
// A replayed hello makes a session that nobody will use. This limit keeps those from exhausting the memory, and still
// lets a storm of new tasks finish their handshakes.
constexpr std::size_t kLooseSessionsMax = 4096;
constexpr Duration kHandshakeTimeMax = 10s;
// A running command makes contact every 30 s.
constexpr Duration kGuestIdleMax = 2min;

Bytes request_label(bool by_caller) { return as_bytes(by_caller ? "caller's request" : "proxy's request"); }

}  // namespace

std::array<std::uint8_t, 8> big_endian(std::uint64_t number) {
  std::array<std::uint8_t, 8> out{};
  ByteWriter(out).u64(number);
  return out;
}

bool ReplayWindow::accept(std::uint64_t counter) {
  if (counter > highest_) {
    const std::uint64_t step = counter - std::exchange(highest_, counter);
    seen_ = (step < kWindowSize ? seen_ << step : 0) | 1U;
    return true;
  }
  const std::uint64_t age = highest_ - counter;
  if (age >= kWindowSize || (seen_ >> age & 1U) != 0) return false;
  seen_ |= std::uint64_t{1} << age;
  return true;
}

Session::Session(SessionId id, const wire::Digest& token_secret, std::uint64_t nonce, bool is_caller, Identity other)
    : id_(id),
      key_(wire::hmac(token_secret, {as_bytes("session"), big_endian(nonce), big_endian(id)})),
      is_caller_(is_caller),
      other_(std::move(other)) {}

std::string Session::seal_request(std::string_view query, Bytes payload) {
  std::string out(as_text(big_endian(id_)));
  out.append(as_text(big_endian(++sent_))).append(as_text(payload));
  return out.append(as_text(wire::mac(key_, {request_label(is_caller_), as_bytes(query), as_bytes(out)})));
}

std::optional<Session::Request> Session::open_request(std::string_view query, Bytes sealed) {
  if (sealed.size() < kRequestHeadBytes + kMacBytes) return std::nullopt;
  const Bytes body = sealed.first(sealed.size() - kMacBytes);
  const wire::Mac expected = wire::mac(key_, {request_label(!is_caller_), as_bytes(query), body});
  const std::uint64_t counter = ByteReader(body.subspan(sizeof(SessionId))).u64();
  if (!wire::is_same_mac(expected, sealed.last(kMacBytes)) || !window_.accept(counter)) return std::nullopt;
  return Request{counter, body.subspan(kRequestHeadBytes)};
}

wire::Mac Session::response_mac(bool by_caller, std::uint64_t counter, Bytes payload) const {
  const Bytes label = as_bytes(by_caller ? "caller's response" : "proxy's response");
  return wire::mac(key_, {label, big_endian(counter), payload});
}

std::string Session::seal_response(std::uint64_t counter, Bytes payload) const {
  return std::string("\1").append(as_text(payload)).append(as_text(response_mac(is_caller_, counter, payload)));
}

std::optional<Bytes> Session::open_response(std::uint64_t counter, Bytes sealed) const {
  if (sealed.size() < 1 + kMacBytes || sealed[0] != 1) return std::nullopt;
  const Bytes payload = sealed.subspan(1, sealed.size() - 1 - kMacBytes);
  if (!wire::is_same_mac(response_mac(!is_caller_, counter, payload), sealed.last(kMacBytes))) return std::nullopt;
  return payload;
}

Session* Sessions::add(Instant now, Session session) {
  // Anybody can replay a token's hello, so a new session must be able to replace an old one of the same token.
  const TokenId token = session.other().grant.id;
  if (loose_[token].size() == kLooseSessionsMax / 2) end_oldest_loose(token);
  if (loose_count_ == kLooseSessionsMax) {
    const auto has_fewer = [](const auto& a, const auto& b) { return a.second.size() < b.second.size(); };
    end_oldest_loose(std::max_element(loose_.begin(), loose_.end(), has_fewer)->first);
  }
  const SessionId id = session.id();
  session.used_at = now;
  const auto [added, is_new] = sessions_.emplace(id, std::move(session));
  if (!is_new) return nullptr;
  loose_[token].push_back(id);
  ++loose_count_;
  return &added->second;
}

Session* Sessions::find(SessionId id) {
  const auto known = sessions_.find(id);
  return known == sessions_.end() ? nullptr : &known->second;
}

void Sessions::end_oldest_loose(TokenId token) {
  std::deque<SessionId>& loose = loose_[token];
  const Session* const oldest = find(loose.front());
  if (oldest != nullptr && oldest->peer == 0) erase(loose.front());
  loose.pop_front();
  --loose_count_;
}

void Sessions::end_idle(Instant now) {
  for (auto& [token, loose] : loose_) {
    loose_count_ -= std::erase_if(loose, [&](SessionId id) {
      const Session* const session = find(id);
      if (session == nullptr || session->peer != 0) return true;
      const bool is_idle = now - session->used_at >= (session->is_guest ? kGuestIdleMax : kHandshakeTimeMax);
      if (is_idle) erase(id);
      return is_idle;
    });
  }
  std::erase_if(loose_, [](const auto& row) { return row.second.empty(); });
}

}  // namespace shoal::trust
