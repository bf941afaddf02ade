#include "sim/haproxy_versions.h"

namespace shoal::test {
namespace {

constexpr std::string_view kMoreInfo30 =
    "TotalWarnings: 0\nMaxconnReached: 0\nBootTime_ms: 0\nNiced_tasks: 0\nCurrStreams: 0\nCumStreams: 0\n"
    "BlockedTrafficWarnings: 0\n";
constexpr std::string_view kMoreColumns30 = "srid,sess_other,h1sess,h2sess,h3sess,req_other,h1req,h2req,h3req,proto,";

constexpr VersionFacts v26() {
  VersionFacts facts;
  facts.release = "2.6.12";
  facts.sets_cookie = facts.has_idle_pool = facts.closes_idle = facts.moves_late = false;
  facts.ends_with_empty_line = facts.names_changes_alone = false;
  facts.info_of_bytes = "TotalSplicdedBytesOut";
  return facts;
}

constexpr VersionFacts v30() {
  VersionFacts facts;
  facts.release = "3.0.11";
  facts.info_of_bytes = "TotalSplicedBytesOut";
  facts.more_info = kMoreInfo30;
  facts.more_columns = kMoreColumns30;
  facts.more_of_servers = "0,,,,,,,,,,";
  facts.more_of_pools = ",,,,,,,,,,";
  return facts;
}

constexpr VersionFacts v32() {
  VersionFacts facts = v30();
  facts.release = "3.2.26";
  return facts;
}

constexpr VersionFacts v34() {
  VersionFacts facts = v32();
  facts.release = "3.4.7";
  facts.closes_idle = facts.idles_late = false;
  facts.tells_first_weight = facts.names_static_pool = true;
  facts.newest_info = "PatternsAdded: 0\nPatternsFreed: 0\nNbThreadGroups: 1\n";
  facts.more_columns =
      "srid,sess_other,h1sess,h2sess,h3sess,req_other,h1req,h2req,h3req,proto,priv_idle_cur,reqbin,reqbout,resbin,"
      "resbout,";
  facts.more_of_servers = "0,,,,,,,,,,0,0,0,0,0,";
  facts.more_of_pools = ",,,,,,,,,,,0,0,0,0,";
  return facts;
}

constexpr VersionFacts kFacts[] = {v26(), v30(), v32(), v34()};

}  // namespace

const VersionFacts& facts_of(HaproxyVersion version) { return kFacts[static_cast<std::size_t>(version)]; }

}  // namespace shoal::test
