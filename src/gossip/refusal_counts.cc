#include "gossip/refusal_counts.h"

#include <string>

#include "base/containers.h"

namespace shoal::gossip {

void each_refusal(const serf::Node& node, const RefusalVisitor& visit) {
  const swim::Counters& swim = node.swim().counters();
  for (std::size_t i = 0; i < swim.refused.size(); ++i) {
    visit(swim::to_text(static_cast<swim::Refusal>(i)), swim.refused[i]);
  }
  const serf::NodeCounters& serf = node.counters();
  visit("serf_malformed", serf.malformed);
  visit("serf_unsupported", serf.unsupported);
  visit("queries_old", serf.queries_old);
  visit("filters_refused", serf.filters_refused);
  visit("relays_refused", serf.relays_refused);
  visit("events_refused", serf.events_refused);
  visit("coordinates_refused", serf.coordinates_refused);
  visit("clock_jumps", serf.clock_jumps);
  visit("members_refused", serf.members_refused);
}

void log_refusals(const serf::Node& node, Log& log) {
  FixedString<512> text;
  each_refusal(node, [&text](std::string_view name, std::uint64_t count) {
    if (count == 0) return;
    const std::string part = std::string(text.empty() ? "" : " ") + std::string(name) + "=" + std::to_string(count);
    static_cast<void>(text.append(part));
  });
  if (text.empty()) return;
  log.info("gossip that was not used, by reason",
           {{"counts", text}, {"reason", "gossip messages dropped since the start"}});
}

}  // namespace shoal::gossip
