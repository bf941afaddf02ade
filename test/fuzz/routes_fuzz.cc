// Fuzzes every source of routes. The whole input is parsed as a map file, as a task's announcement, as a page of routes
// from another proxy and as HAProxy's listing of a map. Each line is also parsed as a task's routes and as a URL. Any
// route that the proxy accepts must survive being saved and loaded again.
//
// The input also goes to the decoders of the messages that request and carry a sidecar's status report.
#include <array>
#include <string>

#include "announce/report_codec.h"
#include "announce/route_codec.h"
#include "base/check.h"
#include "base/safe_text.h"
#include "base/words.h"
#include "input.h"
#include "route/foreign_placeholders.h"
#include "route/proposal.h"
#include "route/proxy_map.h"
#include "route/questions.h"
#include "route/redirect_loops.h"
#include "route/url.h"
#include "target.h"

namespace {

using namespace shoal;

std::string accept_any_value(std::string_view text, std::string& value) {
  value = text;
  return {};
}

// This route option accepts any value. It tests that even an unvalidated value cannot corrupt a command to HAProxy.
constexpr route::OptionSpec kUnchecked[] = {{"a", &accept_any_value}};

void take_options(std::string_view line) {
  route::Options options = route::Options::from_text(line);
  if (options.set(kUnchecked[0], line).empty()) SHOAL_ASSERT(options.value_of("a") == line);
  SHOAL_ASSERT(options.pairs().size() <= route::Options::kPairsSizeMax);
  SHOAL_ASSERT(route::Options::from_text(options.text()) == options);
  for (const route::OptionSpec& option : route::option_table()) {
    route::Options one;
    if (one.set(option, line).empty()) SHOAL_ASSERT(one.checked(route::option_table()) == one);
  }
}

void take_url(std::string_view line) {
  route::Url url;
  if (!route::parse_url(line, url).empty()) return;
  route::Url again;
  SHOAL_ASSERT(route::parse_url(url.text(), again).empty() && again == url && plain_text(url.text()) == url.text());
}

void take_line(std::string_view line, route::TaskId id, route::Router& router) {
  take_options(line);
  take_url(line);
  SHOAL_ASSERT(line.find(route::foreign_placeholder_in(line)) != std::string_view::npos);
  SHOAL_ASSERT(route::routes_matching(line).back() == route::kAnyHost);
  // The words with an equals sign are the task's options, so that valid routes and valid options can meet.
  std::string routes;
  std::string pairs;
  for (std::string_view rest = line, word; !(word = take_word(rest)).empty();) {
    (word.find('=') == std::string_view::npos ? routes : pairs).append(word).append(" ");
  }
  const route::Options options(line.size() % 2 == 0, pairs);
  const route::Grant& verdict = router.set_task(id, id, {"b" + std::to_string(id % 3), {routes, options}, true});
  SHOAL_ASSERT(plain_text(verdict.refusal) == verdict.refusal);
  if (options.is_on(route::kRedirect)) static_cast<void>(route::looping_route(router.in_force()));
  for (const std::string& granted : verdict.granted) {
    SHOAL_ASSERT(route::is_route(granted) && route::is_backend_name(route::backend_name_of(granted)));
  }
}

void take_page(const route::Page& page, route::Router& router) {
  route::PeerSync sync(router, Rng(1));
  sync.on_sidecar({}, "other", true);
  SHOAL_ASSERT(sync.poll({}).has_value());
  sync.on_answer({}, 1, "other", &page);
  std::array<std::uint8_t, announce::kPayloadBytesMax> memory{};
  const route::Page own = sync.answer({}, "other", {});
  SHOAL_ASSERT(own.entries.empty() == router.table().rows().empty());
  SHOAL_ASSERT(announce::decode_routes_page(announce::encode(own, memory)).value().entries == own.entries);
}

void take_report(Bytes bytes) {
  for (const auto& request : {announce::decode_report_request(bytes), announce::parse_report_request(as_text(bytes))}) {
    if (request) SHOAL_ASSERT(announce::parse_report_request(to_text(*request)).value().question == request->question);
  }
  for (const auto& part : {announce::decode_report_part(bytes), announce::parse_report_part(as_text(bytes))}) {
    announce::ReportAssembly assembly;
    for (int round = 0; part && round < 3; ++round) {
      const std::optional<std::uint32_t> offset = assembly.take_offset();
      if (offset && assembly.add(*offset, *part)) SHOAL_ASSERT(assembly.text().size() == part->size);
    }
  }
}

void check_stored(const route::Router& router) {
  const route::MapEntries entries = route::proxy_map_entries(router.in_force());
  const route::MapFile file =
      route::parse_map_file(route::map_file_text(entries, router.table(), router.demands())).value();
  SHOAL_ASSERT(file.damaged_lines == 0 && file.entries.size() == router.table().rows().size());
  SHOAL_ASSERT(file.demands == router.demands().saved());
  for (const auto& [route, entry] : file.entries) SHOAL_ASSERT(*router.table().find(route) == entry);
  const std::vector<std::string> commands = route::map_commands("/m", "", entries).value();
  for (const std::string& command : commands) {
    SHOAL_ASSERT(plain_text(command) == command && command.find_first_of(";\\\"'#$<") == std::string::npos);
    SHOAL_ASSERT(std::count(command.begin(), command.end(), ' ') == 4);
  }
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  const std::string text = fuzz::copy_of({data, size});
  take_report({data, size});
  route::Router router;
  router.set_rules({.applies_options = true});
  router.set_knowledge({true, true});
  if (const Result<route::MapFile> file = route::parse_map_file(text); file.ok()) {
    for (const auto& [route, entry] : file.value().entries) router.load(route, entry);
  }
  route::TaskId id = 0;
  if (const auto declared = announce::decode_announced_routes({data, size})) take_line(declared->routes, ++id, router);
  for (std::string_view rest = text; !rest.empty();) take_line(take_until(rest, '\n'), ++id, router);
  take_page(announce::decode_routes_page({data, size}).value_or(route::Page{1, 1, false, text}), router);
  static_cast<void>(router.review(id + route::Router::kNewOwnerWaitMs));
  router.tidy(id + route::Router::kNewOwnerWaitMs);
  if (const auto proposal = route::parse_proposal(text)) {
    SHOAL_ASSERT(route::parse_proposal(to_text(*proposal)) == proposal);
    static_cast<void>(route::refusal_of(router.facts(), *proposal));
    static_cast<void>(route::progress_of(router.facts(), *proposal));
  }
  check_stored(router);
  if (const auto commands = route::map_commands("/m", text, {}); commands.ok()) {
    for (const std::string& command : commands.value()) SHOAL_ASSERT(command.find('\n') == std::string::npos);
  }
  return 0;
}
