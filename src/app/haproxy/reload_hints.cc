#include "app/haproxy/reload_hints.h"

#include <utility>

#include "haproxy/runtime/reply_texts.h"

namespace shoal::app {
namespace {

// Changing a symlink produces no file event, so the watched paths are checked again, at most this often. The check runs
// only when the event loop is awake anyway, so it costs an idle process no wakeups.
constexpr Duration kRewatchInterval = 500ms;

}  // namespace

ReloadHints::ReloadHints(reactor::Loop& loop, std::size_t proxies, const Touched& touched, Watched watched)
    : loop_(loop), watched_(std::move(watched)), proxies_(proxies) {
  for (std::size_t i = 0; i < proxies; ++i) {
    proxies_[i].watch = std::make_unique<reactor::FileWatch>(loop, [touched, i] { touched(i); });
  }
}

void ReloadHints::follow(const sidecar::Core& core, const std::function<bool(std::size_t proxy)>& is_visible) {
  for (std::size_t i = 0; i < proxies_.size(); ++i) {
    Proxy& proxy = proxies_[i];
    const std::string_view files = core.session(i).config_files();
    if (files != proxy.files) {
      proxy.files = files;
      const bool is_watched = is_visible(i) && proxy.watch->follow(haproxy::absolute_paths_in(files));
      watched_(i, is_watched);
    } else if (proxy.watch->is_following() && loop_.now() >= proxy.looked_at + kRewatchInterval) {
      proxy.looked_at = loop_.now();
      proxy.watch->look_again();
    }
  }
}

}  // namespace shoal::app
