#include "app/proxy/haproxy/lost_files.h"

#include <array>
#include <utility>

#include "app/haproxy/haproxy_program.h"
#include "reactor/fs/directory.h"
#include "reactor/fs/stall_guard.h"

namespace shoal::app {
namespace {

std::array<std::string*, 5> haproxy_sockets_in(proxy::Files& files) {
  return {&files.admin_socket, &files.hand_over_socket, &files.reroute_socket, &files.auth_socket,
          &files.detour_socket};
}

}  // namespace

LostFiles::LostFiles(const config::Config& config) : directory_(config.proxy.dir) {
  proxy::Files files(directory_);
  watched_ = {{files.lock, true}, {master_socket_of(config)}, {files.password_socket}, {files.challenge_socket}};
  for (const std::string* path : haproxy_sockets_in(files)) watched_.push_back({*path, path == &files.admin_socket});
}

std::string LostFiles::find() {
  const reactor::StallCheck stalls;
  std::string lost;
  for (Watched& one : watched_) {
    const bool exists = reactor::owner_of(one.path).has_value();
    if (stalls.has_met_one()) break;
    const bool is_expected = std::exchange(one.was_seen, exists) || one.is_required;
    if (is_expected && !exists) lost = one.path;
  }
  return lost;
}

void LostFiles::read_spelling(std::string_view text) {
  has_double_slash_ = text.find("stats socket " + directory_ + "//") != std::string_view::npos;
}

void LostFiles::spell(proxy::Files& files) const {
  if (!has_double_slash_) return;
  for (std::string* path : haproxy_sockets_in(files)) path->insert(directory_.size(), "/");
}

}  // namespace shoal::app
