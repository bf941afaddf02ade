// Tests how the sidecar's Registry decides which task owns an address. Two tasks and an unrelated program (the
// "stranger") use one address in turn. The test tries every sequence of up to 7 events, or 9 with SHOAL_LAWS=all. It
// checks the Registry's verdict against who is really listening and what the Registry has been told.
#include <doctest/doctest.h>

#include <array>
#include <cstdlib>
#include <string>
#include <vector>

#include "sidecar/tasks/registry.h"

namespace shoal::sidecar::endpoint_laws_test {
namespace {

enum class Source : std::uint8_t { kGossip, kEtcd, kStateFile };
struct Setup {
  std::array<Source, 2> sources;
  bool shares_gossip_port;
  // True if both tasks have etcd keys for the same backend. It is then enough if either task owns the address.
  bool shares_backend = false;
};

// These events can happen to either task, and kOfATask is their count. They are encoded as task * kOfATask + event.
enum Event : std::uint8_t { kStarts, kGetsReady, kAnswers, kIsAsked, kIsCalledFailed, kIsForgotten, kOfATask };
enum : std::uint8_t { kListenerDies = 2 * kOfATask, kStrangerStarts, kGapIsSeen, kSecondPasses, kEvents };
constexpr std::array kEventNames{
    "starts",           "gets ready",     "answers",           "is asked, and its answer is delayed",
    "is called failed", "is forgotten",   "the listener dies", "a stranger listens",
    "a gap is seen",    "a second passes"};

class World {
 public:
  explicit World(const Setup& setup) : setup_(setup) {
    registry_.endpoints().set_can_ask_leases(now_, true);
    now_ += 1min;
    apply(kStarts);
    if (setup.sources[0] == Source::kGossip) apply(kGetsReady);
    now_ += 1min;
  }

  [[nodiscard]] bool is_possible(int event) const {
    if (event == kListenerDies) return listener_ != kNobody;
    if (event == kStrangerStarts) return listener_ == kNobody;
    if (event > kStrangerStarts) return event != last_event_;
    const int who = event / kOfATask;
    const Task& task = tasks_[who];
    const bool lives = listener_ == who;
    switch (event % kOfATask) {
      case kStarts: return !task.has_started && listener_ == kNobody;
      case kGetsReady: return lives && (!task.is_announced || task.is_called_failed);
      case kAnswers:
        return task.is_known && (lives || task.asked_at != kNever) && !(is_key(who) && task.is_called_failed);
      case kIsAsked: return lives && task.asked_at == kNever && !is_key(who);
      case kIsCalledFailed: return task.is_known && !task.is_called_failed;
      default: return task.is_known && task.is_called_failed && !lives;
    }
  }

  void apply(int event) {
    now_ += event == kSecondPasses ? Duration(1s) : Duration(1ms);
    last_event_ = event;
    if (event == kListenerDies) listener_ = kNobody;
    if (event == kStrangerStarts) listener_ = kStranger;
    for (Task& task : tasks_) {
      if (event != kGapIsSeen || !task.is_known) continue;
      const bool has_server = !setup_.shares_backend || !registry_.endpoints()[task.record].is_taken();
      if (has_server) registry_.endpoints().doubt(now_, task.record, Endpoints::Doubt::kEverywhere);
      task.add_doubt(now_);
    }
    if (event < kListenerDies) apply_to_task(event / kOfATask, static_cast<Event>(event % kOfATask));
  }

  [[nodiscard]] const char* breach() const {
    for (const int who : {0, 1}) {
      const Task& task = tasks_[who];
      if (!task.is_known || !task.is_announced) continue;
      const Ownership ownership = registry_.endpoints()[task.record].verdict(now_).ownership;
      if (task.doubted_since != kNever) {
        if (ownership == Ownership::kOwned) return "owned, with a doubt that is newer than its last proof";
        if (ownership == Ownership::kPending && now_ - task.doubted_since >= kConfirmWithin)
          return "open after its time to answer";
      } else if (!tasks_[1].has_started && ownership >= Ownership::kDoubted) {
        return "closed without a doubt or a rival";
      }
      const bool is_last_member = who == 1 && !is_key(who) && !task.is_called_failed && task.doubted_since == kNever;
      if (is_last_member && ownership != Ownership::kOwned) return "taken by its dead predecessor";
      const Task& other = tasks_[1 - who];
      if (setup_.shares_backend && listener_ == who && !task.is_called_failed && task.doubted_since == kNever) {
        const bool is_others =
            other.is_known && registry_.endpoints()[other.record].verdict(now_).ownership == Ownership::kOwned;
        if (ownership != Ownership::kOwned && !is_others) return "closed although a key of its backend is proven";
      }
      const bool is_alone = !other.is_known || other.is_called_failed || !is_key(who);
      const bool has_just_proved = listener_ == who && task.proved_at == now_ && !task.is_called_failed;
      if (has_just_proved && is_alone && ownership != Ownership::kOwned)
        return "not owned by the task that has just proved itself";
    }
    return nullptr;
  }

 private:
  static constexpr int kNobody = 2, kStranger = 3;
  struct Task {
    std::uint32_t record = 0;
    std::uint64_t seq = 0;
    bool has_started = false, is_known = false, is_announced = false, is_called_failed = false;
    Instant asked_at = kNever;  // A query was sent to the task at this time, and the response has not arrived yet.
    Instant proved_at{};
    Instant doubted_at{};
    Instant doubted_since = kNever;

    void add_doubt(Instant now) {
      doubted_at = now;
      doubted_since = earlier(doubted_since, now);
    }
    void add_proof(Instant at) {
      proved_at = at;
      if (at >= doubted_at) doubted_since = kNever;
    }
  };

  [[nodiscard]] bool is_key(int who) const { return setup_.sources[who] == Source::kEtcd; }
  [[nodiscard]] std::string_view name(int who) const {
    return std::array{"a", "b", "etcd:a", "etcd:b"}[who + (is_key(who) ? 2 : 0)];
  }
  [[nodiscard]] std::uint16_t gossip_port(int who) const { return setup_.shares_gossip_port || who == 0 ? 7947 : 7948; }
  [[nodiscard]] announce::Announcement announcement(int who) {
    announce::Announcement out;
    out.port = out.bound_port = 8080;
    out.pool.assign_cut(who == 0 || setup_.shares_backend ? "web" : "api");
    if (!is_key(who)) out.generation = {1, ++tasks_[who].seq};
    return out;
  }

  void set_status(int who, MemberStatus status) {
    Task& task = tasks_[who];
    task.record = registry_.on_member(now_, name(who), host_, status);
    task.is_called_failed = status != MemberStatus::kAlive;
    TaskRecord& record = registry_[task.record];
    record.owner = is_key(who) ? 1 + who : 0;
    record.peer.is_shoal = record.peer.is_task = !is_key(who);
    if (!is_key(who)) registry_.set_gossip_address(now_, task.record, {host_, gossip_port(who)});
  }

  void apply_to_task(int who, Event event) {
    Task& task = tasks_[who];
    if (event == kStarts) {
      listener_ = who;
      task.has_started = task.is_known = true;
      if (who == 1 && !setup_.shares_backend) tasks_[0].add_doubt(now_);
      if (setup_.sources[who] == Source::kStateFile) {
        task.record =
            registry_.remember(now_, {announce::NodeName(name(who)), host_, announcement(who), gossip_port(who)});
        task.is_announced = true;
        return;
      }
      set_status(who, MemberStatus::kAlive);
      event = is_key(who) ? kGetsReady : kAnswers;
    }
    if (event == kGetsReady) {
      set_status(who, MemberStatus::kAlive);
      // The sidecar accepts an announcement by gossip only after the task has responded to a query.
      if (!is_key(who)) registry_.on_answer(now_, task.record, announcement(who), now_);
      SHOAL_ASSERT(registry_.on_announcement(now_, name(who), announcement(who)) == WordVerdict::kTaken);
      task.is_announced = true;
      task.add_proof(now_);
      // Let time pass, because the Registry assumes that keys written for one address within 500 ms belong to the same
      // worker.
      if (is_key(who)) now_ += 1s;
    } else if (event == kAnswers) {
      const Instant asked_at = earlier(now_, task.asked_at);
      task.asked_at = kNever;
      is_key(who) ? registry_.endpoints().on_renewal(now_, task.record)
                  : registry_.on_answer(now_, task.record, announcement(who), asked_at);
      task.add_proof(asked_at);
    } else if (event == kIsAsked) {
      task.asked_at = now_;
    } else {
      set_status(who, event == kIsForgotten ? MemberStatus::kReaped : MemberStatus::kFailed);
      if (event == kIsForgotten) registry_.forget(now_, task.record);
      task.is_known = event != kIsForgotten;
    }
  }

  const Setup& setup_;
  const IpAddress host_ = IpAddress::v4(10, 0, 0, 1);
  Registry registry_{{.members_max = 2, .tombstones_max = 2}};
  Instant now_{};
  std::array<Task, 2> tasks_{};
  int listener_ = kNobody;
  int last_event_ = kEvents;
};

/// Checks `events` and all its continuations up to length `depth`. Returns the number of sequences checked, or 0 if one
/// of them failed.
std::uint64_t explore(const Setup& setup, std::vector<int>& events, std::size_t depth) {
  World world(setup);
  for (const int event : events) world.apply(event);
  if (const char* const breach = world.breach()) {
    std::string text = std::string(breach) + ": a serves";
    for (const int event : events) {
      text += event < kOfATask ? "; a " : event < kListenerDies ? "; b " : "; ";
      text += kEventNames[event < kOfATask ? event : event - kOfATask];
    }
    FAIL_CHECK(text);
    return 0;
  }
  std::uint64_t tried = 1;
  for (int event = 0; event < kEvents && events.size() < depth; ++event) {
    if (!world.is_possible(event)) continue;
    events.push_back(event);
    const std::uint64_t more = explore(setup, events, depth);
    events.pop_back();
    if (more == 0) return 0;
    tried += more;
  }
  return tried;
}

}  // namespace

TEST_CASE("An address is a task's only while its last proof is newer than the last doubt") {
  const std::size_t depth = std::getenv("SHOAL_LAWS") != nullptr ? 9 : 7;
  std::uint64_t tried = 0;
  for (const Source first : {Source::kGossip, Source::kEtcd, Source::kStateFile}) {
    for (const Source second : {Source::kGossip, Source::kEtcd}) {
      for (const bool shares_gossip_port : {false, true}) {
        if (shares_gossip_port && (first == Source::kEtcd || second == Source::kEtcd)) continue;
        INFO("sources ", static_cast<int>(first), " and ", static_cast<int>(second),
             ", one gossip port: ", shares_gossip_port);
        std::vector<int> events;
        tried += explore({{first, second}, shares_gossip_port}, events, depth);
      }
    }
  }
  std::vector<int> events;
  tried += explore({{Source::kEtcd, Source::kEtcd}, false, true}, events, depth);
  MESSAGE(tried, " sequences of up to ", depth, " events");
  CHECK(tried > 100'000);
}

}  // namespace shoal::sidecar::endpoint_laws_test
