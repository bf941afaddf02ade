#include "app/proxy/haproxy/lost_files.h"

#include <utility>

#include "app/haproxy/haproxy_program.h"
#include "app/proxy/haproxy/proxy_files.h"
#include "reactor/fs/directory.h"
#include "reactor/fs/file.h"
#include "reactor/fs/stall_guard.h"
#include "reactor/system.h"

namespace shoal::app {

LostFiles::LostFiles(const config::Config& config, Log& log)
    : config_(config), log_(log), rng_(reactor::entropy_u64()) {
  proxy::Files files(config.proxy.dir);
  watched_ = {{files.lock, true}, {master_socket_of(config)}, {files.password_socket}, {files.challenge_socket}};
  for (const std::string* path : files.haproxy_sockets()) watched_.push_back({*path, path == &files.admin_socket});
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

bool LostFiles::restore_directory(Instant now, bool is_socket_dead) {
  if (now < retry_.not_before()) return false;
  const std::string lost = is_socket_dead ? config_.haproxy.sockets[0].name : find();
  if (lost.empty()) {
    retry_.reset();
    return false;
  }
  if (retry_.fail(now, lost, rng_)) {
    log_.warn("a file of the proxy has been deleted, and is made again", {{"file", lost}});
  }
  // If this fails, so does the write of the template, which reports the cause.
  const config::Proxy& settings = config_.proxy;
  if (make_proxy_dir(config_).ok() && settings.https && settings.certificates.starts_with(settings.dir + "/")) {
    static_cast<void>(reactor::make_directories(settings.certificates, kPrivateDirectory));
  }
  return true;
}

}  // namespace shoal::app
