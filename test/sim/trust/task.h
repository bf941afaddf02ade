// A Task is one start of an honest `shoal task`, with a real Announcer behind its Guard.
#pragma once

#include "announce/announcer.h"
#include "sim/trust/node.h"

namespace shoal::test::tokens {

class Task final : public Node {
 public:
  /// `facts` must outlive this object, which keeps them up to date.
  Task(Stage& stage, TaskFacts& facts);

  void retag();
  /// Departs, leaves the cluster and ends, which takes a few seconds.
  void stop();
  void kill() override;
  [[nodiscard]] const TaskFacts& facts() const { return facts_; }

 private:
  [[nodiscard]] std::string next_tags();
  void become_ready();
  void keep_retagging();
  void tell_announcer(std::string_view member_name, const serf::Member* member);
  void carry_out();
  [[nodiscard]] std::string with_routes(Bytes announcement) const;

  void on_member(std::string_view member_name, const serf::Member* member) override;
  void on_rumour(std::string_view member_name) override;
  void on_query(std::uint64_t ref, const serf::QueryEvent& query, bool is_forged) override;
  void on_response(std::uint64_t token, const serf::ResponseEvent& response, bool is_forged) override;
  [[nodiscard]] Instant core_deadline() const override { return announcer_.next_deadline(); }
  void on_core_deadline() override;

  TaskFacts& facts_;
  announce::Announcer announcer_;
  announce::AnnouncerOutbox out_;
  int revision_ = 0;
};

}  // namespace shoal::test::tokens
