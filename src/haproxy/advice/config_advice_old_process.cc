// Findings about requests that reach a process after a reload has replaced it. Their fixes write the hand-over.
#include <algorithm>

#include "haproxy/advice/config_review.h"
#include "haproxy/advice/hand_over_socket.h"
#include "haproxy/advice/shipped_rules.h"

namespace shoal::haproxy {
namespace {

constexpr const char* kUsesStaleServers =
    "an idle keep-alive client stays with the old process after a reload, and its next request fails if the tasks were "
    "replaced";
constexpr const char* kFailsAtTwoReloads = "requests fail when one reload quickly follows another";
constexpr const char* kLacksHandOver =
    "the backend %0 has no hand-over, by which a replaced process passes requests on";
constexpr const char* kLacksHandOverServer =
    "the backend %0 has the rules of the hand-over, but no `use-server next` and `server next`";
constexpr const char* kHandsOverLate = "the backend %0 hands requests over only if the old process has no server";

/// Rules that the next process has to run as well, and those of the hand-over itself.
bool runs_in_both_processes(const ConfigLine& line) {
  return line.mentions("shoal_") || line.word(1) == "pause" || line.word(1) == "disable-l7-retry";
}

/// Undoes what the hand-over's server would get from `default-server`.
std::string undo_defaults(const ServerWords& defaults) {
  std::string out = " no-check no-ssl";
  for (const char* keyword : {"agent-check", "backup", "check-ssl", "send-proxy", "tfo"}) {
    if (defaults.has(keyword)) out.append(" no-").append(keyword);
  }
  if (defaults.has("disabled")) out += " enabled";
  if (defaults.has("minconn")) out += " minconn 1000";
  if (const ServerWord* const proto = defaults.find("proto"); proto != nullptr && proto->value != "h2")
    out += " proto h1";
  return out;
}

class OldProcessReview {
 public:
  explicit OldProcessReview(ConfigReview& review) : review_(review) {
    for (const ConfigSection& section : review.config.sections()) {
      const bool is_proxy = section.kind != SectionKind::kGlobal && section.kind != SectionKind::kOther;
      if (first_proxy_ == nullptr && is_proxy) first_proxy_ = &section;
      if (!section.is_frontend()) continue;
      if (review.config.find(section, "option idle-close-on-response") != nullptr) keep_idle_clients_.insert(&section);
      if (review.config.find(section, "http-request set-var(txn.shoal_backend)") != nullptr &&
          review.config.find(section, "bind") != nullptr)
        shared_ = &section;
    }
    any_keeps_idle_clients_ = keep_idle_clients(review.dynamic_frontends);
  }

  void check(const ReviewedBackend& backend) {
    const ConfigSection& section = *backend.section;
    const bool has_idle_clients = backend.is_http && (any_keeps_idle_clients_ || keep_idle_clients(backend.frontends));
    if (!review_.gets_requests(backend) || !(has_idle_clients || backend.is_empty_at_start)) return;
    const auto server = std::find_if(backend.servers.begin(), backend.servers.end(),
                                     [](const ServerLine& one) { return one.kind == ServerLine::Kind::kHandOver; });
    const ConfigLine* const decision = review_.config.find(section, "http-request set-var(txn.shoal_next)");
    const auto report = [&](const char* seen, const ConfigLine& line) {
      return review_.report({Severity::kWarning, seen, has_idle_clients ? kUsesStaleServers : kFailsAtTwoReloads},
                            section, line);
    };
    if (server == backend.servers.end()) {
      Fix fix = report(decision == nullptr ? kLacksHandOver : kLacksHandOverServer, section.header);
      return write_hand_over(fix, backend, decision);
    }
    const ConfigLine& rule = decision != nullptr ? *decision : *server->chosen_by;
    if (!has_idle_clients || !rule.mentions("be_conn_free") || rule.mentions("||")) return;
    Fix fix = report(kHandsOverLate, rule);
    if (decision == nullptr) return remove_hand_over(fix, *server);  // With that form, rules would run twice.
    fix.append(rule, concat({"|| ", kIsStale.substr(0, kIsStale.find(" ||"))}));
    if (backend.hand_over_frontend == shared_) write_http_rules(fix, backend);
    write_steering_variable(review_, fix);
  }

 private:
  [[nodiscard]] bool keep_idle_clients(const std::vector<const ConfigSection*>& frontends) const {
    return std::any_of(frontends.begin(), frontends.end(),
                       [&](const ConfigSection* one) { return keep_idle_clients_.contains(one); });
  }

  void write_hand_over(Fix& fix, const ReviewedBackend& backend, const ConfigLine* decision) {
    const ConfigSection& section = *backend.section;
    if (review_.routes_elsewhere(section)) {
      fix.note(
          "split this `listen` into a `frontend` and a `backend`; `shoal doctor --diff` then writes the hand-over");
      return;
    }
    const bool is_taken = std::any_of(backend.servers.begin(), backend.servers.end(),
                                      [](const ServerLine& one) { return one.line->word(1) == "next"; });
    const std::string_view name =
        is_taken || review_.kind_of("next") == ServerLine::Kind::kShoal ? "hand-over" : "next";
    HandOverSocket socket(review_, backend.is_http ? "" : section.name);
    if (backend.is_http && shared_ != nullptr) socket.server = address_of(*shared_);
    if (backend.is_http && decision == nullptr) {
      write_request_rule(fix, section, concat({"http-request set-var(txn.shoal_next) be_name if ", kIsStale}));
      write_request_rule(fix, section, concat({"http-request set-header Shoal-Backend %[be_name] if ", kGoesToNext}));
    }
    backend.is_http ? write_http_rules(fix, backend) : skip_content_rules(fix, section);
    fix.write(section, concat({"use-server ", name, " if ",
                               backend.is_http ? kGoesToNext : "{ stopping } { be_conn_free eq 0 }"}));
    fix.write(section, concat({"server ", name, " ", socket.server, " send-proxy-v2 weight 0 non-stick maxconn 1000",
                               undo_defaults(backend.default_server)}));
    if (backend.is_http) write_steering_variable(review_, fix);
    if (backend.is_http && shared_ != nullptr) return;
    fix.add_section_above(*first_proxy_, frontend_for(backend, socket));
    if (!socket.note.empty()) fix.note(socket.note);
  }

  /// Of the frontend's socket, from within the chroot.
  [[nodiscard]] std::string address_of(const ConfigSection& frontend) const {
    const std::string_view address = review_.config.find(frontend, "bind")->word(1);
    const ConfigLine* const chroot = review_.config.find_global("chroot");
    const std::string root = chroot == nullptr ? "" : socket_key(concat({chroot->word(1), "/"}));
    const std::string key = socket_key(address);
    return config_word(root.size() > 1 && key.starts_with(root) ? "unix@" + key.substr(root.size() - 1) : address);
  }

  /// It stands above all `defaults`, so that it inherits nothing. The old process keeps the client's timeouts.
  static std::string frontend_for(const ReviewedBackend& backend, const HandOverSocket& socket) {
    const std::string& name = backend.section->name;
    const std::string common = concat({"\nbind ", socket.bind, socket.rights, " accept-proxy\ntimeout client 24d\n"});
    if (!backend.is_http) {
      return concat({"# Receives the connections that a replaced HAProxy hands over.\nfrontend shoal-next-", name,
                     common, "tcp-request content set-var(txn.shoal_backend) bool(1)\ndefault_backend ", name});
    }
    return concat(
        {"# Receives the requests that a replaced HAProxy hands over. Never add a bind that clients can "
         "reach.\nfrontend shoal-next",
         common,
         "mode http\n"
         "option idle-close-on-response\n"
         "option forwardfor except 0.0.0.0/0\n"
         "http-request set-var(txn.shoal_backend) req.hdr(Shoal-Backend)\n"
         "http-request del-header Shoal-Backend\n"
         "http-request set-header Cookie %[req.fhdr(Shoal-Cookie)] if { req.fhdr(Shoal-Cookie) -m found }\n"
         "http-request del-header Shoal-Cookie\n"
         "use_backend %[var(txn.shoal_backend)]"});
  }

  /// Below the hold, and above the operator's rules.
  static void write_request_rule(Fix& fix, const ConfigSection& section, const std::string& rule) {
    const ConfigLine* const first = first_own_rule(section, Stage::kRequest);
    first == nullptr ? fix.write_last(section, rule) : fix.write_above(section, *first, rule);
  }

  static const ConfigLine* first_own_rule(const ConfigSection& section, Stage stage) {
    for (const ConfigLine& line : section.lines) {
      if (stage_of(line) == stage && !runs_in_both_processes(line)) return &line;
    }
    return nullptr;
  }

  static void skip_content_rules(Fix& fix, const ConfigSection& section) {
    const ConfigLine* const first = first_own_rule(section, Stage::kContent);
    if (first != nullptr) fix.write_above(section, *first, concat({"tcp-request content accept if ", kCameFromOld}));
  }

  /// `http-request allow` does not skip a `redirect`, whose condition may hold in the next process: that has no TLS.
  static void skip_redirect(Fix& fix, const ConfigLine& line) {
    if (line.mentions("txn.shoal_backend")) return;
    if (!word_after(line, "unless").empty()) fix.append(line, concat({"|| ", kCameFromOld}));
    if (word_after(line, "if").empty()) return;
    for (const std::string_view word : {"||", "or", "OR"}) {
      if (!word_after(line, word).empty())
        fix.replace_text(line, concat({" ", word, " "}), concat({" !", kCameFromOld, " ", word, " "}));
    }
    fix.append(line, concat({"!", kCameFromOld}));
  }

  /// The operator's rules run once: in the old process, which knows the client's connection.
  void write_http_rules(Fix& fix, const ReviewedBackend& backend) const {
    const ConfigSection& section = *backend.section;
    const auto write = [&](Stage stage, std::string_view action, std::string_view condition) {
      const std::string rule = concat({action, " if ", condition});
      if (review_.config.find(section, rule) != nullptr) return;
      stage == Stage::kRequest ? write_request_rule(fix, section, rule) : static_cast<void>(fix.write(section, rule));
    };
    const bool passes_cookie =
        shared_ == nullptr || review_.config.find(*shared_, "http-request del-header Shoal-Cookie") != nullptr;
    if (passes_cookie) write(Stage::kRequest, "http-request del-header Shoal-Cookie", kGoesToNext);
    write(Stage::kRequest, "http-request disable-l7-retry", kGoesToNext);
    for (const auto& [stage, action] : {std::pair(Stage::kRequest, "http-request allow"),
                                        {Stage::kResponse, "http-response allow"},
                                        {Stage::kAfterResponse, "http-after-response allow"}}) {
      if (first_own_rule(section, stage) != nullptr) write(stage, action, kCameFromOld);
    }
    skip_content_rules(fix, section);
    for (const ConfigLine* redirect : review_.config.find_all(section, "redirect")) skip_redirect(fix, *redirect);
    if (!passes_cookie || review_.config.find(section, "cookie") == nullptr ||
        review_.config.find(section, "http-request set-header Shoal-Cookie") != nullptr)
      return;
    fix.write_last(section, concat({"http-request set-header Shoal-Cookie %[req.fhdr(Cookie)] if ", kGoesToNext,
                                    " { req.fhdr_cnt(Cookie) eq 1 } { req.hdrs,length lt 7000 }"}));
    write(Stage::kOption, "ignore-persist", kIsStale);
  }

  ConfigReview& review_;
  const ConfigSection* first_proxy_ = nullptr;  // Or `defaults`.
  const ConfigSection* shared_ = nullptr;       // The frontend that receives the hand-over of all HTTP backends.
  std::set<const ConfigSection*> keep_idle_clients_;
  bool any_keeps_idle_clients_ = false;  // Of the frontends that may lead to any backend.
};

}  // namespace

void review_old_process(ConfigReview& review) {
  // The hand-over's socket goes beside the runtime socket, which another finding has yet to add.
  if (review.lacks_admin_socket) return;
  OldProcessReview old_process(review);
  for (const ReviewedBackend& backend : review.backends) {
    if (backend.use != nullptr) old_process.check(backend);
  }
}

}  // namespace shoal::haproxy
