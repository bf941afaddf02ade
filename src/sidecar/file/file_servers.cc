#include "sidecar/file/file_servers.h"

#include <set>
#include <string_view>

#include "sidecar/file/file_shares.h"

namespace shoal::sidecar {
namespace {

using haproxy::FileServer;

bool takes_requests(const FileServer& server) { return server.weight > 0 && !server.is_disabled; }

struct SaidForFile {
  FileServer line;
  InFile in_file = InFile::kYes;
};

}  // namespace

FileServers::Gone& FileServers::note(Instant now, const FileServer& line) {
  Gone& gone = gone_[{std::string(line.pool.view()), std::string(line.name.view())}];
  if (gone.id == 0 || !same_place(gone.line.address, line.address))
    gone = {.line = line, .since = now, .id = ++last_id_};
  gone.line = line;
  return gone;
}

std::vector<FileServer> FileServers::select(Instant now, const Core& core, const std::vector<FileServer>& standing) {
  std::map<std::pair<std::string_view, std::string_view>, const SaidForFile*> known;
  std::vector<SaidForFile> said;
  core.each_for_file([&said](const FileServer& line, InFile in_file) { said.push_back({line, in_file}); });
  for (const SaidForFile& one : said) {
    const SaidForFile*& last = known[{one.line.pool.view(), one.line.name.view()}];
    if (last == nullptr || last->in_file < one.in_file) last = &one;
  }
  const auto is_gone = [](InFile in_file) { return in_file == InFile::kByFloor || in_file == InFile::kUnlessRefused; };
  std::vector<FileServer> out;
  std::set<std::string> taken;  // The endpoints of those that serve, where a HAProxy's table does not tell.
  for (const auto& [name, one] : known) {
    if (one->in_file != InFile::kYes) continue;
    out.push_back(one->line);
    if (!core.has_read_a_table()) taken.emplace(to_text(one->line.address).view());
  }
  const auto is_taken = [&](const FileServer& line) {
    return taken.contains(std::string(to_text(line.address).view()));
  };
  std::set<std::string> holding;  // Backends. While one holds a server, it may be this sidecar that is cut off.
  for (auto& [name, gone] : gone_) {
    if (std::exchange(gone.is_standing, false)) holding.insert(name.first);
  }
  const Policy& policy = core.options().policy;
  std::erase_if(gone_, [&](const auto& entry) {
    const auto& [name, gone] = entry;
    if (const auto one = known.find(name); one != known.end()) return !is_gone(one->second->in_file);
    const bool is_holding = holding.contains(name.first);
    if (gone.answer.refused()) return !is_holding;
    return is_taken(gone.line) || (now >= gone.since + policy.forget_after && !(is_holding && gone.answer.connected()));
  });
  for (const auto& [name, one] : known) {
    if (is_gone(one->in_file)) note(now, one->line);
  }
  for (const FileServer& line : standing) {
    InFile judged = core.has_read_a_table() ? InFile::kNo : InFile::kByFloor;
    if (const auto one = known.find({line.pool.view(), line.name.view()}); one != known.end()) {
      judged = one->second->in_file;
    } else if (is_taken(line)) {
      judged = InFile::kNo;
    } else if (!core.knows_all(now)) {
      judged = InFile::kAsItWas;
    }
    if (judged == InFile::kAsItWas) out.push_back(line);
    if (!is_gone(judged)) continue;
    Gone& gone = note(now, line);
    gone.is_standing = true;
    gone.ask = judged == InFile::kByFloor ? Ask::kFloor : Ask::kPlace;
  }
  apply_floor(now, policy.removal_floor, out);
  apply_shares(now, core, standing, out);
  return out;
}

/// Adds those to `out` that have to stay. Who has left without refusing still counts as a part of the backend.
void FileServers::apply_floor(Instant now, std::uint32_t floor_percent, std::vector<FileServer>& out) {
  std::map<std::string_view, PoolShare> shares;  // Of the backends where something is to be decided.
  for (const auto& [name, gone] : gone_) {
    if (gone.is_standing) shares[name.first] = {};
  }
  const auto count = [&shares](const FileServer& line, bool stays, bool answers) {
    const auto share = shares.find(line.pool.view());
    if (share == shares.end() || !takes_requests(line)) return;
    ++share->second.whole;
    share->second.staying += stays ? 1 : 0;
    share->second.answering += stays && answers ? 1 : 0;
  };
  const auto may_stay = [](const Gone& gone) {
    return gone.is_standing && !gone.answer.refused() && gone.answer.silences < kSilencesForLapse;
  };
  for (const FileServer& line : out) count(line, true, true);
  for (auto& [name, gone] : gone_) {
    if (gone.answer.refused()) continue;
    count(gone.line, may_stay(gone), gone.answer.connected());
    if (shares.contains(name.first) && !std::exchange(gone.is_probed, true)) probes_.emplace(now, Probe{name, gone.id});
  }
  for (auto& [name, gone] : gone_) {
    if (!may_stay(gone)) continue;
    PoolShare& share = shares[name.first];
    PoolShare others = share;
    if (takes_requests(gone.line)) {
      --others.staying;
      others.answering -= gone.answer.connected() ? 1 : 0;
    }
    const Ruling ruling = rule(now, gone.ask, gone.answer, others, least_staying(share.whole, floor_percent));
    if (ruling == Ruling::kHold && gone.ask == Ask::kFloor && !std::exchange(gone.is_held, true))
      newly_held_.push_back(gone.line);
    if (ruling == Ruling::kWait || ruling == Ruling::kHold) {
      out.push_back(gone.line);
    } else {
      share = others;
    }
  }
}

FileServers::Gone* FileServers::find(const Probe& probe) {
  const auto known = gone_.find(probe.name);
  return known != gone_.end() && known->second.id == probe.of ? &known->second : nullptr;
}

void FileServers::take_probes(Instant now, std::size_t room, std::vector<Connect>& out) {
  while (out.size() < room && now >= next_deadline()) {
    Probe probe = std::move(probes_.extract(probes_.begin()).mapped());
    const Gone* const gone = find(probe);
    if (gone == nullptr) continue;
    out.push_back({++last_id_, gone->line.address, Connect::Before::kLeaving});
    open_.emplace(last_id_, std::move(probe));
  }
}

bool FileServers::on_probe_result(Instant now, std::uint64_t id, ConnectResult result) {
  auto ended = open_.extract(id);
  Gone* const gone = ended.empty() ? nullptr : find(ended.mapped());
  if (gone == nullptr) return false;
  PlaceAnswer& answer = gone->answer;
  const bool is_news = !answer.is_fresh(now) || answer.result != result || answer.silences + 1 == kSilencesForLapse;
  // What accepts after it was silent may be somebody else.
  const bool has_lapsed = answer.silences >= kSilencesForLapse && gone->is_standing;
  if (!has_lapsed || result != ConnectResult::kConnected) answer.take(now, result);
  if (answer.refused()) return true;
  const bool is_urgent = answer.silences > 0 ? gone->is_standing : now < gone->since + kKeyOwnerStopsWithin;
  const Duration soon = quick_probe_interval(gone_.size(), kAskAgainHeld);
  const Duration usual = gone->is_standing ? kAskAgainHeld : kAskAgainOut;
  probes_.emplace(now + (is_urgent ? soon : usual), std::move(ended.mapped()));
  return is_news;
}

}  // namespace shoal::sidecar
