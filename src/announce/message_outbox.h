// MessageOutbox collects effects (actions for the caller to perform, such as sending a query) and owns the encoded
// messages that they point to. Its memory is allocated once, and clear() discards both effects and messages.
#pragma once

#include <cstddef>
#include <span>
#include <utility>

#include "announce/codec.h"
#include "base/bytes.h"
#include "base/check.h"
#include "base/containers.h"

namespace shoal::announce {

class PayloadArena {
 public:
  explicit PayloadArena(std::size_t payloads_max) : memory_(payloads_max * kPayloadBytesMax) {}

  /// Encodes `message` into the arena. The result is valid until clear(). REQUIRES: the arena has room, so the owner
  /// must choose `payloads_max` for the worst case.
  template <typename Message>
  Bytes encode(const Message& message) {
    SHOAL_ASSERT(memory_.size() - used_ >= kPayloadBytesMax);
    const Bytes written = announce::encode(message, memory_.bytes().subspan(used_));
    used_ += written.size();
    return written;
  }
  void clear() { used_ = 0; }

 private:
  Buffer memory_;
  std::size_t used_ = 0;
};

template <typename Effect>
class MessageOutbox {
 public:
  MessageOutbox(std::size_t payloads_max, std::size_t effects_max) : arena_(payloads_max), effects_(effects_max) {}

  [[nodiscard]] std::span<const Effect> effects() const { return effects_.view(); }
  [[nodiscard]] bool empty() const { return effects_.empty(); }
  void clear() {
    effects_.clear();
    arena_.clear();
  }

  // encode() and add() are for the code that produces the effects.
  template <typename Message>
  Bytes encode(const Message& message) {
    return arena_.encode(message);
  }
  void add(Effect effect) { effects_.push_back(std::move(effect)); }

 private:
  PayloadArena arena_;
  FixedVector<Effect> effects_;
};

}  // namespace shoal::announce
