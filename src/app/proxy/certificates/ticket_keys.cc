// With HAProxy 3.2 and 3.4, the tickets for a certificate that was added at run time end with the next reload, although
// the keys stay the same.
#include "app/proxy/certificates/ticket_keys.h"

#include <algorithm>
#include <array>
#include <cstdint>

#include "app/proxy/haproxy/proxy_files.h"
#include "base/base64.h"
#include "base/words.h"
#include "reactor/fs/directory.h"
#include "reactor/fs/file.h"
#include "reactor/system.h"

namespace shoal::app {
namespace {

// HAProxy's manual suggests this interval. A ticket is valid for at most two hours, so none outlasts its key.
constexpr Duration kTicketRotation = 12h;
constexpr Duration kTicketRetry = 10s;
constexpr std::size_t kTicketKeys = 3;
constexpr std::size_t kTicketKeyBytes = 80;  // HAProxy uses AES-256 with a key of this size.
constexpr char kKeysInMemory[] = "-spare.keys";

std::string new_ticket_key() {
  std::array<std::uint8_t, kTicketKeyBytes> key{};
  reactor::fill_with_entropy(key);
  return base64_text(key);
}

/// Returns no key at all if the file is missing or damaged.
std::vector<std::string> saved_ticket_keys(const std::string& path) {
  const Result<std::string> text = reactor::read_file(path, kStateFileSizeMax);
  std::vector<std::string> keys;
  std::array<std::uint8_t, kTicketKeyBytes> key{};
  for (std::string_view rest = text.ok() ? std::string_view(text.value()) : ""; !rest.empty();) {
    if (base64_decode(keys.emplace_back(take_until(rest, '\n')), key) != kTicketKeyBytes) return {};
  }
  if (keys.size() != kTicketKeys) keys.clear();
  return keys;
}

/// Appends `added` to the saved keys, and keeps the last three.
Result<void> add_ticket_keys(const std::string& path, const std::vector<std::string>& added) {
  std::vector<std::string> keys = saved_ticket_keys(path);
  while (keys.size() < kTicketKeys) keys.push_back(new_ticket_key());
  keys.insert(keys.end(), added.begin(), added.end());
  std::string text;
  for (std::size_t i = keys.size() - kTicketKeys; i < keys.size(); ++i) text.append(keys[i]).append("\n");
  return reactor::replace_file(path, text, kPrivateFile);
}

}  // namespace

std::string new_ticket_keys() { return new_ticket_key() + "\n" + new_ticket_key() + "\n" + new_ticket_key() + "\n"; }

Result<void> ensure_ticket_keys(const std::string& path) {
  // The keys behind an earlier link are not used again, because after a boot any user may have created its target.
  const bool was_in_memory = reactor::link_target(path).ends_with(kKeysInMemory);
  if (!was_in_memory && !saved_ticket_keys(path).empty()) return {};
  if (was_in_memory) reactor::remove_file(path);
  Result<void> saved = reactor::replace_file(path, new_ticket_keys(), kPrivateFile);
  if (saved.ok()) return saved;
  // A short link needs no block of the disk.
  const std::optional<std::string> spare = path_in_memory(path, kKeysInMemory);
  if (!spare || !reactor::replace_file(*spare, new_ticket_keys(), kPrivateFile).ok()) return saved;
  reactor::remove_file(path);
  return reactor::make_link(path, *spare) ? Result<void>() : saved;
}

TicketRotation::TicketRotation(reactor::Loop& loop, const config::Config& config)
    : loop_(loop),
      config_(config),
      path_(proxy::Files(config.proxy.dir).ticket_keys),
      // HAProxy gets the new keys even if they could not be saved. Its next reload then reads the old keys, and the
      // newer tickets become invalid.
      saving_(loop, [this](const Result<void>& /*saved*/) { send_keys(); }),
      session_(loop),
      rotation_timer_(loop, [this] { rotate(); }),
      retry_timer_(loop, [this] { send_keys(); }) {
  saving_.set_path(path_);
  const auto written = std::chrono::nanoseconds(reactor::mark_of(path_).changed_ns);
  const auto age = std::chrono::duration_cast<Duration>(std::chrono::milliseconds(reactor::wall_clock_ms()) - written);
  // If the proxy has been down for several intervals, the rotation makes up for them.
  const auto missed = std::clamp<Duration::rep>(age / kTicketRotation, 0, kTicketKeys);
  for (Duration::rep i = 1; i < missed; ++i) unsent_keys_.push_back(new_ticket_key());
  rotation_timer_.at(loop.now() + kTicketRotation - std::clamp(age, Duration{}, kTicketRotation));
}

void TicketRotation::close() {
  saving_.finish();
  session_.close();
  rotation_timer_.stop();
  retry_timer_.stop();
}

void TicketRotation::rotate() {
  rotation_timer_.at(loop_.now() + kTicketRotation);
  if (saving_.is_running()) return;
  if (unsent_keys_.size() == kTicketKeys) unsent_keys_.erase(unsent_keys_.begin());
  unsent_keys_.push_back(new_ticket_key());
  saving_.start([this] { return add_ticket_keys(path_, unsent_keys_); });
}

void TicketRotation::send_keys() {
  if (session_.is_busy() || unsent_keys_.empty()) return;
  std::vector<std::string> commands;
  commands.reserve(unsent_keys_.size());
  for (const std::string& key : unsent_keys_) commands.push_back("set ssl tls-key " + path_ + " " + key);
  session_.run(config_.haproxy.sockets[0], std::move(commands), [this](const CliSession::Replies& replies) {
    session_.close();
    if (!replies.ok()) return retry_timer_.at(loop_.now() + kTicketRetry);
    unsent_keys_.clear();
  });
}

}  // namespace shoal::app
