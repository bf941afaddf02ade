// RelayNews is what a relay process (see output_relay.h) has to tell the operator.
#pragma once

#include <cstdint>
#include <functional>
#include <string_view>

namespace shoal::reactor {

struct RelayNews {
  enum class Kind : std::uint8_t { kReplaced, kCannotReopen, kCannotWrite, kWritesAgain };

  Kind kind = Kind::kReplaced;
  std::string_view file{};
  std::string_view reason{};
  std::uint64_t lost_lines = 0;
};

/// The relay calls this in its own process, which has stderr but none of shoal's other descriptors.
using RelayReport = std::function<void(const RelayNews& news)>;

}  // namespace shoal::reactor
