#include "reactor/dns/name_search.h"

#include <algorithm>

#include "reactor/system.h"

namespace shoal::reactor {
namespace {

using DnsStatus = DnsReply::Status;

constexpr int kNoRoute = 3;

/// Ranks an address as a destination to connect to. A lower value is better.
int preference_of(const IpAddress& addr) {
  const std::optional<IpAddress> source = source_address_towards({addr, 0});
  if (!source) return kNoRoute;
  if (addr.is_v4()) return 1;
  const auto is_global = [](const IpAddress& v6) { return (v6.raw()[0] & 0xe0) == 0x20 || v6.is_loopback(); };
  return is_global(addr) && is_global(*source) ? 0 : 2;
}

}  // namespace

void NameSearch::begin(std::string_view name, Kind kind, Instant now) {
  is_srv_ = kind == Kind::kSrv;
  began_ = now;
  v4_found_at_ = kNever;
  status_ = DnsStatus::kOpen;
  addresses_.clear();
  if (name.empty() || name.size() > 254) {
    status_ = DnsStatus::kBadName;
    return;
  }
  if (!is_srv_) {
    const auto literal = IpAddress::parse(name);
    if (literal) addresses_.push_back(*literal);
    if (!literal) add_addresses_in_hosts_file(name, addresses_);
  }
  if (!addresses_.empty()) status_ = DnsStatus::kFound;
  conf_.candidates(name, kind == Kind::kSrvTarget, candidates_);
  replies_.resize(candidates_.size() * 2 * conf_.servers.size());
  for (DnsReply& reply : replies_) {
    reply.status = DnsStatus::kOpen;
    reply.asked = 0;
  }
}

bool NameSearch::advance(Instant now, Instant deadline, Servers& servers) {
  if (status_ != DnsStatus::kOpen) return true;
  const Duration age = now - began_;
  const auto waves = static_cast<int>(conf_.servers.size());
  const bool is_over = now >= deadline || age >= conf_.timeout * conf_.attempts + kStagger * waves;
  bool is_blocked = false;  // This becomes true if an earlier, preferred candidate name still awaits its answer.
  bool may_change = false;
  DnsStatus worst = DnsStatus::kBadName;
  for (std::size_t i = 0; i < candidates_.size() && (!is_blocked || age >= kStagger); ++i) {
    const CombinedReply first = poll(i, is_srv_ ? DnsType::kSrv : DnsType::kA, age, is_over, servers);
    const CombinedReply v6 = is_srv_ ? CombinedReply{} : poll(i, DnsType::kAaaa, age, is_over, servers);
    if (first.found != nullptr || v6.found != nullptr) {
      if (is_blocked || (!is_srv_ && !take_addresses(first, v6, now))) return false;
      if (is_srv_ && first.found != nullptr) srv_packet_ = first.found->packet;
      status_ = DnsStatus::kFound;
      return true;
    }
    const bool skips_v6 = first.status == DnsStatus::kNoSuchName && v6.status == DnsStatus::kOpen && age >= kStagger;
    is_blocked = is_blocked || first.status == DnsStatus::kOpen || (v6.status == DnsStatus::kOpen && !skips_v6);
    may_change = may_change || first.may_change || v6.may_change;
    worst = std::max({worst, first.status, v6.status});
  }
  if (is_blocked || may_change) return false;
  status_ = worst;
  return true;
}

NameSearch::CombinedReply NameSearch::poll(std::size_t candidate, DnsType type, Duration age, bool is_over,
                                           Servers& servers) {
  const std::size_t count = conf_.servers.size();
  DnsReply* const replies = &replies_[(candidate * 2 + (type == DnsType::kAaaa ? 1 : 0)) * count];
  bool waits = false;
  DnsStatus failure = DnsStatus::kTimedOut;
  for (std::size_t i = 0; i < count; ++i) {
    DnsReply& reply = replies[i];
    const bool is_due = reply.asked == 0 ? !waits || age >= kStagger * static_cast<int>(i)
                                         : reply.status == DnsStatus::kFailed && reply.asked < conf_.attempts;
    if (is_due && !is_over) servers.ask(i, candidates_[candidate], type, reply);
    // A successful reply may contain only a CNAME and no address.
    if (DnsAddresses found;
        reply.status == DnsStatus::kFound && !is_srv_ && !add_addresses_in(reply.packet, type, found)) {
      reply.status = DnsStatus::kNoRecord;
    }
    if (reply.status == DnsStatus::kFound) return {reply.status, &reply};
    if (reply.status == DnsStatus::kNoSuchName || reply.status == DnsStatus::kNoRecord) {
      return {reply.status, nullptr, waits && age < std::min(conf_.timeout, kBetterAnswerWait)};
    }
    if (reply.status != DnsStatus::kOpen) failure = reply.status;
    waits = waits || (reply.status == DnsStatus::kOpen && !is_over);
  }
  return {waits ? DnsStatus::kOpen : failure};
}

/// Stores the answers in addresses_, best first. Returns false if we should keep waiting for the A or AAAA reply.
bool NameSearch::take_addresses(const CombinedReply& v4, const CombinedReply& v6, Instant now) {
  if (v4.status == DnsStatus::kOpen) return false;
  v4_found_at_ = earlier(v4_found_at_, now);
  if (v6.status == DnsStatus::kOpen && now - v4_found_at_ < kStagger) return false;
  DnsAddresses found;
  if (v4.found != nullptr) add_addresses_in(v4.found->packet, DnsType::kA, found);
  if (v6.status == DnsStatus::kOpen && preference_of(found[0]) == kNoRoute) return false;
  if (v6.found != nullptr) add_addresses_in(v6.found->packet, DnsType::kAaaa, found);
  for (int preference = 0; addresses_.size() < found.size() && preference <= kNoRoute; ++preference) {
    for (const IpAddress& addr : found) {
      if (preference_of(addr) == preference && !addresses_.full()) addresses_.push_back(addr);
    }
  }
  return true;
}

}  // namespace shoal::reactor
