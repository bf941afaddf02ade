// Tests that the sidecar quickly takes an unresponsive host out of rotation, without false alarms. Each seed generates
// a cluster and runs three phases: packet loss, one-second pauses, and finally an outage of one host or of all hosts.
// The test checks which servers are in rotation and which requests the sidecar aborts.
#include <string>
#include <string_view>

#include "doctest/doctest.h"
#include "support/seed_range.h"
#include "unit/sidecar/silent_stage.h"

namespace shoal::test::silent_host {
namespace {

using sidecar::SilentHosts;
using sidecar::SilentStage;

enum class Plant : std::uint8_t { kNone, kLifelinesUnread, kOnlyFirstProbeCounts, kRareTicks, kNoFloor };

constexpr std::string_view kRemoved = "a living host's server was taken out";
constexpr std::string_view kStayed = "a silent host's server stayed";
constexpr std::string_view kBelowFloor = "the floor did not hold";

class Run {
 public:
  Run(std::uint64_t seed, Plant plant)
      : rng_(seed),
        has_lifelines_(!rng_.one_in(4)),
        has_traffic_(!has_lifelines_ || rng_.one_in(2)),
        count_(2 + static_cast<int>(rng_.below(has_lifelines_ && has_traffic_ && rng_.one_in(3) ? 60 : 8))),
        stage_(count_, has_lifelines_, rng_.next(), options(plant)) {
    stage_.reads_lifelines = plant != Plant::kLifelinesUnread;
    stage_.hears_quick_probes = plant != Plant::kOnlyFirstProbeCounts;
    stage_.tick_gap = plant == Plant::kRareTicks ? 2s : 300ms + rng_.below(Duration(700ms));
    for (int i = 0; i < count_; ++i) {
      stage_.hosts[i].round_trip = 1ms + rng_.below(Duration(40ms));
      if (!has_traffic_) stage_.server(i).sessions = 0;
    }
  }

  /// Runs the simulation. Returns the first failure, or an empty string on success.
  std::string play() {
    run_harmless(has_traffic_ ? 2s : 32s);
    stage_.loss_ppm = 50'000;
    run_harmless(20s);
    stage_.loss_ppm = 0;
    for (int i = 0; i < 3; ++i) pause_something();
    run_harmless(2s + rng_.below(Duration(1s)));
    if (failure_.empty()) rng_.one_in(4) ? silence_all() : silence_one();
    for (SilentStage::Host& host : stage_.hosts) host.is_up = true;
    stage_.run(8s);
    for (int i = 0; i < count_; ++i) expect(!stage_.is_out(i), "a server did not return");
    return failure_;
  }

 private:
  static sidecar::Options options(Plant plant) {
    sidecar::Options result = sidecar::Harness::default_options();
    if (plant == Plant::kNoFloor) result.policy.removal_floor = 0;
    return result;
  }
  void expect(bool holds, std::string_view otherwise) {
    if (!holds && failure_.empty()) failure_ = otherwise;
  }
  int any_host() { return static_cast<int>(rng_.below(static_cast<std::uint64_t>(count_))); }

  void run_harmless(Duration duration, int except = -1) {
    stage_.run(duration, [&] {
      for (int i = 0; i < count_; ++i) {
        expect(i == except || !stage_.record(i).silence.is_silent(), kRemoved);
        expect(i == except || stage_.hosts[i].aborts.empty(), "a living host's requests were aborted");
      }
    });
    for (int i = 0; i < count_; ++i) expect(i == except || !stage_.is_out(i), kRemoved);
  }

  /// Pauses one host, all hosts or the sidecar for 1 s, and checks that no server is taken out.
  void pause_something() {
    run_harmless(2s + rng_.below(Duration(1s)));
    const std::uint64_t kind = rng_.below(3);
    const int one = any_host();
    for (int i = 0; i < count_; ++i) stage_.hosts[i].is_up = !(kind == 1 || (kind == 0 && i == one));
    stage_.is_paused = kind == 2;
    run_harmless(1s);
    for (SilentStage::Host& host : stage_.hosts) host.is_up = true;
    stage_.is_paused = false;
  }

  void silence_one() {
    const int one = any_host();
    const bool has_rounds = count_ <= static_cast<int>(SilentHosts::kRoundServersMax);
    const Duration out_within = !has_traffic_ ? 2900ms : has_rounds ? 1900ms : 2550ms;
    const Instant cut_at = stage_.h.now;
    stage_.hosts[one].is_up = false;
    run_harmless(out_within, one);
    expect(stage_.is_out(one), kStayed);
    expect(stage_.h.standing(SilentStage::node(one)).reason_text == "its host does not answer", "no reason was given");
    run_harmless(4100ms - out_within, one);
    const std::vector<Instant>& aborts = stage_.hosts[one].aborts;
    expect(aborts.empty() != has_traffic_, "requests kept waiting");
    expect(aborts.empty() || aborts[0] >= cut_at + 2700ms, "requests were aborted too soon");
  }

  void silence_all() {
    for (SilentStage::Host& host : stage_.hosts) host.is_up = false;
    stage_.run(5s, [&] { expect(2 * static_cast<int>(stage_.h.haproxy().serving("shoal")) >= count_, kBelowFloor); });
    for (const SilentStage::Host& host : stage_.hosts) expect(host.aborts.empty(), "an abort with nowhere to retry");
  }

  Rng rng_;
  bool has_lifelines_;
  bool has_traffic_;
  int count_;
  SilentStage stage_;
  std::string failure_;
};

TEST_CASE("a silent host is out in time, and no other") {
  const SeedRange seeds = seed_range(150);
  for (std::uint64_t seed = seeds.first; seed <= seeds.last; ++seed) {
    CAPTURE(seed);
    CHECK(Run(seed, Plant::kNone).play() == "");
  }
}

TEST_CASE("each planted fault is found") {
  const std::pair<Plant, std::string_view> plants[] = {{Plant::kLifelinesUnread, kStayed},
                                                       {Plant::kOnlyFirstProbeCounts, kRemoved},
                                                       {Plant::kRareTicks, kStayed},
                                                       {Plant::kNoFloor, kBelowFloor}};
  for (const auto& planted : plants) {
    CAPTURE(static_cast<int>(planted.first));
    std::uint64_t seed = 1;
    while (seed <= 200 && Run(seed, planted.first).play() != planted.second) ++seed;
    CHECK(seed <= 200);
  }
}

}  // namespace
}  // namespace shoal::test::silent_host
