#include "status/haproxy_file/file_blockers.h"

#include <algorithm>
#include <string>

#include "sidecar/file/file_servers.h"

namespace shoal::status {

bool FileBlockers::has_marker(std::string_view backend) const {
  return !sync_.last_good() || sync_.last_good()->has_pool(backend);
}

sidecar::ServerDigest FileBlockers::digest_of(const std::vector<haproxy::FileServer>& servers) const {
  sidecar::ServerDigest out;
  for (const haproxy::FileServer& server : servers) {
    if (has_marker(server.pool.view())) out.add(server.pool.view(), server.name.view());
  }
  return out;
}

sidecar::ServerDigest FileBlockers::digest_of(const sidecar::HaproxyInstance& proxy) const {
  sidecar::ServerDigest out;
  for (std::uint32_t i = 0; i < proxy.table().size(); ++i) {
    const sidecar::Server& server = proxy.table()[i];
    if (!server.used || server.adoption.is_foreign() || server.slot.exists() || !server.observed().present) continue;
    if (has_marker(server.backend.view())) out.add(server.backend.view(), server.name.view());
  }
  return out;
}

void FileBlockers::compare(Instant now, const Wanted& wanted) {
  if (!feeds_haproxy()) return;
  in_file_ = digest_of(sync_.file_servers());
  const sidecar::ConfigSync::Faults& faults = sync_.faults();
  const bool may_lag = !faults.of_disk.empty() || !faults.of_last_good.empty() || !sync_.last_good();
  is_file_behind_ = may_lag && (!sync_.last_good() || digest_of(wanted()) != in_file_);
  // Until the sidecar has generated the file, there is nothing to compare with HAProxy.
  if (!sync_.last_good()) return;
  for (std::size_t i = 0; i < core_.proxies(); ++i) {
    if (!core_.proxy_up(i) || !core_.instance(i).has_read()) continue;
    loads_[i].observe(now, in_file_, digest_of(core_.instance(i)), reloader_ == nullptr ? 0 : reloader_->confirmed());
  }
}

bool FileBlockers::awaits_first_servers() const {
  bool has_none = false;
  for (std::size_t i = 0; feeds_haproxy() && i < core_.proxies(); ++i) {
    has_none = has_none || digest_of(core_.instance(i)).empty();
  }
  if (!has_none) return false;
  const std::vector<haproxy::FileServer> wanted = sidecar::file_servers(core_.now(), core_, {});
  return std::any_of(wanted.begin(), wanted.end(),
                     [this](const auto& server) { return has_marker(server.pool.view()); });
}

void FileBlockers::add_to(admin::Blockers& out) const {
  constexpr std::string_view kServersStay = "HAProxy keeps its current servers; none is added or removed";
  const bool needs_file = settings_.mode != config::Mode::kRuntime;
  const std::string_view file_stays = needs_file ? kServersStay : "HAProxy will next start with stale servers, or none";
  const sidecar::ConfigSync::Faults& faults = sync_.faults();
  const bool falls_back = sync_.last_good() && faults.of_last_good.empty();
  if (const std::string& fault = faults.of_template.empty() ? faults.of_last_good : faults.of_template;
      !fault.empty()) {
    add_blocker(out, admin::kCauseTemplate, settings_.template_file, "haproxy.template is not in effect: " + fault,
                falls_back ? "the servers are written into the last good template" : file_stays,
                "fix the template or the files it refers to; it is reread automatically",
                !falls_back && is_file_behind_);
  } else if (needs_file && !faults.unmarked_backend.empty()) {
    add_blocker(out, admin::kCauseTemplate, settings_.template_file,
                "the backend `" + faults.unmarked_backend + "` has tasks, and no marker in haproxy.template",
                "these tasks get no requests", "write `# shoal: servers` into that backend's section",
                sync_.file_servers().empty() && feeds_haproxy());
  }
  if (!faults.of_disk.empty()) {
    add_blocker(out, admin::kCauseConfigFile, settings_.config_file,
                "haproxy.config_file is not written: " + faults.of_disk, file_stays,
                "the sidecar must be able to create and rename files in its directory; SIGHUP retries at once",
                is_file_behind_);
  }
  for (std::size_t i = 0; i < core_.proxies(); ++i) {
    const sidecar::LoadCheck& load = loads_[i];
    const std::string& socket = settings_.sockets[i].text;
    if (const std::string_view failure = reloader_ == nullptr ? "" : reloader_->failure(i); !failure.empty()) {
      add_blocker(out, admin::kCauseReload, socket, "HAProxy is not reloaded: " + std::string(failure), kServersStay,
                  haproxy::Reloader::kFix, load.in_haproxy() != in_file_);
    } else if (load.is_stuck() && core_.proxy_up(i)) {
      // The last argument says whether this fault makes the sidecar unready. It is true if HAProxy was reloaded and
      // still lacks the file's servers, or if it has no servers at all. In other cases HAProxy still serves, and the
      // reload may yet come, perhaps from another program.
      add_blocker(out, admin::kCauseNotLoaded, socket, "HAProxy has not loaded the servers in " + settings_.config_file,
                  kServersStay,
                  "make sure that HAProxy is reloaded after each change, and loads this file; in a container, mount "
                  "the file's directory and not the file",
                  load.was_reloaded() || load.in_haproxy().empty())
          .logged = admin::Blocker::Logged::kNothing;
    }
  }
}

}  // namespace shoal::status
