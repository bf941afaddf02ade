// Each question has its own connections to the name servers, which end with it: nothing is left of one that has had
// its answer, and c-ares has no history that could change what it does for the next. A seed's name is
// looked up again and again, so the memory of a question is kept for the next one about that name.
#include "reactor/dns/resolver.h"

#include <algorithm>
#include <array>
#include <utility>
#include <vector>

#include "reactor/dns/name_search.h"
#include "reactor/dns/name_server.h"
#include "reactor/dns/resolv_conf.h"
#include "reactor/fs/file.h"
#include "reactor/fs/stall_guard.h"

namespace shoal::reactor {
namespace {

constexpr std::size_t kNameBytesMax = 253;

std::string_view words_for(DnsReply::Status status, bool srv) {
  using Status = DnsReply::Status;
  switch (status) {
    case Status::kNoSuchName: return "no such name";
    case Status::kTimedOut: return Resolved::kNoAnswer;
    case Status::kUnreachable: return "no DNS server could be reached";
    case Status::kFailed: return "the DNS server failed";
    case Status::kRefused: return "the DNS server refused the query";
    case Status::kBadName: return "this is not a host name";
    case Status::kOpen:
    case Status::kFound:
    case Status::kNoRecord: break;
  }
  return srv ? "the name has no SRV record" : "the name has no address";
}

}  // namespace

struct Resolver::Impl {
  struct Question final : NameSearch::Servers {
    explicit Question(Impl& owner) : impl(owner) {}
    void begin();
    void end();
    void search(std::string_view host, NameSearch::Kind kind, Instant now);
    void ask(std::size_t server, const std::string& full_name, DnsType type, DnsReply& reply) override;
    bool advance(Instant now);
    void write(Resolved& answer) const;

    Impl& impl;
    std::uint64_t token = 0;
    std::string name;
    std::uint16_t port = 0;  // Not for SRV.
    bool srv = false;
    Instant began{};
    Instant deadline = kNever;
    std::size_t first_server = 0;
    std::vector<SrvTarget> targets;
    std::vector<std::unique_ptr<NameSearch>> searches;  // The name's, then each target's, then unused ones.
    std::size_t searches_used = 0;
    std::array<std::unique_ptr<NameServer>, ResolvConf::kServersMax> servers;  // They write to the searches.
  };

  Impl(Loop& l, Handler h, Options o)
      : loop(l), handler(std::move(h)), options(std::move(o)), timer(l, [this] { on_timer(); }) {}

  void read_conf_if_changed();
  bool ask(std::uint64_t token, std::string_view name, std::uint16_t port, bool srv, Instant deadline);
  Question& add_question(std::string_view name);
  void on_timer();

  Loop& loop;
  Handler handler;
  Options options;
  Timer timer;
  ResolvConf conf;  // Without servers until the first question.
  FileMark read_at;
  std::size_t rotation = 0;
  std::vector<std::unique_ptr<Question>> questions;
  std::vector<std::unique_ptr<Question>> ended;  // With `questions`, at most options.questions_max.
};

void Resolver::Impl::Question::begin() {
  end();
  targets.clear();
  searches_used = 0;
  began = impl.loop.now();
  first_server = impl.conf.rotate ? impl.rotation++ : 0;
  search(name, srv ? NameSearch::Kind::kSrv : NameSearch::Kind::kHost, began);
}

void Resolver::Impl::Question::end() {
  for (const auto& server : servers) {
    if (server != nullptr) server->close();
  }
}

void Resolver::Impl::Question::search(std::string_view host, NameSearch::Kind kind, Instant now) {
  if (searches_used == searches.size()) searches.push_back(std::make_unique<NameSearch>(impl.conf));
  searches[searches_used++]->begin(host, kind, now);
}

void Resolver::Impl::Question::ask(std::size_t server, const std::string& full_name, DnsType type, DnsReply& reply) {
  if (servers[server] == nullptr) servers[server] = std::make_unique<NameServer>(impl.loop, impl.timer);
  if (!servers[server]->is_open()) {
    const std::string& address = impl.conf.servers[(first_server + server) % impl.conf.servers.size()];
    servers[server]->open(impl.conf, address, impl.options.port);
  }
  servers[server]->ask(full_name, type, reply);
}

/// True: it has ended.
bool Resolver::Impl::Question::advance(Instant now) {
  for (const auto& server : servers) {
    if (server != nullptr) server->resend();
  }
  if (!searches[0]->advance(now, deadline, *this)) return false;
  if (srv && targets.empty() && searches[0]->status() == DnsReply::Status::kFound) {
    srv_targets_in(searches[0]->srv_packet(), impl.options.srv_targets_max, targets);
    for (const SrvTarget& target : targets) search(target.host.view(), NameSearch::Kind::kSrvTarget, now);
  }
  bool has_ended = true;
  for (std::size_t i = 0; i < searches_used; ++i) {
    has_ended = searches[i]->advance(now, deadline, *this) && has_ended;
    if (!searches[i]->addresses().empty()) deadline = earlier(deadline, now + NameSearch::kBetterAnswerWait);
  }
  return has_ended;
}

void Resolver::Impl::Question::write(Resolved& answer) const {
  answer.token = token;
  auto& endpoints = answer.endpoints;
  for (std::size_t i = 0; i < searches_used; ++i) {
    for (const IpAddress& addr : searches[i]->addresses()) {
      const Endpoint endpoint{addr, i == 0 ? port : targets[i - 1].port};
      const bool is_new = std::find(endpoints.begin(), endpoints.end(), endpoint) == endpoints.end();
      if (is_new && !endpoints.full()) endpoints.push_back(endpoint);
    }
    if (i > 0 && targets[i - 1].is_preferred) answer.preferred = endpoints.size();
  }
  if (answer.preferred == 0) answer.preferred = endpoints.size();  // A host, or none of those has an address.
  if (!endpoints.empty()) return;
  const DnsReply::Status status = searches[searches_used - 1]->status();
  answer.is_absent = status == DnsReply::Status::kNoSuchName || status == DnsReply::Status::kNoRecord;
  answer.error.assign_cut(std::string_view(name).substr(0, kNameBytesMax));
  (void)answer.error.append(targets.empty() ? ": " : ": none of its SRV targets resolves: ");
  (void)answer.error.append(words_for(status, srv && targets.empty()));
}

void Resolver::Impl::read_conf_if_changed() {
  // Before it is read: a change in between is then found again, not missed.
  const StallCheck stalls;
  const FileMark present = mark_of(options.resolv_conf);
  // While it is being replaced there may be none for a moment; the old servers are better than none.
  if (!conf.servers.empty() && (present == read_at || present == FileMark{})) return;
  ResolvConf fresh = ResolvConf::read(options.resolv_conf);
  if (stalls.has_met_one() && !conf.servers.empty()) return;
  read_at = stalls.has_met_one() ? FileMark{} : present;
  conf = std::move(fresh);
  for (const auto& question : questions) question->begin();
}

bool Resolver::Impl::ask(std::uint64_t token, std::string_view name, std::uint16_t port, bool srv, Instant deadline) {
  for (const auto& open : questions) {
    if (open->token == token && open->name == name && open->port == port && open->srv == srv) return true;
  }
  if (questions.size() == options.questions_max) return false;
  read_conf_if_changed();
  Question& question = add_question(name);
  question.token = token;
  question.name = name;
  question.port = port;
  question.srv = srv;
  question.deadline = deadline;
  question.begin();
  timer.at(loop.now());
  return true;
}

Resolver::Impl::Question& Resolver::Impl::add_question(std::string_view name) {
  auto known = std::find_if(ended.begin(), ended.end(), [&](const auto& question) { return question->name == name; });
  if (known == ended.end() && questions.size() + ended.size() == options.questions_max) known = ended.begin();
  if (known == ended.end()) return *questions.emplace_back(std::make_unique<Question>(*this));
  questions.push_back(std::move(*known));
  ended.erase(known);
  return *questions.back();
}

void Resolver::Impl::on_timer() {
  read_conf_if_changed();
  const Instant now = loop.now();
  Instant next = kNever;
  for (std::size_t i = 0; i < questions.size();) {
    Question& question = *questions[i];
    if (!question.advance(now)) {
      const Duration tick = now - question.began < 1s ? NameSearch::kStagger / 5 : NameSearch::kStagger;
      next = earlier(next, earlier(question.deadline, now + tick));
      ++i;
      continue;
    }
    Resolved answer;
    question.write(answer);
    question.end();
    ended.push_back(std::move(questions[i]));
    questions.erase(questions.begin() + static_cast<std::ptrdiff_t>(i));
    timer.at(now);  // For the others, and for what the handler asks.
    return handler(answer);
  }
  timer.at(next);
}

Resolver::Resolver(Loop& loop, Handler handler) : Resolver(loop, std::move(handler), Options{}) {}

Resolver::Resolver(Loop& loop, Handler handler, const Options& options)
    : impl_(std::make_unique<Impl>(loop, std::move(handler), options)) {}

Resolver::~Resolver() = default;

bool Resolver::resolve_host(std::uint64_t token, std::string_view host, std::uint16_t port, Instant deadline) {
  return impl_->ask(token, host, port, false, deadline);
}

bool Resolver::resolve_srv(std::uint64_t token, std::string_view name, Instant deadline) {
  return impl_->ask(token, name, 0, true, deadline);
}

std::size_t Resolver::in_use() const { return impl_->questions.size(); }

}  // namespace shoal::reactor
