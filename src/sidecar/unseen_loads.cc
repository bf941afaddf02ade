#include "sidecar/unseen_loads.h"

#include <algorithm>
#include <utility>

#include "sidecar/tasks/registry.h"

namespace shoal::sidecar {
namespace {

// `unseen_` is scanned at most this often, because it may hold thousands of servers and follow() is called frequently.
constexpr Duration kUnseenCheckGap = 20ms;

}  // namespace

void UnseenLoads::on_file_changed(Instant now, std::span<const haproxy::FileServer> servers) {
  const std::vector<std::uint64_t> before = std::exchange(in_file_, {});
  for (const haproxy::FileServer& line : servers) {
    in_file_.push_back(server_hash(line.pool.view(), line.name.view()));
    if (!std::binary_search(before.begin(), before.end(), in_file_.back())) unseen_.push_back({line.pool, line.name});
  }
  std::sort(in_file_.begin(), in_file_.end());
  for (Line& line : unseen_) {
    if (std::binary_search(in_file_.begin(), in_file_.end(), server_hash(line.backend.view(), line.server.view())))
      continue;
    line.until = earlier(line.until, now + kLoadTakes);
  }
  check_at_ = now;
}

bool UnseenLoads::follow(Instant now, const FileState& file, std::span<const HaproxyInstance> proxies) {
  if (std::exchange(stage_, file.reload) != file.reload) stage_since_ = now;
  const bool is_reloading = stage_ != OwnReload::kNone && now - stage_since_ < kStageCountsFor;
  const bool has_reloaded = std::exchange(is_reloading_, is_reloading) && !is_reloading;
  if (std::exchange(file_hash_, file.hash) != file.hash) on_file_changed(now, file.servers);
  if (now < check_at_) return has_reloaded;
  check_at_ = now + kUnseenCheckGap;

  // A server in haproxy.cfg stays in `unseen_`, and is not reported as drained, until every HAProxy shows it or its
  // entry expires. An HAProxy whose server table has not been read can be ignored, because it blocks that report
  // anyway.
  const auto is_read = [](const HaproxyInstance& proxy) { return proxy.has_read(); };
  const bool has_table = std::any_of(proxies.begin(), proxies.end(), is_read);
  const auto is_over = [&](const Line& line) {
    const auto lacks_it = [&line](const HaproxyInstance& proxy) {
      const Server* const server = proxy.table().find_server(line.backend.view(), line.server.view());
      return proxy.has_read() && (server == nullptr || !server->observed().present);
    };
    return now >= line.until || (has_table && std::none_of(proxies.begin(), proxies.end(), lacks_it));
  };
  return std::erase_if(unseen_, is_over) > 0 || has_reloaded;
}

bool UnseenLoads::may_have(std::string_view backend, std::string_view server) const {
  const auto is_it = [&](const Line& line) { return line.server.view() == server && line.backend.view() == backend; };
  return is_reloading_ || std::any_of(unseen_.begin(), unseen_.end(), is_it);
}

bool UnseenLoads::may_have_former(std::string_view backend, std::string_view server) const {
  return is_reloading_ || std::any_of(unseen_.begin(), unseen_.end(), [&](const Line& line) {
           return line.backend == backend && line.server != server &&
                  server_stem(line.server.view()) == server_stem(server);
         });
}

}  // namespace shoal::sidecar
