#include "app/gossip/gossip_keys.h"

#include <cerrno>
#include <string>
#include <utility>

#include "reactor/fs/file.h"
#include "reactor/fs/stall_guard.h"

namespace shoal::app {

Result<serf::KeyList> load_gossip_keys(const config::Gossip& gossip) {
  serf::KeyList keys;
  if (!gossip.key.empty()) {
    serf::Key key;
    SHOAL_ASSERT(key.assign(Bytes(gossip.key)));
    keys.push_back(key);
    return keys;
  }
  if (gossip.keyring_file.empty()) return keys;
  auto text = reactor::read_file(gossip.keyring_file, serf::kKeyringFileBytesMax);
  if (!text.ok()) {
    const bool missing = text.error().code == ENOENT;
    const std::string& why = text.error().message;
    return Error{text.error().code,
                 missing ? "there is no such file; create it as [\"KEY\"], with a key from `shoal keygen`" : why};
  }
  auto parsed = serf::parse_keyring_file(gossip.keyring_file, text.value());
  wire::wipe({reinterpret_cast<std::uint8_t*>(text.value().data()), text.value().size()});
  if (!parsed.ok()) return parsed.error();
  return parsed;
}

Result<void> save_gossip_keys(const config::Gossip& gossip, const wire::Keyring& ring) {
  serf::KeyList keys;
  for (std::size_t i = 0; i < ring.size(); ++i) {
    serf::Key key;
    SHOAL_ASSERT(key.assign(ring[i].raw()));
    keys.push_back(key);
  }
  return reactor::replace_file(gossip.keyring_file, serf::format_keyring_file({keys.begin(), keys.size()}).view(),
                               0600);
}

KeyringWriter::KeyringWriter(reactor::Loop& loop, const config::Gossip& gossip, Log& log)
    : gossip_(gossip), log_(log), job_(loop, [this](const Result<void>& written) { on_written(written); }) {
  job_.set_path(gossip.keyring_file);
}

Result<void> KeyringWriter::save(const wire::Keyring& ring) {
  constexpr Duration kWaitMost = 500ms;
  if (job_.is_running()) {
    changed_ring_ = &ring;
  } else {
    is_late_ = false;
    write(ring);
    job_.wait(kWaitMost);
  }
  is_late_ = job_.is_running();
  if (!is_late_) return result_;
  return Error{reactor::kStalled, gossip_.keyring_file + " does not answer yet, and is written as soon as it does"};
}

void KeyringWriter::write(const wire::Keyring& ring) {
  job_.start([&] { return save_gossip_keys(gossip_, ring); });
}

void KeyringWriter::on_written(const Result<void>& written) {
  result_ = written;
  if (changed_ring_ != nullptr) return write(*std::exchange(changed_ring_, nullptr));
  if (!is_late_ || written.ok()) return;
  log_.error("the changed keys could not be written; after a restart the old ones are used",
             {{"reason", written.error().message}});
}

}  // namespace shoal::app
