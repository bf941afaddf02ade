// A container platform stops a container with its image's STOPSIGNAL. Images inherit SIGQUIT from the base images of
// nginx and php-fpm, and SIGWINCH from that of httpd. Outside a container, these signals mean other things to a task.
#pragma once

namespace shoal::app {

/// Returns true if this signal is a platform's request to stop the container gracefully. `sender` is the PID that
/// reactor::Signals reports.
[[nodiscard]] bool is_image_stop_signal(int signal, int sender);

}  // namespace shoal::app
