// What shoal says when the system allows it too little memory or too few descriptors: the limit, and what to change.
#pragma once

#include <cstddef>

namespace shoal::app {

inline constexpr int kExitSystemLimit = 71;  // EX_OSERR

/// What a task or a sidecar keeps open, with room for some connections.
inline constexpr std::size_t kDescriptorsToRun = 32;
/// For a command that asks a running shoal.
inline constexpr std::size_t kDescriptorsToAsk = 16;

/// Raises the soft limit to the hard one. False, with a message on stderr, if that is less than `needed`.
[[nodiscard]] bool ensure_descriptors(std::size_t needed);

/// For std::set_new_handler. Allocates nothing.
[[noreturn]] void exit_out_of_memory();

}  // namespace shoal::app
