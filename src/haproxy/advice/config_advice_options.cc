// Checks the options of shoal's servers. It reports options that `default-server` or the static `server` lines have,
// but that shoal's servers would lack. `add server` cannot set some options, so those require "slots", which are
// `server-template` servers that shoal assigns to tasks.
#include <algorithm>

#include "haproxy/advice/config_review.h"
#include "haproxy/config/backend_settings.h"
#include "haproxy/server_options.h"
#include "haproxy/words.h"

namespace shoal::haproxy {
namespace {

constexpr const char* kConnectsOtherwise = "workers that rely on these options fail every request or check";
constexpr const char* kBehavesOtherwise = "they do not apply to servers that are added at run time";

constexpr AdviceText kLacksWords = {Severity::kWarning, "shoal's servers in the backend %0 do not get %1 from %2",
                                    kBehavesOtherwise};
constexpr AdviceText kCannotHave = {Severity::kWarning, "shoal's servers in the backend %0 cannot have %1 of %2",
                                    kBehavesOtherwise};
constexpr AdviceText kFailsSooner = {
    Severity::kWarning, "shoal's servers in the backend %0 have `fastinter`, and its `server` lines do not",
    "a check that fails for a second takes a task out of rotation, where a `server` line stays"};
constexpr AdviceText kRefusedValue = {Severity::kWarning, "shoal's servers in the backend %0 cannot have `%1`",
                                      kBehavesOtherwise, "correct that line: %2"};
constexpr AdviceText kUnlikeStaticServers = {
    Severity::kWarning, "every `server` line of the backend %0 has %1, and shoal's servers do not", kConnectsOtherwise};
constexpr AdviceText kServersDiffer = {
    Severity::kWarning, "the `server` lines of the backend %0 differ in %1",
    "shoal gives all servers of a backend the same options",
    "write into its server_options what suits all tasks, or give them several backends"};
constexpr AdviceText kNoSlots = {Severity::kError, "the backend %0 needs slots, and has no `server-template` for them",
                                 "its tasks are refused"};
constexpr AdviceText kFileNotLoaded = {Severity::kError,
                                       "the server options of the backend %0 have `%1`, which no line that stays has",
                                       "HAProxy opens no file after its start, and refuses every task"};
constexpr AdviceText kCutsAtStops = {Severity::kError, "`on-marked-down` applies to shoal's servers in the backend %0",
                                     "a graceful stop puts the server into maintenance, which then cuts its requests"};
constexpr AdviceText kKeepsSessions = {
    Severity::kWarning, kCannotHave.seen,
    "their connections stay open when a check fails; the option would cut them at every graceful stop too"};
constexpr const char* kWhoClosesSessions =
    "a worker that must lose its clients when its check fails, such as a demoted primary, has to close their "
    "connections itself";
constexpr AdviceText kOptionTooNew = {Severity::kError,
                                      "the server options of the backend %0 have `%1`, which HAProxy %2 does not know",
                                      "HAProxy refuses every task"};
constexpr AdviceText kExternalCheck = {
    Severity::kError, "the backend %0 has `option external-check`, which a server added at run time cannot run",
    "HAProxy crashes when it checks such a server; a sidecar that can read this file uses slots or refuses the tasks"};

// If a keyword from these two lists is missing, HAProxy cannot reach the worker or speaks the wrong protocol to it.
constexpr std::string_view kProtocolKeywords =
    "ssl proto send-proxy send-proxy-v2 send-proxy-v2-ssl send-proxy-v2-ssl-cn";
constexpr std::string_view kOtherVitalKeywords = "sni crt verify ca-file proxy-v2-options namespace socks4 healthcheck";
// If one of these keywords is missing, an application-level health check fails and marks every server down.
constexpr std::string_view kVitalCheckKeywords = "port addr check-ssl no-check-ssl check-send-proxy";
constexpr std::string_view kTlsKeywords =
    "verify verifyhost ca-file crl-file crt sni alpn npn ciphers ciphersuites ssl-min-ver ssl-max-ver ktls renegotiate "
    "no-renegotiate no-sni-auto no-check-sni-auto";
constexpr std::string_view kCheckPaceKeywords = "inter fastinter downinter rise fall";
constexpr std::string_view kObserveKeywords = "observe error-limit on-error";
constexpr std::string_view kTimeKeywords = "inter fastinter downinter slowstart pool-purge-delay";
// These keywords are not compared, because they are specific to each server or are covered by other findings.
constexpr std::string_view kOwnKeywords = "weight id guid cookie disabled enabled on-marked-down";

/// Normalizes an option's value for comparison, by converting times to milliseconds.
std::string plain_value(const ServerWord& word) {
  return is_one_of(word.keyword, kTimeKeywords) ? std::to_string(milliseconds_of(word.value)) : word.value;
}

bool has_same(const ServerWords& words, const ServerWord& word) {
  const ServerWord* const other = words.find(word.keyword);
  return other != nullptr && plain_value(*other) == plain_value(word);
}

/// Returns true if a server with the options `own` behaves the same with or without `word`. The parameter `defaults` is
/// the set of options that would be copied to the server along with `word`.
bool makes_no_difference(const ServerWord& word, const ServerWords& defaults, const ServerWords& own) {
  constexpr std::string_view kBuiltIn =
      "inter=2000 rise=2 fall=3 maxconn=0 minconn=0 maxqueue=0 slowstart=0 pool-purge-delay=5000 enabled= no-backup= "
      "no-send-proxy= no-send-proxy-v2= no-tfo= tls-tickets=";
  const auto either_has = [&](std::string_view keyword) { return defaults.has(keyword) || own.has(keyword); };
  if (word.keyword == "no-check-ssl") return !either_has("ssl");
  if (word.use() == ServerKeyword::Use::kNotNeeded || is_one_of(word.keyword, kOwnKeywords)) return true;
  if (is_one_of(word.keyword + '=' + plain_value(word), kBuiltIn)) return true;
  if (is_one_of(word.keyword, kTlsKeywords)) return !either_has("ssl") && !either_has("check-ssl");
  return is_one_of(word.keyword, kCheckPaceKeywords) && !either_has("check");
}

/// Returns true if the option can be written without quotes, both in haproxy.cfg and on the runtime socket.
bool is_plain(const ServerWord& word) {
  return ServerWords(word.text()).all().size() == 1 && ServerOptions::parse(word.text()).ok();
}

/// Returns true if a health check's `addr` or `port` merely repeats the server's own address or port. Such an option
/// must not be copied to tasks, which have different addresses.
bool repeats_own_address(const ServerLine& server, const ServerWord& word) {
  const std::string_view address = server.address();
  return (word.keyword == "addr" && address.starts_with(word.value + ':')) ||
         (word.keyword == "port" && address.ends_with(':' + word.value));
}

/// StaticWords splits the options of a backend's static servers into those that all servers share and those that
/// differ.
struct StaticWords {
  explicit StaticWords(const ReviewedBackend& backend) {
    std::vector<const ServerLine*> servers;
    const bool takes_backups = backend.use->replaces_servers && backend.has_only_backups();
    for (const ServerLine& server : backend.servers) {
      if (takes_backups ? server.is_static_backup() : server.shares_load()) servers.push_back(&server);
    }
    if (servers.empty()) return;
    first = servers.front()->line;
    count = servers.size();
    ServerWords any;
    for (const ServerLine* server : servers) {
      for (const ServerWord& word : server->words.all()) {
        if (word.keyword == "backup") continue;  // Each task decides for itself whether it is a backup.
        if (!repeats_own_address(*server, word) && any.find_setting(word.keyword) == nullptr) any.set(word);
      }
    }
    for (const ServerWord& word : any.all()) {
      const auto has_it = [&](const ServerLine* server) { return has_same(server->words, word); };
      (std::all_of(servers.begin(), servers.end(), has_it) ? shared : differing).set(word);
    }
  }

  const ConfigLine* first = nullptr;
  std::size_t count = 0;
  ServerWords shared;
  ServerWords differing;
};

/// MissingWords lists options that shoal's servers lack, for one finding.
struct MissingWords {
  std::string keywords;
  bool is_vital = false;
};

class OptionsReview {
 public:
  OptionsReview(ConfigReview& review, const ReviewedBackend& backend)
      : review_(review),
        backend_(backend),
        section_(*backend.section),
        statics_(backend),
        is_added_(!backend.uses_slots && !review.sidecar.reloads_for_changes),
        follows_statics_(backend.use->replaces_servers && statics_.first != nullptr),
        own_(is_added_ || backend.in_file == nullptr ? ServerWords(backend.use->server_options)
                                                     : backend.in_file->words),
        advised_(own_) {}

  void check(const std::set<std::string>& loaded_files) {
    const bool lacks_slots = backend_.in_file == nullptr && !review_.sidecar.reloads_for_changes &&
                             (backend_.uses_slots || !traits_of(review_.sidecar.version).dynamic_servers);
    if (is_added_ || lacks_slots || follows_statics_) compare();
    const ConfigLine* const check = find_application_check(review_.config, section_, own_);
    if (lacks_slots) return use_slots(review_.report(kNoSlots, section_, section_.header));
    if (is_added_ && check != nullptr && check->word(1) == "external-check") {
      AdviceText text = kExternalCheck;
      if (!own_.has("check"))
        text = {Severity::kWarning, text.seen, "a worker that would fail the check gets requests"};
      advised_.set({"check", ""});
      // Each external check starts a process, so shoal's default interval of 200 ms is too short.
      for (const char* pace : {"fastinter", "downinter"}) {
        if (backend_.use->options_are_built_in && has_same(advised_, {pace, "200"})) advised_.set({pace, "1s"});
      }
      return use_slots(review_.report(text, section_, *check));
    }
    if (!unusable_.keywords.empty()) {
      report(kCannotHave, unusable_).note("a check of each worker can take their place: see worker.health");
    }
    if (!for_slots_.keywords.empty()) use_slots(report(kCannotHave, for_slots_));
    if (!for_slots_.keywords.empty() && !review_.sidecar.writes_file) return;
    if (!lacking_.keywords.empty()) {
      give_options(report(kLacksWords, lacking_));
    } else if (fails_sooner_) {
      give_options(review_.report(kFailsSooner, section_, source_line()));
    }
    follows_statics_ ? check_differing() : check_static_protocol();
    if (is_added_) check_own(loaded_files);
  }

 private:
  void compare() {
    const ServerWords& wanted = follows_statics_ ? statics_.shared : backend_.default_server;
    const bool runs_application_check =
        own_.has("check") && find_application_check(review_.config, section_, own_) != nullptr;
    const bool is_unchecked = follows_statics_ && !wanted.has("check") && !statics_.differing.has("check");
    if (backend_.use->options_are_built_in && (is_added_ || backend_.in_file == nullptr)) {
      advised_ = built_in_beside(advised_, wanted);
      // An application-level check often fails briefly, for example while the worker's database is unavailable. shoal's
      // default `fastinter` repeats a failed check quickly, so a task would be marked down by a failure that a static
      // server would outlast.
      fails_sooner_ = follows_statics_ && runs_application_check && wanted.has("check") && !wanted.has("fastinter") &&
                      own_.has("fastinter");
      if (fails_sooner_) advised_.remove("fastinter");
    }
    // With both `strict-maxconn` and `check`, HAProxy 3.2 and 3.4 soon refuse every request.
    if (is_unchecked && wanted.has("strict-maxconn") && backend_.use->options_are_built_in)
      advised_.set({"no-check", ""});
    for (const ServerWord& word : wanted.all()) {
      const ServerWord* const other = own_.find_setting(word.keyword);
      if (is_one_of(word.keyword, kOwnKeywords) || has_same(own_, word)) continue;
      // Do not copy check timing options from static servers that have no `check`, where they had no effect. Make an
      // exception for options from `default-server`. That line remains after the `server` lines are deleted, so a later
      // review would report its options as missing anyway.
      if (is_unchecked && is_one_of(word.keyword, kCheckPaceKeywords) && !backend_.default_server.has(word.keyword))
        continue;
      if (other == nullptr && makes_no_difference(word, wanted, own_)) continue;
      // If the operator set this option explicitly, it overrides `default-server`, as it would on a `server` line.
      if (other != nullptr &&
          (!backend_.use->options_are_built_in || (backend_.uses_slots && backend_.in_file != nullptr)))
        continue;
      if (word.keyword == "init-state" && (review_.sidecar.check_first || runs_application_check)) continue;
      MissingWords& missing = kind_of(word);
      if (&missing == &lacking_ && reports_bad_value(word)) continue;
      add_keyword(missing.keywords, word.keyword);
      missing.is_vital |= other == nullptr &&
                          (is_one_of(word.keyword, kProtocolKeywords) || is_one_of(word.keyword, kOtherVitalKeywords) ||
                           (runs_application_check && is_one_of(word.keyword, kVitalCheckKeywords)));
      if (&missing != &unusable_) advised_.set(word);
    }
  }

  /// If shoal's settings would reject the option's value, reports the option and returns true. The fix must omit such
  /// an option, or the whole setting server_options would be rejected.
  bool reports_bad_value(const ServerWord& word) {
    const std::string objection = suits_added_servers(word) ? review_.sidecar.objection_to(word.text()) : "";
    if (!objection.empty()) review_.report(kRefusedValue, section_, source_line(), {word.text(), objection});
    return !objection.empty();
  }

  /// Returns the `server` or `default-server` line whose options shoal's servers should have.
  [[nodiscard]] const ConfigLine& source_line() const {
    return follows_statics_ ? *statics_.first : *review_.config.find(section_, "default-server");
  }

  MissingWords& kind_of(const ServerWord& word) {
    // An agent check can take a server out of maintenance, and so send requests to the address of a task that has
    // exited. `track` is unusable if tasks are going to replace the tracked server.
    if (word.keyword.starts_with("agent-") || (word.keyword == "track" && is_replaced(word.value))) return unusable_;
    return is_added_ && !suits_added_servers(word) ? for_slots_ : lacking_;
  }

  /// Returns true if tasks may replace `server`, which is "BACKEND/SERVER" or the name of a server in this backend.
  [[nodiscard]] bool is_replaced(std::string_view server) const {
    const std::size_t slash = server.find('/');
    const ReviewedBackend* const owner =
        slash == std::string_view::npos ? &backend_ : review_.backend(server.substr(0, slash));
    return follows_statics_ && (owner == nullptr || owner->use != nullptr);
  }

  static bool suits_added_servers(const ServerWord& word) {
    return word.use() != ServerKeyword::Use::kFileOnly && word.use() != ServerKeyword::Use::kReserved && is_plain(word);
  }

  Fix report(AdviceText text, const MissingWords& missing) {
    if (missing.is_vital) text = {Severity::kError, text.seen, kConnectsOtherwise};
    if (follows_statics_)
      return review_.report(text, section_, source_line(), {missing.keywords, "its `server` lines"});
    return review_.report(text, section_, source_line(),
                          {missing.keywords, review_.sidecar.writes_file
                                                 ? "`default-server` until a reload reads them from the written file"
                                                 : "`default-server`"});
  }

  /// Returns the recommended options that `present` lacks, in haproxy.cfg syntax. Each option is preceded by a space.
  [[nodiscard]] std::string advised_beyond(const ServerWords& present) const {
    std::string out;
    for (const ServerWord& word : advised_.all()) {
      if (has_same(present, word) || (advised_.has("track") && is_one_of(word.keyword, "check observe"))) continue;
      out.append(" ").append(is_plain(word) ? word.text() : word.keyword + ' ' + config_word(word.value));
    }
    return out;
  }

  /// Returns true if `word` is one of shoal's default health check options, and has no effect because checks are
  /// disabled.
  [[nodiscard]] bool is_idle_built_in(const ServerWord& word) const {
    const bool is_for_check = is_one_of(word.keyword, kCheckPaceKeywords) || is_one_of(word.keyword, kObserveKeywords);
    return is_for_check && advised_.has("no-check") && backend_.use->options_are_built_in &&
           !statics_.shared.has(word.keyword) && !backend_.default_server.has(word.keyword);
  }

  void give_options(Fix fix) const {
    if (const std::string more = advised_beyond(own_); !is_added_ && backend_.in_file != nullptr && !more.empty()) {
      fix.append(*backend_.in_file->line, std::string_view(more).substr(1));
      return;
    }
    ServerWords options;
    for (const ServerWord& word : advised_.all()) {
      if (suits_added_servers(word) && !is_idle_built_in(word)) options.set(word);
    }
    fix.set(section_.name, "server_options", options.text());
    if (options.has("port") && !own_.has("port"))
      fix.note("a task gets requests only if its host answers the check on port " + options.find("port")->value);
    // After a new server's first check, HAProxy waits `fastinter`, or else `inter`, before each further one.
    const ServerWord* const rise = options.find("rise");
    if (rise != nullptr && rise->value != "1" && options.has("inter") && !options.has("fastinter") &&
        find_application_check(review_.config, section_, options) != nullptr)
      fix.note("a new task must first pass " + rise->value + " checks that are `inter` apart; `rise 1` shortens that");
  }

  void use_slots(Fix fix) const {
    // The minimum leaves a small backend room to grow, because adding slots requires a reload.
    constexpr std::size_t kSlotsMin = 50;
    if (review_.sidecar.writes_file && !backend_.uses_slots) {
      fix.note("set `haproxy.mode = \"reload\"`, or use slots in place of the written file");
      return;
    }
    // Provide twice as many slots as servers, because old and new tasks run side by side during a deployment.
    const std::string slots = std::to_string(std::max(kSlotsMin, 2 * (statics_.count + backend_.use->tasks)));
    if (backend_.in_file == nullptr) {
      fix.write(section_, "server-template " + review_.sidecar.server_prefix + " 1-" + slots + " 127.0.0.1:1 disabled" +
                              advised_beyond(backend_.default_server));
    }
    if (!backend_.uses_slots) fix.set(section_.name, "method", "slots");
    if (backend_.in_file == nullptr) fix.note("write more slots if it can have more than " + slots + " tasks");
  }

  void check_differing() {
    std::string keywords;
    for (const ServerWord& word : statics_.differing.all()) {
      if (own_.find_setting(word.keyword) == nullptr && !makes_no_difference(word, statics_.shared, own_))
        add_keyword(keywords, word.keyword);
    }
    if (!keywords.empty()) review_.report(kServersDiffer, section_, *statics_.first, {keywords});
  }

  /// Reports protocol options, such as `ssl`, that all static servers in the backend have but shoal's servers lack.
  void check_static_protocol() {
    std::string keywords;
    for (const ServerWord& word : statics_.shared.all()) {
      if (own_.find_setting(word.keyword) != nullptr || backend_.default_server.has(word.keyword)) continue;
      if (is_one_of(word.keyword, kProtocolKeywords)) add_keyword(keywords, word.keyword);
      if (is_one_of(word.keyword, kProtocolKeywords) || is_one_of(word.keyword, kTlsKeywords)) advised_.set(word);
    }
    if (keywords.empty() || (!is_added_ && backend_.in_file == nullptr)) return;
    give_options(review_.report(kUnlikeStaticServers, section_, *statics_.first, {keywords}));
  }

  void check_own(const std::set<std::string>& loaded_files) {
    const std::string& version = review_.sidecar.version;
    const bool is_release = parse_version(version) && version.find("-dev") == std::string::npos;
    ServerWords known, too_new, files;
    const ServerWord* unloaded = nullptr;
    for (const ServerWord& word : own_.all()) {
      const ServerKeyword keyword = find_server_keyword(word.keyword).value_or(ServerKeyword{});
      (is_release && keyword.use != ServerKeyword::Use::kNotNeeded && !review_.is_at_least(keyword.since) ? too_new
                                                                                                          : known)
          .set(word);
      if (!is_one_of(word.keyword, "ca-file crl-file crt") || word.value.starts_with('@')) continue;
      files.set(word);
      if (!loaded_files.contains(word.text()) && review_.config.unresolved().empty()) unloaded = &word;
    }
    for (const ServerWord& word : too_new.all()) {
      review_.report(kOptionTooNew, section_, section_.header, {word.keyword, version})
          .set(section_.name, "server_options", known.text())
          .note("or update HAProxy");
    }
    // Skip this check in a running sidecar (where `socket` is empty). The sidecar asks HAProxy instead, which also
    // knows the files loaded from directories and `crt-list`.
    if (unloaded == nullptr || review_.sidecar.socket.empty()) return;
    review_.report(kFileNotLoaded, section_, section_.header, {unloaded->text()})
        .write(section_, std::string("server tls-files 127.0.0.1:1 disabled weight 0 no-check ssl verify ") +
                             (files.has("ca-file") ? "required " : "none ") + files.text());
  }

  ConfigReview& review_;
  const ReviewedBackend& backend_;
  const ConfigSection& section_;
  const StaticWords statics_;
  const bool is_added_;  // True if shoal adds this backend's servers with `add server`.
  // True if tasks replace the static servers and should get their options, not only those of `default-server`.
  const bool follows_statics_;
  const ServerWords own_;
  ServerWords advised_;
  MissingWords lacking_;
  MissingWords for_slots_;
  MissingWords unusable_;
  // True if shoal's default `fastinter` would mark a task down sooner than a static server.
  bool fails_sooner_ = false;
};

/// Returns the TLS files that HAProxy will still load after tasks have replaced the static servers. Each entry is an
/// option such as "ca-file PATH".
std::set<std::string> loaded_tls_files(const ConfigReview& review) {
  std::set<std::string> out;
  for (const char* keyword : {"ca-file", "crl-file", "crt"}) {
    for (const ReviewedBackend& backend : review.backends) {
      const bool is_replaced = backend.use != nullptr && backend.use->replaces_servers;
      const ServerWord* const of_defaults = backend.default_server.find(keyword);
      // HAProxy loads the `crt` of `default-server` only if an actual server inherits it.
      if (of_defaults != nullptr && of_defaults->keyword != "crt") out.insert(of_defaults->text());
      for (const ServerLine& server : backend.servers) {
        const bool stays = server.is_foreign() && !(is_replaced && server.weight > 0);
        if (const ServerWord* const word = server.words.find(keyword); word != nullptr && stays)
          out.insert(word->text());
      }
    }
    for (const ConfigSection& section : review.config.sections()) {
      for (const ConfigLine* bind : review.config.find_all(section, "bind"))
        out.insert(std::string(keyword).append(" ").append(word_after(*bind, keyword)));
    }
  }
  return out;
}

/// MarkedDownLine describes a line with `on-marked-down`, and the servers that it affects.
struct MarkedDownLine {
  const ConfigLine* line = nullptr;
  const ReviewedBackend* backend = nullptr;  // This is a shoal-managed backend that the line applies to, or null.
  bool cuts = false;
  std::vector<const ConfigLine*> heirs;  // These static servers inherit the option, and must keep it after the fix.
};

/// Reports `on-marked-down shutdown-sessions`, which also cuts connections when a drain puts a server into maintenance.
/// No keyword turns an inherited `on-marked-down` off, so the fix moves it to the static servers' lines.
void review_marked_down(ConfigReview& review) {
  constexpr std::string_view kKeyword = "on-marked-down";
  const auto has_it = [&](const ConfigLine* line) { return !word_after(*line, kKeyword).empty(); };
  std::map<std::pair<std::uint32_t, std::uint32_t>, MarkedDownLine> found;
  for (const ReviewedBackend& backend : review.backends) {
    std::vector<const ConfigLine*> lines = review.config.find_all(*backend.section, "default-server");
    std::vector<const ConfigLine*> heirs;
    for (const ServerLine& server : backend.servers) {
      if (server.kind == ServerLine::Kind::kShoal) lines.push_back(server.line);
      if (server.is_foreign() && server.words.has(kKeyword) && !has_it(server.line)) heirs.push_back(server.line);
    }
    for (const ConfigLine* line : lines) {
      if (!has_it(line)) continue;
      MarkedDownLine& entry = found[{line->file, line->number}];
      entry.line = line;
      entry.heirs.insert(entry.heirs.end(), heirs.begin(), heirs.end());
      heirs.clear();
      if (backend.use == nullptr || entry.cuts) continue;
      entry.backend = &backend;
      entry.cuts = backend.uses_slots || review.sidecar.writes_file;
    }
    if (backend.use == nullptr || !backend.use->replaces_servers || backend.default_server.has(kKeyword)) continue;
    if (const StaticWords statics(backend); statics.shared.has(kKeyword)) {
      review.report(kKeepsSessions, *backend.section, *statics.first, {"`on-marked-down`", "its `server` lines"})
          .note(kWhoClosesSessions);
    }
  }
  for (const auto& [place, entry] : found) {
    if (entry.backend == nullptr) continue;
    Fix fix = review.report(entry.cuts ? kCutsAtStops : kKeepsSessions, *entry.backend->section, *entry.line,
                            {"`on-marked-down`", "`default-server`"});
    fix.replace(*entry.line, kKeyword, 1, "");
    for (const ConfigLine* heir : entry.heirs) fix.append(*heir, "on-marked-down shutdown-sessions");
    fix.note(kWhoClosesSessions);
  }
}

}  // namespace

void review_options(ConfigReview& review) {
  const std::set<std::string> loaded_files = loaded_tls_files(review);
  for (const ReviewedBackend& backend : review.backends) {
    if (backend.use != nullptr) OptionsReview(review, backend).check(loaded_files);
  }
  if (!review.sidecar.reloads_for_changes) review_marked_down(review);
}

}  // namespace shoal::haproxy
