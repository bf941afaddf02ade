// Fuzzes the messages that carry traffic-splitting rules: the gossip queries `rules` and `shares`, and a task's
// announcement. One member receives the input. A second member then syncs with the first, and must end up with the same
// rules.
#include <array>
#include <string>

#include "announce/rule_codec.h"
#include "base/check.h"
#include "share/rule_sync.h"
#include "target.h"

namespace {

using namespace shoal;
using namespace shoal::announce;

struct Member final : share::RuleSync::Host {
  void merge(const share::VersionedRule& rule, std::string_view /*from*/) override { book.merge(rule); }
  [[nodiscard]] std::size_t members() const override { return 2; }
  [[nodiscard]] std::string pick_task(Rng& /*rng*/) const override { return {}; }

  share::RuleBook book;
  share::RuleSync sync{book, *this, true, Rng(1)};
};

share::RulePage over_the_wire(const share::RulePage& page) {
  std::array<std::uint8_t, kPayloadBytesMax> memory;
  return decode_rule_page(encode(page, memory)).value();
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  const Bytes payload(data, size);
  const Instant now{};
  Member first;
  if (const auto page = decode_rule_page(payload)) static_cast<void>(over_the_wire(first.sync.answer("x", *page)));
  if (const auto page = decode_announced_rules(payload)) first.sync.on_announced(now, "x", *page);
  if (const auto request = decode_shares_request(payload)) {
    if (request->rule) first.book.merge(*request->rule);
    std::array<std::uint8_t, kPayloadBytesMax> memory;
    SHOAL_ASSERT(decode_shares_request(encode(*request, memory)).value().backend == request->backend);
  }
  if (const auto part = decode_shares_part(payload)) {
    std::array<std::uint8_t, kServersBytesMax> memory;
    SHOAL_ASSERT(decode_shares_part(encode(*part, memory)).value().text == part->text);
  }

  Member second;
  second.sync.on_sidecar(now, "first", share::digest_text(first.book.digest()));
  while (const auto request = second.sync.poll(now)) {
    const share::RulePage answer = over_the_wire(first.sync.answer("second", over_the_wire(request->page)));
    second.sync.on_answer(now, "first", &answer);
  }
  SHOAL_ASSERT(second.book.digest() == first.book.digest());
  return 0;
}
