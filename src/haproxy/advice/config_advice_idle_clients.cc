// Checks for `option idle-close-on-response`. Without the option, a reload can close a keep-alive connection just as a
// request arrives. With the option, the old process serves each idle client's next request, using its old configuration
// and no health checks. So the fix adds the option only if the old process can serve that request correctly, either by
// itself or by forwarding ("handing over") the request to the new process.
#include <algorithm>
#include <map>
#include <set>

#include "haproxy/advice/client_needs.h"
#include "haproxy/advice/config_review.h"
#include "haproxy/words.h"

namespace shoal::haproxy {
namespace {

constexpr const char* kLacksIdleClose = "the frontend %0 has no `option idle-close-on-response`";
constexpr const char* kClosesAsRequestArrives = "a reload can close a keep-alive connection just as a request arrives";
constexpr AdviceText kNoIdleClose = {Severity::kWarning, kLacksIdleClose, kClosesAsRequestArrives};
constexpr AdviceText kIdleCloseHasItsPrice = {
    Severity::kInfo, kLacksIdleClose, kClosesAsRequestArrives,
    "the patch leaves the option out, because idle clients would then stay with the replaced process, %1"};

/// Returns how long a client connection may stay idle, or 0 if there is no limit or the timeout cannot be parsed.
std::uint64_t idle_milliseconds(const ConfigReview& review, const ConfigSection& frontend) {
  const auto time_of = [&](const char* keyword) {
    const ConfigLine* const line = review.config.find(frontend, keyword);
    return line == nullptr ? 0 : milliseconds_of(line->word(2));
  };
  const std::uint64_t client = time_of("timeout client");
  std::uint64_t between_requests = time_of("timeout http-keep-alive");
  if (between_requests == 0) between_requests = time_of("timeout http-request");
  return client == 0 || between_requests == 0 ? client + between_requests : std::min(client, between_requests);
}

class IdleClientReview {
 public:
  explicit IdleClientReview(ConfigReview& review) : review_(review), client_needs_(review) {
    for (const ConfigSection& section : review.config.sections()) {
      for (const ConfigLine* bind : review.config.find_all(section, "bind")) binds_.insert(socket_key(bind->word(1)));
    }
    std::string for_computed_names;
    for (const ReviewedBackend& backend : review.backends) {
      const std::string obstacle = obstacle_in(backend);
      if (obstacle.empty()) continue;
      for (const ConfigSection* frontend : backend.frontends) obstacles_.emplace(frontend, obstacle);
      if (for_computed_names.empty()) for_computed_names = obstacle;
    }
    if (for_computed_names.empty()) return;
    for (const ConfigSection* frontend : review.dynamic_frontends) obstacles_.emplace(frontend, for_computed_names);
  }

  void check(const ConfigSection& frontend) {
    const std::vector<const ConfigLine*> lines = review_.lines_of(frontend);
    const auto decides = [](const ConfigLine* line) { return line->mentions("idle-close-on-response"); };
    if (review_.value(frontend, "mode") != "http" || std::any_of(lines.begin(), lines.end(), decides) ||
        review_.config.find(frontend, "option httpclose") != nullptr)
      return;
    const std::string obstacle = obstacle_for(frontend);
    if (!obstacle.empty()) return review_.hint(kIdleCloseHasItsPrice, frontend, {obstacle});
    review_.report(kNoIdleClose, frontend, frontend.header).write(frontend, "option idle-close-on-response");
  }

 private:
  // Each `obstacle_*` method returns a reason not to add the option, or an empty string if there is none. The reason is
  // worded to replace %1 in kIdleCloseHasItsPrice.

  [[nodiscard]] std::string obstacle_for(const ConfigSection& frontend) const {
    // With the option, an idle client keeps the old process and its configuration alive. If clients may stay idle for
    // more than 5 minutes, we let the operator decide whether to accept that.
    constexpr std::uint64_t kIdleMsMax = 300'000;
    if (const auto found = obstacles_.find(&frontend); found != obstacles_.end()) return found->second;
    if (review_.sidecar.reloads_for_changes) return {};
    if (const std::uint64_t idle = idle_milliseconds(review_, frontend); idle == 0 || idle > kIdleMsMax)
      return "for more than 5 minutes; with a shorter `timeout http-keep-alive` the patch adds it";
    return obstacle_in_rules(frontend);
  }

  [[nodiscard]] std::string obstacle_in(const ReviewedBackend& backend) const {
    const ConfigSection& section = *backend.section;
    const ClientNeed need = backend.use == nullptr ? ClientNeed() : client_needs_.of(backend);
    // If shoal reloads HAProxy for every change of tasks, closing idle connections each time is the greater harm. The
    // only obstacle then is a backend that gets no hand-over, because it would serve handed-over requests wrongly.
    if (review_.sidecar.reloads_for_changes && need.kind != ClientNeed::Kind::kCorrectness) return {};
    if (backend.use == nullptr && has_own_servers(backend))
      return "which keeps the old `server` lines of the backend " + section.name + " and no longer checks them";
    if (backend.use != nullptr && review_.routes_elsewhere(section))
      return "and `listen " + section.name + "` cannot hand their requests over";
    if (need.kind == ClientNeed::Kind::kNone) return obstacle_in_rules(section);
    if (need.cause != ClientNeed::Cause::kConnection)
      return concat({"and in the backend ", section.name, " ", need.reason()});
    return concat({"and `", need.keyword, "` in the backend ", section.name,
                   " needs the client's own connection, which a handed-over request lacks"});
  }

  [[nodiscard]] std::string obstacle_in_rules(const ConfigSection& section) const {
    for (const ConfigLine* line : review_.lines_of(section)) {
      if (line->starts_with("filter spoe")) return "where `filter spoe` cannot connect to its agents";
      for (const std::string_view word : line->words) {
        const ReviewedBackend* const watched = backend_watched_by(word);
        if (watched != nullptr && watched->use == nullptr && !watched->servers.empty())
          return "which no longer checks the servers of the backend " + watched->section->name + " for your rules";
      }
    }
    return {};
  }

  /// Returns true if the backend has a server outside this HAProxy, and does not hand requests over.
  [[nodiscard]] bool has_own_servers(const ReviewedBackend& backend) const {
    const auto is_hand_over = [](const ServerLine& server) { return server.kind == ServerLine::Kind::kHandOver; };
    const auto is_outside = [&](const ServerLine& server) { return !binds_.contains(review_.socket_key_of(server)); };
    return std::none_of(backend.servers.begin(), backend.servers.end(), is_hand_over) &&
           std::any_of(backend.servers.begin(), backend.servers.end(), is_outside);
  }

  /// Returns the backend in a word such as `nbsrv(db)`, `srv_is_up(db/a)` or `str(db),nbsrv`, or null.
  [[nodiscard]] const ReviewedBackend* backend_watched_by(std::string_view word) const {
    const auto has = [word](const char* fetch) { return word.find(fetch) != std::string_view::npos; };
    if (!has("nbsrv") && !has("srv_") && !has("connslots") && !has("be_conn") && !has("queue(")) return nullptr;
    const std::string_view argument = word.substr(word.find('(') + 1);
    return review_.backend(argument.substr(0, argument.find_first_of("/)")));
  }

  ConfigReview& review_;
  const ClientNeeds client_needs_;
  std::set<std::string> binds_;
  // Maps a frontend to the first obstacle found in its backends.
  std::map<const ConfigSection*, std::string> obstacles_;
};

}  // namespace

void review_idle_clients(ConfigReview& review) {
  if (parse_version(review.sidecar.version) && !review.is_at_least({2, 6})) return;
  IdleClientReview idle_clients(review);
  for (const ConfigSection* frontend : review.frontends_of_tasks(true)) idle_clients.check(*frontend);
}

}  // namespace shoal::haproxy
