#include <algorithm>

#include "haproxy/runtime/runtime_session.h"

namespace shoal::haproxy {
namespace {

// At most this many bytes of commands are written to the main HAProxy connection at once. The remaining commands are
// sent as responses arrive.
constexpr std::size_t kWriteBytesMax = std::size_t{64} * 1024;

}  // namespace

SessionOutbox::SessionOutbox(const SessionOptions& options)
    : events(options.window + RetiredEffects::kQuestionsMax + 8), streams_{StreamEffects(kWriteBytesMax),
                                                                           StreamEffects(kLineBytesMax),
                                                                           StreamEffects(kLineBytesMax),
                                                                           StreamEffects(kLineBytesMax),
                                                                           StreamEffects(kLineBytesMax),
                                                                           StreamEffects(kLineBytesMax)} {}

bool SessionOutbox::has_effects() const {
  return hands_over_.has_value() || std::any_of(streams_.begin(), streams_.end(), [](const StreamEffects& s) {
           return s.close || s.connect || s.size_bytes > 0;
         });
}

void SessionOutbox::clear_effects() {
  hands_over_.reset();
  for (StreamEffects& stream : streams_) {
    stream.close = false;
    stream.connect = false;
    stream.size_bytes = 0;
  }
}

void SessionOutbox::close(Stream stream) {
  StreamEffects& effects = at(stream);
  effects.connect = false;
  effects.size_bytes = 0;
  effects.close = true;
}

void SessionOutbox::connect(Stream stream) { at(stream).connect = true; }

MutableBytes SessionOutbox::free_space(Stream stream) {
  StreamEffects& effects = at(stream);
  return effects.memory.bytes().subspan(effects.size_bytes);
}

}  // namespace shoal::haproxy
