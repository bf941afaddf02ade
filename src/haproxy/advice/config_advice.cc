// The entry point, and the findings about the process as a whole.
#include "haproxy/advice/config_advice.h"

#include "haproxy/advice/config_review.h"

namespace shoal::haproxy {
namespace {

constexpr AdviceText kNoExposeFd = {Severity::kWarning, "no `stats socket` line has `expose-fd listeners`",
                                    "a reload can reset queued connections", "add it after `level admin`"};
constexpr AdviceText kNoHardStop = {Severity::kWarning, "`global` has no `hard-stop-after`",
                                    "after a reload an old process stays for as long as a client keeps its connection",
                                    "write `hard-stop-after 60s` there, or as long as your longest request"};
constexpr AdviceText kNoIdleClose = {Severity::kWarning, "no frontend has `option idle-close-on-response`",
                                     "a reload can close a keep-alive connection just as a request arrives",
                                     "add it to `defaults`"};
constexpr AdviceText kTooManyDefaults = {Severity::kInfo, "too many sections inherit too many lines from `defaults`",
                                         "the configuration was not checked", "shorten the `defaults` sections"};

void review_process(ConfigReview& review) {
  const ConfigSection* global = &review.config.sections().front();
  const ConfigLine* socket = nullptr;
  const ConfigSection* http_frontend = nullptr;
  bool passes_sockets = false;
  bool closes_idle = false;
  for (const ConfigSection& section : review.config.sections()) {
    if (section.is_frontend()) {
      if (review.value(section, "mode") == "http") http_frontend = &section;
      closes_idle |= review.config.find(section, "option idle-close-on-response") != nullptr;
    }
    if (section.kind != SectionKind::kGlobal) continue;
    global = &section;
    for (const ConfigLine* line : review.config.find_all(section, "stats socket")) {
      if (socket == nullptr) socket = line;
      passes_sockets |= word_after(*line, "expose-fd") == "listeners";
    }
  }
  if (!passes_sockets) review.report(kNoExposeFd, *global, socket != nullptr ? *socket : global->header);
  if (review.config.find_global("hard-stop-after") == nullptr) review.report(kNoHardStop, *global, global->header);
  if (http_frontend != nullptr && !closes_idle) review.report(kNoIdleClose, *global, http_frontend->header);
}

/// Each section is read together with its defaults, which a file could use to make the work quadratic.
bool inherits_too_much(const Configuration& config) {
  constexpr std::size_t kInheritedWordsMax = 20'000'000;
  std::vector<std::size_t> words;
  std::size_t inherited = 0;
  for (const ConfigSection& section : config.sections()) {
    std::size_t count = section.defaults == ConfigSection::kNone ? 0 : words[section.defaults];
    inherited += count;
    for (const ConfigLine& line : section.lines) count += line.words.size();
    words.push_back(count);
  }
  return inherited > kInheritedWordsMax;
}

}  // namespace

std::vector<ConfigAdvice> advise_on_config(const Configuration& config, const SidecarUse& sidecar) {
  if (config.sections().empty()) return {};
  ConfigReview review(config, sidecar);
  if (inherits_too_much(config)) {
    review.report(kTooManyDefaults, config.sections().front(), config.sections().front().header);
    return std::move(review.findings);
  }
  review.read_backends();
  review_process(review);
  review_servers(review);
  review_hand_over(review);
  review_routing(review);
  review_hold(review);
  review_retries(review);
  return std::move(review.findings);
}

}  // namespace shoal::haproxy
